/** How the checks measure a log whose oldest entries are unloaded. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { entryBytesOn } from "../src/world/backlog.ts";

test("an unloaded entry may be gone only if a snapshot covers it and the disk has failed", () => {
  const log = { unloadedTo: 9, at: () => assert.fail("unloaded") };
  const durable = { snapshotIndex: 5, entryAt: () => undefined };
  const bytesAt = (index: number, failures: number) =>
    entryBytesOn({ durable, disk: { failures } } as never, log as never, index);
  assert.equal(bytesAt(5, 1), 0);
  assert.throws(() => bytesAt(6, 1), /unloaded/);
  assert.throws(() => bytesAt(5, 0), /unloaded/);
});
