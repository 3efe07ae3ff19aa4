/** The tests of the data that one release has stored. Each release has a file that calls this. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FIRST_RELEASE, FIXTURES, outputOf, RELEASES } from "../src/checkout.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";
import { proposeAtOnce, restoreBackup, writeInSet } from "./first-writes.ts";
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
      const copy = join(dir, "copy", name);
      expandFolder(join(stored, archive), [join(dir, name), copy]);
      const reader = `read-${name}.js`;
      // These readers may exit, or fake DNS or the memory limit, so each needs its own process.
      const isAlone = release === FIRST_RELEASE || name === "large" || name === "discovery";
      const output = await (isAlone ? outputOf(dir, reader) : outputHere(t, dir, reader));
      assert.equal(output, readFileSync(join(dir, `read-${name}.txt`), "utf8"));

      await t.test(`the ${name} data of ${release} takes writes at once`, async (t) => {
        if (release === FIRST_RELEASE && name === "application") {
          return await proposeAtOnce(copy, dir);
        }
        // The backup of this set has marks, and those of 0.2 are converted only after a restore.
        if (name === "application") await restoreBackup(copy);
        await writeInSet(t, { set: name, folder: copy, readers: dir });
      });
    });
  }
}
