/**
 * The public names and the programs of each release work with the code of today. The data of a
 * release has its own file, such as `release-0.8.test.ts`.
 */

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  FIRST_RELEASE,
  FIXTURES,
  outputOf,
  pinnedReleases,
  RELEASES,
  WORKING_TREE,
} from "../src/checkout.ts";
import { write } from "../src/pin/compressed-folder.ts";
import { programsOf } from "../src/pin/declared-names.ts";
import { compile } from "../src/pin/pin.ts";
import { pinnedLines } from "../src/pin/shared-fixtures.ts";
import { copyPinned, project, stagedReaders } from "./staged.ts";

function textOf(...path: readonly string[]): string {
  return readFileSync(join(...path), "utf8");
}

test("the releases are pinned", () => {
  const setsOf = (commit: string) => readdirSync(join(FIXTURES, commit, "stored")).length;
  assert.deepEqual([...RELEASES.values()].map(setsOf), [2, 2, 4, 6, 9, 10, 11, 12, 13]);
  const names = pinnedLines(FIXTURES, pinnedReleases(), "names.txt");
  assert.ok(names.length > 700, `only ${names.length} exports, flags and routes`);
  assert.deepEqual(pinnedReleases().toSorted(), [...RELEASES.values()].sort());
  for (const version of RELEASES.keys()) {
    const file = `tests/compatibility/test/release-${version}.test.ts`;
    assert.ok(existsSync(join(WORKING_TREE, file)), `${file} is missing`);
  }
});

/** Outputs by source text, so that a program that several releases share runs only once. */
const outputs = new Map<string, string>();

/** Each program has its output under its release beside it. */
async function checkPrograms(t: TestContext, release: string, part: string, countMin = 6) {
  const dir = project(t);
  const programs = copyPinned(release, part, dir).filter((name) => name.endsWith(".ts"));
  assert.ok(programs.length >= countMin, `only ${programs.length} programs`);
  await compile(dir, programs);
  for (const name of programs) {
    const text = textOf(dir, name);
    const output = outputs.get(text) ?? (await outputOf(dir, name.replace(/ts$/, "js")));
    outputs.set(text, output);
    assert.equal(output, textOf(dir, name.replace(/ts$/, "txt")), name);
  }
}

const commits = [...RELEASES.values()];
for (const [at, release] of commits.entries()) {
  test(`the README programs of ${release} compile, and print the same`, (t) =>
    checkPrograms(t, release, "readme"));

  if (release === FIRST_RELEASE) continue;

  test(`the exports, flags and routes of ${release} exist`, async (t) => {
    const dir = stagedReaders(t, release);
    const cli = new URL("cli-in-process.js", import.meta.url);
    write(join(dir, "surroundings.js"), `export * from ${JSON.stringify(cli)};`);
    const text = textOf(dir, "list-names.js") + textOf(dir, "lone-server.js");
    const names = outputs.get(text) ?? (await outputOf(dir, "list-names.js"));
    outputs.set(text, names);
    const present = new Set(names.split("\n"));
    // A release lists only its new names. Those of the first one have their own test below.
    const released = pinnedLines(FIXTURES, commits.slice(1, at + 1), "names.txt");
    assert.ok(released.length > 150, `only ${released.length} names`);
    const missing = released.filter((name) => !present.has(name));
    assert.deepEqual(missing, []);
  });

  test(`the examples of ${release} compile`, async (t) => {
    const dir = project(t);
    const examples = copyPinned(release, "examples", dir);
    assert.ok(examples.length > 10, `only ${examples.length} examples`);
    await compile(dir, examples);
  });
}

test("the types of all releases have all their members", async (t) => {
  const dir = project(t);
  const uses = pinnedLines(FIXTURES, pinnedReleases(), "uses.txt");
  assert.ok(uses.length > 2600, `only ${uses.length} types and members`);
  const files = programsOf(uses).map((program, at) => {
    write(join(dir, `uses-${at}.ts`), program);
    return `uses-${at}.ts`;
  });
  await compile(dir, files);
});

test("programs that use the frozen parts of fc882c7 compile, and print the same", (t) =>
  checkPrograms(t, FIRST_RELEASE, "programs"));

test("the scripts and validators of 1427bb3e compile, and print the same", (t) =>
  checkPrograms(t, "1427bb3e", "programs", 2));

test("the shutdowns, tests, event readers and tables of 3004150d compile, and print the same", (t) =>
  checkPrograms(t, "3004150d", "programs", 4));

test("the frozen parts of fc882c7 are not in the entry of holdfast", async () => {
  const names = Object.keys(await import("holdfast"));
  assert.deepEqual(
    names.filter((name) => /^(Kv|Http|Load)|^SOUND$|_MARKS$|_POINTS$|Workload$/.test(name)),
    [],
  );
});

test("each name of fc882c7 exists", async (t) => {
  const pinned = join(FIXTURES, FIRST_RELEASE);
  const dir = stagedReaders(t, FIRST_RELEASE);
  const linesOf = (file: string) => textOf(pinned, file).trim().split("\n");
  const [names, types] = [linesOf("names.txt"), linesOf("types.txt")];
  assert.ok(names.length > 200 && types.length > 200, `${names.length} and ${types.length} names`);

  const present = new Set((await outputOf(dir, "list-names.js")).split("\n"));
  assert.deepEqual(
    names.filter((name) => !present.has(name)),
    [],
  );
  const imports = types.map((type, at) =>
    type.replace(/(.*) exports (.*)/, `import type { $2 as T${at} } from "$1";`),
  );
  write(join(dir, "types.ts"), imports.join("\n"));
  await compile(dir, ["types.ts"]);
});

test("the trace names of fc882c7 in @holdfast/replica are those of @holdfast/trace", async (t) => {
  const program = `
    import * as replica from "@holdfast/replica";
    import * as trace from "@holdfast/trace";
    const names = Object.keys(trace).filter((name) => replica[name] === trace[name]);
    console.log(names.length, replica.WIRE_VERSION > 0);`;
  for (const dir of [WORKING_TREE, project(t)]) {
    assert.equal(await outputOf(dir, "--input-type=module", "--eval", program), "10 true\n");
  }
});

test("in a checkout, holdfast lab runs the course suite", async () => {
  const help = await outputOf(WORKING_TREE, "packages/cli/dist/src/main.js", "lab", "--help");
  assert.match(help, /--only/);
});
