/**
 * Tests `holdfast` as users get it: installs its tarball into an empty project, and a git clone
 * into another, and runs programs and a cluster in both.
 */

import { spawnSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { entriesOf } from "./pack/published.ts";
import { USER_FILES } from "./pack/user-programs.ts";
import { pack } from "./pack.ts";
import { deadLinksIn } from "./page-links.ts";
import { listFiles } from "./project.ts";
import type { Step } from "./steps.ts";

/** Programs in `examples` that the oldest supported TypeScript must compile, too. */
const EXAMPLES = [
  "raft-core",
  "counter",
  "nightly-job",
  "single-worker",
  "lock",
  "live-configuration",
];
const OLD_FLAGS = ["--noEmit", "--allowImportingTsExtensions", "--lib", "es2023,esnext.disposable"];
const INSTALL = ["install", "--no-audit", "--no-fund"];
/** Without a tag, npm refuses a version such as 1.0.0-dev. */
const REHEARSAL = ["--dry-run", "--offline", "--tag=next"];
const LIMIT_MS = 60_000;
/** An install from git also installs the compiler, and builds. */
const BUILD_LIMIT_MS = 300_000;

export function packagesStep(root: string): Step {
  return {
    name: "packages",
    async run() {
      const dir = mkdtempSync(path.join(tmpdir(), "holdfast-packages-"));
      try {
        const product = await pack(root, path.join(dir, "packs"));
        const faults = [
          ...lint(root, product),
          ...run(dir, "npm", ["publish", product, ...REHEARSAL], /^\+ holdfast@/m),
          ...fromTarball(root, dir, product),
          ...fromGit(root, dir),
        ];
        const summary = "installed from a tarball and from git";
        return { isOk: faults.length === 0, summary, details: faults };
      } finally {
        rmSync(dir, { recursive: true, force: true });
      }
    },
  };
}

function lint(root: string, tarball: string): readonly string[] {
  // Node loads ES modules with `require`, too.
  const ignored = ["--ignore-rules", "cjs-resolves-to-esm"];
  const attw = [...ignored, "--no-definitely-typed", "--format", "ascii"];
  const entries = ["--entrypoints", ...entriesOf(root).map(({ subpath }) => subpath)];
  return [
    ["node_modules/publint/src/cli.js", "run", tarball, "--strict"],
    ["node_modules/@arethetypeswrong/cli/dist/index.js", tarball, ...attw, ...entries],
  ].flatMap((args) => run(root, process.execPath, args));
}

function fromTarball(root: string, dir: string, product: string): readonly string[] {
  const user = emptyProject(path.join(dir, "from-tarball"));
  const failure = run(user, "npm", [...INSTALL, "--offline", product]);
  if (failure.length > 0) return failure;
  cpSync(path.join(root, "examples"), path.join(user, "examples"), { recursive: true });
  // An example imports it. Beside the examples, npm leaves it alone.
  const croner = "node_modules/croner";
  cpSync(path.join(root, croner), path.join(user, "examples", croner), { recursive: true });
  const examples = EXAMPLES.map((name) => `examples/${name}/${name}.ts`);
  return [
    ...use(root, user),
    ...compile(root, user, [...OLD_FLAGS, "entries.ts", ...examples], "packages/node"),
    ...unreachedDeclarations(root, path.join(user, "node_modules/holdfast")),
  ];
}

/** Installs a commit of the files as they are, which may differ from the last commit. */
function fromGit(root: string, dir: string): readonly string[] {
  const clone = path.join(dir, "clone");
  for (const name of listFiles(root)) cpSync(path.join(root, name), path.join(clone, name));
  const author = ["-c", "user.name=verify", "-c", "user.email=verify@example.com"];
  const commit = [...author, "commit", "--quiet", "--no-gpg-sign", "--no-verify", "-m", "All"];
  const user = emptyProject(path.join(dir, "from-git"));
  const failure = [
    ...[["init"], ["add", "--all"], commit].flatMap((args) => run(clone, "git", args)),
    ...run(user, "npm", [...INSTALL, "--prefer-offline", `git+${pathToFileURL(clone)}`]),
  ];
  return failure.length > 0 ? failure : use(root, user);
}

function emptyProject(user: string): string {
  mkdirSync(user);
  for (const [name, text] of Object.entries(USER_FILES)) writeFileSync(path.join(user, name), text);
  return user;
}

/** What must work after either install. */
function use(root: string, user: string): readonly string[] {
  return [
    ...compile(root, user, ["first.ts", "entries.ts"]),
    ...run(user, process.execPath, ["first.js"], /^3\n$/),
    ...run(user, process.execPath, ["entries.js"], /^true true\n$/),
    ...run(user, process.execPath, ["cluster.js"], /^200\n200\n$/),
    ...raftExample(root, user),
    ...run(user, "npx", ["--offline", "holdfast", "--version"], /^\d+\./),
    ...run(user, process.execPath, ["stack.js"], /at fromEnv \(.*\.js:\d+/),
    ...run(user, process.execPath, ["--enable-source-maps", "stack.js"], /from-env\.ts:\d+/),
    ...deadLinks(path.join(user, "node_modules/holdfast")),
  ];
}

/** Copies the example of the core out of the installed package, and runs it. */
function raftExample(root: string, user: string): readonly string[] {
  const installed = path.join(user, "node_modules/holdfast/examples/raft-core");
  cpSync(installed, path.join(user, "raft-core"), { recursive: true });
  const printed = /from a snapshot: .*\n(After a restart .* one two three four five\n){3}$/;
  return [
    ...compile(root, user, ["--rewriteRelativeImportExtensions", "raft-core/raft-core.ts"]),
    ...run(user, process.execPath, ["raft-core/raft-core.js"], printed),
  ];
}

/** Runs the TypeScript that is installed in `home`, a folder of the checkout. */
function compile(
  root: string,
  user: string,
  args: readonly string[],
  home = ".",
): readonly string[] {
  return run(user, process.execPath, [...compilerCall(root, home), ...args]);
}

function compilerCall(root: string, home: string): readonly string[] {
  const compiler = path.join(root, home, "node_modules/typescript/bin/tsc");
  const types = ["--typeRoots", path.join(root, "node_modules/@types"), "--types", "node"];
  const checks = ["--strict", "--skipDefaultLibCheck"];
  return [compiler, ...checks, "--module", "nodenext", "--target", "es2022", ...types];
}

/** Compares the declarations in the package with those that the compiler finds from its entries. */
function unreachedDeclarations(root: string, installed: string): readonly string[] {
  const { typesVersions, types } = JSON.parse(
    readFileSync(path.join(installed, "package.json"), "utf8"),
  );
  const entries = [types, ...Object.values(typesVersions["*"]).flat()];
  const args = [...compilerCall(root, "."), "--noEmit", "--listFiles", ...entries];
  const { status, stdout } = spawnSync(process.execPath, args, {
    cwd: installed,
    encoding: "utf8",
  });
  if (status !== 0) return stdout.split("\n").filter((line) => line.includes("error"));
  return filesIn(installed)
    .filter((name) => name.endsWith(".d.ts") && !stdout.includes(`/holdfast/${name}\n`))
    .map((name) => `no entry reaches ${name}`);
}

function deadLinks(installed: string): readonly string[] {
  const files = filesIn(installed).map((name) => {
    const text = name.endsWith(".md") ? readFileSync(path.join(installed, name), "utf8") : "";
    return { path: name, text };
  });
  return files
    .filter((file) => file.path.endsWith(".md"))
    .flatMap((file) => deadLinksIn(file, files))
    .map((fault) => `in the package: ${fault}`);
}

function filesIn(folder: string): readonly string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.map((name) => name.replaceAll(path.sep, "/"));
}

/** Runs a program. Returns its output if the exit code isn't 0 or the output isn't as expected. */
function run(
  cwd: string,
  program: string,
  args: readonly string[],
  expected = /^/,
): readonly string[] {
  // As on a server, where npm leaves out development packages.
  const env = { ...process.env, NO_COLOR: "1", NODE_ENV: "production" };
  const shell = process.platform === "win32" && program !== process.execPath;
  const timeout = args.some((arg) => arg.startsWith("git+")) ? BUILD_LIMIT_MS : LIMIT_MS;
  const result = spawnSync(program, args, { cwd, encoding: "utf8", env, shell, timeout });
  const { status, stdout, stderr, error } = result;
  if (status === 0 && expected.test(stdout)) return [];
  const call = [path.basename(program), ...args.slice(0, 3)].join(" ");
  return [`${call}: exit ${status ?? error?.message}`, ...`${stdout}${stderr}`.split("\n")];
}
