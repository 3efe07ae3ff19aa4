/** The data of one release, for the quick tier. The slow tier has all of each release. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FIXTURES, outputOf } from "../src/checkout.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";
import { stagedReaders } from "./staged.ts";

const RELEASE = "17fdeedd";

test("the data of an application that ran on a release opens whole", async (t) => {
  const dir = stagedReaders(t, RELEASE);
  expandFolder(join(FIXTURES, RELEASE, "stored/application.zip"), join(dir, "application"));
  const expected = readFileSync(join(dir, "read-application.txt"), "utf8");
  assert.equal(await outputOf(dir, "read-application.js"), expected);
});
