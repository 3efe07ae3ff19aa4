/**
 * Runs the programs in the documents for experts as a reader would: saved under the given name,
 * compiled, started. Code blocks without an import are fragments and are skipped. The documents of
 * `holdfast` have their own test, in packages/node/test/samples.test.ts.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { INSTALLED, Program, tmpDir } from "@holdfast/testkit";
import { COMMANDS } from "../src/commands/all.ts";
import { runCommand } from "../src/program/command.ts";

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
const WITH_COMMANDS = /^docs\/(guide\/|reference\/(backups|commands|comparing|priorities|tls)\.)/;

interface Sample {
  /** File name with its extension. */
  readonly name: string;
  readonly code: string;
  /** Expected output, if the document shows it. */
  readonly output: string | undefined;
}

/** All documents, relative to the root. */
function documents(): readonly string[] {
  const packages = readdirSync(join(ROOT, "packages")).map((name) => `packages/${name}/README.md`);
  const docs = readdirSync(join(ROOT, "docs"), { recursive: true }).map((name) => `docs/${name}`);
  const all = ["README.md", ...packages, ...docs];
  return all.filter((path) => path.endsWith(".md") && existsSync(join(ROOT, path)));
}

function samplesOf(document: string): readonly Sample[] {
  const text = readFileSync(join(ROOT, document), "utf8");
  const blocks = text.matchAll(/^```(js|ts)\n(.*?)^```(?:\n[^`]*?```text\n(.*?)^```)?/gms);
  return [...blocks]
    .filter(([, , code = ""]) => /^import /m.test(code))
    .map(([, language, code = "", output], at) => ({
      name: /^\/\/ (\S+\.\w+)\n/.exec(code)?.[1] ?? `program-${at}.${language}`,
      code,
      output,
    }));
}

/** Creates a folder in which programs can import the packages. */
function installed(t: TestContext): string {
  const dir = tmpDir(t);
  symlinkSync(join(INSTALLED, "node_modules"), join(dir, "node_modules"));
  writeFileSync(join(dir, "package.json"), `{ "type": "module" }`);
  return dir;
}

/** Compiles the programs of all documents at once: the compiler spends most time on libraries. */
function compile(dir: string, files: readonly string[]): void {
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  const flags = ["--strict", "--types", "node", "--target", "es2023", "--module", "nodenext"];
  const more = ["--rewriteRelativeImportExtensions", "--skipDefaultLibCheck"];
  execFileSync(process.execPath, [tsc, ...flags, ...more, ...files], { cwd: dir, stdio: "pipe" });
}

test("the programs in the documents compile, run, and print the output shown", async (t) => {
  const dir = installed(t);
  const programs = documents()
    .filter((document) => !/^(README|packages\/node\/README|docs\/guide\/.*)\.md$/.test(document))
    .flatMap((document) => samplesOf(document).map((sample) => ({ ...sample, document })));
  assert.ok(programs.length > 8, `only ${programs.length} programs`);
  const placeOf = ({ document, name }: (typeof programs)[number]): string =>
    join(dir, document.replaceAll("/", "-"), name);
  for (const program of programs) {
    const folder = dirname(placeOf(program));
    if (!existsSync(folder)) {
      mkdirSync(folder);
      // The README of a private package imports the files that are built beside it.
      symlinkSync(join(ROOT, dirname(program.document), "dist"), join(folder, "dist"));
    }
    writeFileSync(placeOf(program), program.code);
  }
  compile(
    dir,
    programs.map(placeOf).filter((path) => path.endsWith(".ts")),
  );

  for (const program of programs) {
    await t.test(`${program.document}: ${program.name}`, async (t) => {
      const main = placeOf(program).replace(/ts$/, "js");
      const running = new Program([process.execPath, main], { t, cwd: dirname(main) });
      const { code } = await running.exited;
      assert.equal(code, 0, running.stderr);
      if (program.output !== undefined) assert.equal(running.stdout, program.output);
    });
  }
});

test("the program knows every command in the guides, with its flags", async () => {
  const texts = documents()
    .filter((path) => WITH_COMMANDS.test(path))
    .map((path) => readFileSync(join(ROOT, path), "utf8").replaceAll(/ \\\n\s*/g, " "));
  const found = texts.flatMap(
    (text) => text.match(/(?<=^ *(\$ )?)holdfast .+|(?<=`)holdfast [^`\n]* --[^`\n]+/gm) ?? [],
  );
  // An error message begins with its command and a colon.
  const commands = new Set(found.filter((line) => !/^holdfast (serve|[a-z ]+: )/.test(line)));
  assert.ok(commands.size > 10, `only ${commands.size} commands`);
  for (const line of commands) {
    const command = COMMANDS.findLast(({ call }) => `${line} `.startsWith(`${call} `));
    if (command === undefined && /^holdfast (help|--version)/.test(line)) continue;
    assert.ok(command !== undefined, `unknown command: ${line}`);
    const rest = line.slice(command.call.length).replace(/ [|<>#] .*/, "");
    // Only read, not run: it would find and change a cluster of `npm start` on this machine.
    await runCommand({ ...command, run: async () => 0 }, rest.match(/'[^']*'|\S+/g) ?? []);
  }
});
