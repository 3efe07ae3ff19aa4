/** The log on a full disk (fault:disk-full): it waits, and goes on in a new segment. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { write } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { fewOutcomes, makeDisk } from "./crashes.ts";
import {
  HISTORIES,
  type History,
  open,
  type Progress,
  recoverTwice,
  run,
  SETTINGS,
  type Setting,
} from "./wal-scenes.ts";
import { entries, entry, snapshotMeta } from "./writes.ts";

/** A new segment takes at most this many operations, and then the log writes to it. */
const OPERATIONS_AFTER = 8;
const ROUNDS = 1;

interface Run {
  readonly disk: SimDisk;
  readonly progress: Progress;
  readonly wasFull: boolean;
}

/**
 * Runs `history` on a disk that is full from write number `fullAt` on, for `writes` writes. The
 * process dies `operations` after the first of them.
 */
async function runFull(
  setting: Setting,
  history: History,
  { fullAt, writes, operations }: { fullAt: number; writes: number; operations: number },
): Promise<Run> {
  let seen = 0;
  let crashAt = Number.POSITIVE_INFINITY;
  const disk: SimDisk = makeDisk({
    onOperation: (count, operation) => {
      if (count === crashAt) disk.kill();
      if (operation !== "write") return undefined;
      seen += 1;
      if (seen === fullAt) crashAt = count + operations;
      return seen >= fullAt && seen < fullAt + writes ? "no-space" : undefined;
    },
  });
  const patient = { ...setting, pauseWhenFull: async () => {} };
  const progress = await run(disk, patient, history);
  return { disk, progress, wasFull: seen >= fullAt };
}

