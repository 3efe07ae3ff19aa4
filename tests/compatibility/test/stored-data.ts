/** The tests of the data that one release has stored. Each release has a file that calls this. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FIRST_RELEASE, FIXTURES, outputOf, RELEASES } from "../src/checkout.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";
import { outputHere } from "./reader-in-process.ts";
import { stagedReaders } from "./staged.ts";

export function testStoredData(version: string): void {
  const release = RELEASES.get(version);
  assert.ok(release !== undefined, `${version} is not in RELEASES`);
  const stored = join(FIXTURES, release, "stored");
  for (const archive of readdirSync(stored)) {
    const name = archive.replace(/\.zip$/, "");
    test(`the ${name} data of ${release} opens whole`, async (t) => {
      const dir = stagedReaders(t, release);
      expandFolder(join(stored, archive), join(dir, name));
      const reader = `read-${name}.js`;
      // These readers may exit, or fake DNS or the memory limit, so each needs its own process.
      const isAlone = release === FIRST_RELEASE || name === "large" || name === "discovery";
      const output = await (isAlone ? outputOf(dir, reader) : outputHere(t, dir, reader));
      assert.equal(output, readFileSync(join(dir, `read-${name}.txt`), "utf8"));
    });
  }
}
