/** The data, the public names and the programs of each release work with the code of today. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { INSTALLED } from "@holdfast/testkit";
import { FIXTURES, outputOf, pinnedReleases, stage } from "../src/checkout.ts";
import { expandFolder, filesIn, write } from "../src/pin/compressed-folder.ts";
import { compile } from "../src/pin/pin.ts";
import { programThatUses } from "./declared-names.ts";

function staged(t: TestContext, programs: string): string {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-release-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  return stage(programs, INSTALLED, dir);
}

function textOf(...path: readonly string[]): string {
  return readFileSync(join(...path), "utf8");
}

test("the first release is pinned", () => {
  assert.ok(pinnedReleases().includes("17fdeedd"));
});

for (const release of pinnedReleases()) {
  const pinned = join(FIXTURES, release);

  for (const name of ["application", "server"]) {
    test(`the ${name} data of ${release} opens whole: logs, snapshots, a backup`, async (t) => {
      const dir = staged(t, join(pinned, "readers"));
      expandFolder(join(pinned, "stored", name), join(dir, name));
      assert.equal(await outputOf(dir, `read-${name}.js`), textOf(dir, `read-${name}.txt`));
    });
  }

  test(`the exports, flags and routes of ${release} exist`, async (t) => {
    const names = await outputOf(staged(t, join(pinned, "readers")), "list-names.js");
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

  test(`the README programs of ${release} compile, and print the same`, async (t) => {
    const dir = staged(t, join(pinned, "readme"));
    const programs = filesIn(join(pinned, "readme")).filter((name) => name.endsWith(".ts"));
    assert.ok(programs.length > 5, `only ${programs.length} programs`);
    await compile(dir, programs);
    for (const name of programs) {
      const output = await outputOf(dir, name.replace(/ts$/, "js"));
      assert.equal(output, textOf(dir, name.replace(/ts$/, "txt")), name);
    }
  });
}
