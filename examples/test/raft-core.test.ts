/** The example of `holdfast/raft` runs on the package as it is published. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { INSTALLED, Program } from "@holdfast/testkit";

test("three members elect a leader, commit, send a snapshot and restart", async (t) => {
  const main = join(INSTALLED, "examples/dist/raft-core/raft-core.js");
  const { code, stdout, stderr } = await new Program([process.execPath, main], { t }).ended();

  assert.equal(code, 0, stderr);
  assert.deepEqual(stdout.replaceAll(/\d/g, "N").trim().split("\n"), [
    "Member N is elected",
    "All three have committed: one",
    "Without member N, the others have committed: one two three",
    "Member N has restarted, and caught up from a snapshot: one two three four",
    ...Array(3).fill("After a restart of all, member N has: one two three four five"),
  ]);
});
