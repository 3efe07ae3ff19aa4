/** The data, the public names and the programs of each release work with the code of today. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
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
import { expandFolder, filesIn, write } from "../src/pin/compressed-folder.ts";
import { compile } from "../src/pin/pin.ts";
import { programThatUses } from "./declared-names.ts";
import { outputHere } from "./reader-in-process.ts";
import { staged, stagedReaders } from "./staged.ts";

function textOf(...path: readonly string[]): string {
  return readFileSync(join(...path), "utf8");
}

test("the releases are pinned", () => {
  const setsOf = (commit: string) => readdirSync(join(FIXTURES, commit, "stored")).length;
  assert.deepEqual([...RELEASES.values()].map(setsOf), [2, 2, 4, 6, 9, 10, 11, 12]);
});

/** Outputs by source text, so that a program that several releases share runs only once. */
const outputs = new Map<string, string>();

/** Each program has its output under its release beside it. */
async function checkPrograms(t: TestContext, folder: string, countMin: number = 6): Promise<void> {
  const dir = staged(t, folder);
  const programs = filesIn(folder).filter((name) => name.endsWith(".ts"));
  assert.ok(programs.length >= countMin, `only ${programs.length} programs`);
  await compile(dir, programs);
  for (const name of programs) {
    const text = textOf(dir, name);
    const output = outputs.get(text) ?? (await outputOf(dir, name.replace(/ts$/, "js")));
    outputs.set(text, output);
    assert.equal(output, textOf(dir, name.replace(/ts$/, "txt")), name);
  }
}

for (const release of pinnedReleases()) {
  const pinned = join(FIXTURES, release);

  for (const archive of readdirSync(join(pinned, "stored"))) {
    const name = archive.replace(/\.zip$/, "");
    test(`the ${name} data of ${release} opens whole`, async (t) => {
      const dir = stagedReaders(t, pinned);
      expandFolder(join(pinned, "stored", archive), join(dir, name));
      const reader = `read-${name}.js`;
      // These readers may exit, or fake DNS or the memory limit, so each needs its own process.
      const isAlone = release === FIRST_RELEASE || name === "large" || name === "discovery";
      const output = await (isAlone ? outputOf(dir, reader) : outputHere(t, dir, reader));
      assert.equal(output, textOf(dir, `read-${name}.txt`));
    });
  }

  test(`the README programs of ${release} compile, and print the same`, (t) =>
    checkPrograms(t, join(pinned, "readme")));

  if (release === FIRST_RELEASE) continue;

  test(`the exports, flags and routes of ${release} exist`, async (t) => {
    const dir = stagedReaders(t, pinned);
    const cli = new URL("cli-in-process.js", import.meta.url);
    write(join(dir, "surroundings.js"), `export * from ${JSON.stringify(cli)};`);
    const names = await outputOf(dir, "list-names.js");
    const present = new Set(names.split("\n"));
    const released = textOf(pinned, "names.txt").split("\n");
    assert.ok(released.length > 200, `only ${released.length} names`);
    const missing = released.filter((name) => !present.has(name));
    assert.deepEqual(missing, []);
  });

  test(`the types of ${release} have all their members, and its examples compile`, async (t) => {
    const dir = staged(t, join(pinned, "examples"));
    const reports = filesIn(join(pinned, "api"));
    const programs = reports.map((name) => programThatUses(textOf(pinned, "api", name)));
    const members = programs.join("").split("satisfies").length;
    assert.ok(members > 800, `only ${members} members`);
    const files = reports.map((name) => `uses-${name.replace(".d.ts", ".ts")}`);
    for (const [at, file] of files.entries()) write(join(dir, file), programs[at] ?? "");
    await compile(dir, [...files, ...filesIn(join(pinned, "examples"))]);
  });
}

test("programs that use the frozen parts of fc882c7 compile, and print the same", (t) =>
  checkPrograms(t, join(FIXTURES, FIRST_RELEASE, "programs")));

test("the scripts and validators of 1427bb3e compile, and print the same", (t) =>
  checkPrograms(t, join(FIXTURES, "1427bb3e", "programs"), 2));

test("the shutdowns, tests, event readers and tables of 3004150d compile, and print the same", (t) =>
  checkPrograms(t, join(FIXTURES, "3004150d", "programs"), 4));

test("the frozen parts of fc882c7 are not in the entry of holdfast", async () => {
  const names = Object.keys(await import("holdfast"));
  assert.deepEqual(
    names.filter((name) => /^(Kv|Http|Load)|^SOUND$|_MARKS$|_POINTS$|Workload$/.test(name)),
    [],
  );
});

test("each name of fc882c7 exists", async (t) => {
  const pinned = join(FIXTURES, FIRST_RELEASE);
  const dir = stagedReaders(t, pinned);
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
  const installed = staged(t, join(FIXTURES, FIRST_RELEASE, "readme"));
  for (const dir of [WORKING_TREE, installed]) {
    assert.equal(await outputOf(dir, "--input-type=module", "--eval", program), "10 true\n");
  }
});

test("in a checkout, holdfast lab runs the course suite", async () => {
  const help = await outputOf(WORKING_TREE, "packages/cli/dist/src/main.js", "lab", "--help");
  assert.match(help, /--only/);
});