describe("wal on a full disk", () => {
  it("H7 H12 everything acknowledged survives a crash at any moment after the disk was full", async (t) => {
    let cases = 0;
    for (const history of HISTORIES) {
      for (const setting of SETTINGS) {
        for (let fullAt = 1; ; fullAt += 1) {
          let wasFull = false;
          for (let operations = 1; operations <= OPERATIONS_AFTER; operations += 1) {
            const when = { fullAt, writes: 1 + (fullAt % 3), operations };
            const ran = await runFull(setting, history, when);
            ({ wasFull } = ran);
            if (!wasFull) break;
            const context = `${history.name}, ${setting.segmentBytes}, ${JSON.stringify(when)}`;
            for (const left of fewOutcomes(ran.disk, context, ROUNDS)) {
              await recoverTwice(left, setting, ran.progress, context);
              cases += 1;
            }
          }
          if (!wasFull) break;
        }
      }
    }
    t.diagnostic(`${cases} restarts`);
    assert.ok(cases > 2000, `only ${cases} restarts`);
  });

  it("H12 writes wait while the disk is full, and are acknowledged in order once there is space", async () => {
    const disk = makeDisk({ capacityBytes: 600 });
    let pauses = 0;
    const pauseWhenFull = async (): Promise<void> => {
      pauses += 1;
      assert.ok(wal.isWaitingForSpace);
      if (pauses === 5) disk.faults.capacityBytes = 10_000;
    };
    const { wal } = await open(disk, { segmentBytes: 4096, preallocate: false, pauseWhenFull });
    const acked: number[] = [];
    const appends = Array.from({ length: 60 }, async (_, nth) => {
      for (let turn = 0; turn < 10 * nth; turn += 1) await undefined;
      await wal.append(write({ entries: [entry(nth + 1, 1)] }));
      acked.push(nth + 1);
    });
    await Promise.all(appends);

    assert.equal(pauses, 5);
    assert.ok(!wal.isWaitingForSpace);
    assert.deepEqual(
      acked,
      appends.map((_, nth) => nth + 1),
    );
    await wal.close();
    const { recovered } = await open(disk.crash({ keep: "none" }), {
      segmentBytes: 4096,
      preallocate: false,
    });
    assert.equal(recovered.entries.length, 60);
  });

  it("a log that waits for space can be closed", async () => {
    const disk = makeDisk();
    const pauseWhenFull = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    const { wal } = await open(disk, { segmentBytes: 4096, preallocate: false, pauseWhenFull });
    disk.faults.capacityBytes = 0;
    const append = wal.append(write({ entries: [entry(1, 1)] }));
    await assert.rejects(Promise.all([append, wal.close()]), { code: "WAL_FAILED" });
    assert.equal(wal.failure?.diskCode, "no-space");
  });

  it("H7 a directory sync that fails for lack of space is not repeated", async () => {
    let isFull = false;
    const disk = makeDisk({
      onOperation: (_count, operation) =>
        isFull && operation === "sync-directory" ? "no-space" : undefined,
    });
    const pauseWhenFull = async (): Promise<void> => assert.fail("waits");
    const { wal } = await open(disk, { segmentBytes: 200, preallocate: false, pauseWhenFull });
    isFull = true;
    const long = (index: number): Promise<void> =>
      wal.append(write({ entries: [entry(index, 1, "x".repeat(100))] }));
    await assert.rejects(
      long(1).then(() => long(2)),
      { code: "WAL_FAILED" },
    );
    assert.equal(wal.failure?.diskCode, "io");
  });

  it("after a full disk, the next segments have a spare again", async () => {
    const pauseWhenFull = async (): Promise<void> => assert.fail("the first segment has space");
    const disk = makeDisk({ capacityBytes: 1900 });
    const { wal } = await open(disk, { segmentBytes: 1000, preallocate: true, pauseWhenFull });
    /** Appends entries, and returns after how many of them there was a spare. */
    const append = async (from: number, to: number): Promise<number> => {
      let spares = 0;
      for (let index = from; index <= to; index += 1) {
        await wal.append(write({ entries: [entry(index, 1, "x".repeat(50))] }));
        for (let turn = 0; turn < 50; turn += 1) await undefined;
        spares += Number(disk.has("wal-spare.tmp"));
      }
      return spares;
    };
    assert.equal(await append(1, 9), 0);
    assert.ok(wal.usedBytes > 600, "more than half of the segment is used");

    disk.faults.capacityBytes = Number.POSITIVE_INFINITY;
    assert.ok((await append(10, 40)) > 5);
    await wal.close();
  });

  it("space-2 a last batch that stays in place is made durable, also after a failed sync", async () => {
    const setting = { segmentBytes: 100_000, preallocate: false, mayKeepInPlace: true };
    const disk = makeDisk();
    const { wal } = await open(disk, setting);
    const last = [entry(1, 1, "x".repeat(20_000))];
    disk.faults.afterFailedSync = "keeps";
    disk.beforeOperation = (_count, operation) => (operation === "sync" ? "io" : undefined);
    await assert.rejects(wal.append(write({ entries: last })));
    const full = disk.kill();
    full.faults.fill(full.usedBytes() + 500);
    assert.deepEqual((await open(full, setting)).recovered.entries, last);
    assert.deepEqual((await open(full.crash({ keep: "none" }), setting)).recovered.entries, last);
  });

  it("space-2 segments that a snapshot covers are dropped, except those that a waiting write changes", async () => {
    const waiting = [
      { write: write({ entries: entries(31, 31, 1), compactTo: 3, compactTerm: 1 }), upTo: 25 },
      { write: write({ truncateFrom: 12, entries: entries(12, 31, 2) }), upTo: 11 },
      { write: write({ snapshot: snapshotMeta(11, 2), entries: entries(12, 31, 2) }), upTo: 11 },
    ];
    for (const { write: last, upTo } of waiting) {
      const disk = makeDisk();
      const setting = { segmentBytes: 200, preallocate: false };
      const pauseWhenFull = () => new Promise<void>((resolve) => setImmediate(resolve));
      const { wal } = await open(disk, { ...setting, pauseWhenFull });
      for (const one of entries(1, 30, 1)) await wal.append(write({ entries: [one] }));
      const [oldest = ""] = disk.names();
      const full = disk.faults.fill(disk.usedBytes());
      const appended = wal.append(last);
      await pauseWhenFull();
      wal.economize(() => 25);
      full.lift();
      await appended;
      const { start } = wal;
      assert.ok(start.index > 3 && start.index <= upTo, `${start.index}`);
      assert.equal(disk.has(oldest), false);
      await assert.rejects(wal.append(write({ truncateFrom: 4 })), /contradicts the log/);

      const { recovered } = await open(disk.crash({ keep: "none" }), setting);
      assert.deepEqual(recovered.start, start);
      assert.deepEqual(recovered.entries.at(-1), last.entries.at(-1));
    }
  });
});
