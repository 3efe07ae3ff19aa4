/**
 * Tests the packages as users get them: packs them, checks them with publint and attw, installs
 * them into an empty project and runs a program there.
 */

import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { packAll, publishedPackages } from "./pack.ts";
import type { Step } from "./steps.ts";

/** Programs in `examples` that the oldest supported TypeScript must compile, too. */
const EXAMPLES = ["counter", "nightly-job", "single-worker", "lock", "live-configuration"];
const OLD_FLAGS = ["--noEmit", "--allowImportingTsExtensions", "--lib", "es2023,esnext.disposable"];

/** A user's first program. It must compile with `--strict` and print 3. */
const PROGRAM = `
import { machine, open } from "holdfast";
const total = machine({
  state: () => ({ sum: 0 }),
  commands: { add: (state, n: number) => (state.sum += n) },
});
const cluster = await open({ dir: "data", machine: total });
const sum: number = await cluster.do.add(3);
console.log(sum);
await cluster.close();
`;

/** Runs a cluster, and loads its page and a script of it. Prints their status. */
const CLUSTER = `
import { spawn } from "node:child_process";
const port = 20000 + (process.pid % 10000);
const program = "node_modules/@holdfast/cli/dist/src/main.js";
const options = ["--nodes=1", "--port=" + (port + 1), "--page-port=" + port];
const cluster = spawn(process.execPath, [program, "cluster", ...options]);
let text = "";
cluster.stderr.pipe(process.stderr);
for await (const piece of cluster.stdout) if (/ leads term/.test((text += piece))) break;
for (const file of ["", "page.js"]) {
  console.log((await fetch("http://127.0.0.1:" + port + "/" + file)).status);
}
cluster.kill();
`;

export function packagesStep(root: string): Step {
  return {
    name: "packages",
    async run() {
      const folders = publishedPackages(root).map(({ folder }) => folder);
      const dir = mkdtempSync(path.join(tmpdir(), "holdfast-packages-"));
      try {
        const isEmpty = folders.length === 0;
        const faults = isEmpty ? ["nothing is published"] : await check(root, dir, folders);
        const summary = `${folders.length} packages packed, installed and used`;
        return { isOk: faults.length === 0, summary, details: faults };
      } finally {
        rmSync(dir, { recursive: true, force: true });
      }
    },
  };
}

async function check(
  root: string,
  dir: string,
  folders: readonly string[],
): Promise<readonly string[]> {
  const user = path.join(dir, "user");
  mkdirSync(user);
  const tool = (file: string): string => path.join(root, "node_modules", file);
  const license = readFileSync(path.join(root, "LICENSE"), "utf8");
  for (const folder of folders) {
    const place = path.join(folder, "LICENSE");
    if (!existsSync(place) || readFileSync(place, "utf8") !== license) {
      return [`${path.relative(root, place)} must be a copy of LICENSE`];
    }
  }
  const tarballs = await packAll(root, path.join(dir, "packs"));
  const attw = ["--profile", "esm-only", "--no-definitely-typed", "--format", "ascii"];
  const reports = tarballs.flatMap((tarball) => [
    run(root, process.execPath, [tool("publint/src/cli.js"), "run", tarball, "--strict"]),
    run(root, process.execPath, [tool("@arethetypeswrong/cli/dist/index.js"), tarball, ...attw]),
  ]);

  writeFileSync(path.join(user, "package.json"), `{ "type": "module", "private": true }`);
  writeFileSync(path.join(user, "program.ts"), PROGRAM);
  writeFileSync(path.join(user, "cluster.js"), CLUSTER);
  const types = ["--typeRoots", tool("@types"), "--types", "node"];
  const oldTypeScript = path.join(root, "packages/node/node_modules/typescript/bin/tsc");
  const examples = EXAMPLES.map((name) => `examples/${name}/${name}.ts`);
  cpSync(path.join(root, "examples"), path.join(user, "examples"), { recursive: true });
  const flags = ["--strict", "--module", "nodenext", "--target", "es2022", ...types];
  const uses = [
    run(user, "npm", ["install", "--offline", "--no-audit", "--no-fund", ...tarballs]),
    run(user, process.execPath, [tool("typescript/bin/tsc"), ...flags, "program.ts"]),
    run(user, process.execPath, [oldTypeScript, ...flags, ...OLD_FLAGS, ...examples]),
    run(user, process.execPath, ["program.js"], /^3\n$/),
    run(user, process.execPath, ["cluster.js"], /^200\n200\n$/),
    run(user, "npx", ["--offline", "holdfast", "--help"], /^usage: holdfast COMMAND/),
    run(user, process.execPath, ["node_modules/holdfast/dist/src/main.js", "--version"], /^\d+\./),
  ];
  return [...reports, ...uses, lostSources(path.join(user, "node_modules"))].flat();
}

/** The sources that the source maps name, but the installed packages don't have. */
function lostSources(modules: string): readonly string[] {
  const names = readdirSync(modules, { recursive: true, encoding: "utf8" });
  const maps = names.filter((name) => name.endsWith(".js.map"));
  if (maps.length === 0) return ["the installed packages have no source maps"];
  return maps.flatMap((name) => {
    const map = path.join(modules, name);
    const { sources } = JSON.parse(readFileSync(map, "utf8")) as { sources: readonly string[] };
    const files = sources.map((source) => path.resolve(path.dirname(map), source));
    const lost = files.filter((file) => !file.startsWith(modules) || !existsSync(file));
    return lost.slice(0, 1).map((file) => `${name} points to ${file}, outside its package`);
  });
}

/** Runs a program. Returns its output if the exit code isn't 0 or the output isn't as expected. */
function run(
  cwd: string,
  program: string,
  args: readonly string[],
  expected = /^/,
): readonly string[] {
  const env = { ...process.env, NO_COLOR: "1" };
  const shell = process.platform === "win32" && program !== process.execPath;
  const result = spawnSync(program, args, { cwd, encoding: "utf8", env, shell, timeout: 60_000 });
  const { status, stdout, stderr, error } = result;
  if (status === 0 && expected.test(stdout)) return [];
  const call = [path.basename(program), ...args.slice(0, 3)].join(" ");
  return [`${call}: exit ${status ?? error?.message}`, ...`${stdout}${stderr}`.split("\n")];
}
