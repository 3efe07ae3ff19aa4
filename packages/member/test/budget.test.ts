/** The sizes that follow from a host's memory and volume, and the gate for writes beyond them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Deadline } from "@holdfast/library";
import { budgetFor, historyBytesFor, quotaBytesFor } from "../src/basics/budget.ts";
import { WriteGate } from "../src/space/write-gate.ts";
import { withMembers } from "./member-scene.ts";

const on = (bytes: number, memoryBytes = 1056e6) => ({ memoryBytes, volumeBytes: () => bytes });

test("keys get a quarter of the memory beyond 256 MB, and the cache an eighth", () => {
  assert.deepEqual([128e6, 512e6, 4256e6, 64e9].map(quotaBytesFor), [16e6, 64e6, 1e9, 6e9]);
  const caches = [128e6, 1056e6, 64e9].map((bytes) => budgetFor(on(1e9, bytes)).cacheBytes);
  assert.deepEqual(caches, [16e6, 100e6, 192e6]);
});

test("space-9 the default quota follows the volume, and the memory if values stay there", () => {
  const volumes = [0, 64e6, 2 ** 30, 21.7e9, 1e12, Number.POSITIVE_INFINITY];
  const quotas = (given = {}) => volumes.map((bytes) => budgetFor(on(bytes), given).quotaBytes);

  assert.deepEqual(quotas(), [100e3, 6.4e6, 107e6, 4e9, 8e9, 200e6]);
  const inMemory = quotas({ cacheBytes: Number.POSITIVE_INFINITY });
  assert.deepEqual(inMemory, [100e3, 6.4e6, 107e6, 200e6, 200e6, 200e6]);
  assert.deepEqual(new Set(quotas({ quotaBytes: 5 })), new Set([5]));
});

test("space-9 two snapshots with garbage, a copy of the data and the log fit the volume", () => {
  for (let bytes = 32e6; bytes < 1e11; bytes *= 1.3) {
    const { quotaBytes, snapshotEveryBytes, segmentBytes } = budgetFor(on(bytes, 64e9));
    const storeBytes = quotaBytes + historyBytesFor(Number.POSITIVE_INFINITY, quotaBytes);
    const neededBytes = (2 * 1.5 + 1) * storeBytes + 3 * (snapshotEveryBytes + segmentBytes);
    assert.ok(neededBytes < bytes, `${neededBytes} of ${bytes}`);
  }
});

test("space-10 writes keep their order at the gate, and a patient put doesn't fail a delete", () =>
  withMembers(async ({ clock }) => {
    const gate = new WriteGate(clock);
    const ends: string[] = [];
    const write = async (name: string, bytes: number, timeoutMs: number): Promise<void> => {
      try {
        gate.leave(await gate.enter(bytes, new Deadline(clock, { timeoutMs })));
        ends.push(name);
      } catch (error) {
        ends.push(`${name} ${Object(error).reason}`);
      }
    };
    const putAndDelete = () => {
      gate.shortage = { text: "it is full", since: clock.now() };
      return Promise.all([write("put", 10, 60_000), write("delete", 0, 1000)]);
    };

    const brief = putAndDelete();
    await clock.sleep(100);
    gate.shortage = undefined;
    await brief;
    await putAndDelete();

    assert.deepEqual(ends, ["put", "delete", "put no-space", "delete"]);
  }));
