/** The data of one release, for the quick tier. `releases.test.ts` has all of each release. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { INSTALLED, tmpDir } from "@holdfast/testkit";
import { FIXTURES, outputOf, stage } from "../src/checkout.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";

const PINNED = join(FIXTURES, "17fdeedd");

test("the data of an application that ran on a release opens whole", async (t) => {
  const dir = stage(join(PINNED, "readers"), INSTALLED, tmpDir(t));
  expandFolder(join(PINNED, "stored/application"), join(dir, "application"));
  const expected = readFileSync(join(dir, "read-application.txt"), "utf8");
  assert.equal(await outputOf(dir, "read-application.js"), expected);
});
