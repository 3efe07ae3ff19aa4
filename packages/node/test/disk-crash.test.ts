/**
 * Writes a log on the real disk and simulates a power loss after each step, to check that the disk
 * syncs everything in the right order.
 */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { Entry, Write } from "@holdfast/raft";
import { openWal, type Recovered } from "@holdfast/replica";
import { IDENTITY, write } from "@holdfast/testkit";
import { Random, SimDisk } from "@holdfast/virtual";
import { openDiskOn } from "../src/disk/disk.ts";
import type { FileSystem } from "../src/disk/file-system.ts";
import { Recording } from "./disk-recording.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-crash-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

/** Writes of a group are appended at once, the groups one after the other. */
const HISTORY: readonly (readonly Write[])[] = [
  [write({ hardState: { term: 1, vote: 3 } })],
  [write({ entries: entries(1, 3, 1) }), write({ entries: entries(4, 5, 1) })],
  [write({ hardState: { term: 2, vote: 0 }, truncateFrom: 4, entries: entries(4, 6, 2) })],
  [write({ entries: entries(7, 9, 2) }), write({ compactTo: 5, compactTerm: 2 })],
  [write({ entries: entries(10, 14, 2), compactTo: 9, compactTerm: 2 })],
  [write({ hardState: { term: 3, vote: 1 }, truncateFrom: 12 })],
  [write({ compactTo: 11, compactTerm: 2 }), write({ entries: entries(12, 14, 3) })],
];

const SETTINGS = [
  { segmentBytes: 150, preallocate: false },
  { segmentBytes: 300, preallocate: true },
  { segmentBytes: 1 << 20, preallocate: false },
];

describe("the log on the real disk after a power loss", () => {
  for (const setting of SETTINGS) {
    it(`H1 H2 has everything that was acknowledged: ${JSON.stringify(setting)}`, async (t) => {
      const cases = await crashAtEachStep(setting, (fs) => fs);
      t.diagnostic(`${cases} power losses`);
      assert.ok(cases > 400);
    });
  }

  // Here the disk skips a step, but the recording knows what was really done.
  const skippedSteps: readonly [string, (fs: FileSystem) => Partial<FileSystem>][] = [
    ["did not sync files", () => onBothThreads(async () => {})],
    ["did not sync the directory", () => ({ sync: async () => {} })],
    [
      "did not wait for a sync",
      // The file may be closed by then.
      (fs) => onBothThreads(async (fd) => void fs.syncData(fd).catch(() => {})),
    ],
  ];
  for (const [what, change] of skippedSteps) {
    it(`would be incomplete if the disk ${what}`, async () => {
      const losses = crashAtEachStep(SETTINGS[0], (fs) => ({ ...fs, ...change(fs) }));
      await assert.rejects(losses, /^AssertionError.*: after step \d+/);
    });
  }
});

/** The speed of the real disk decides on which thread a sync runs. */
function onBothThreads(syncData: FileSystem["syncData"]): Partial<FileSystem> {
  return { syncData, syncDataNow: syncData };
}

/**
 * Writes the history on the real disk. Then opens the log in the states that a power loss may leave
 * after each step. Returns the number of these states.
 */
async function crashAtEachStep(
  setting: (typeof SETTINGS)[number] | undefined,
  change: (fs: FileSystem) => FileSystem,
): Promise<number> {
  assert.ok(setting !== undefined);
  const options = { identity: IDENTITY, ...setting };
  const dir = mkdtempSync(join(scratch, "dir-"));
  const recording = new Recording(dir);
  const issuedAt: number[] = [];
  const ackedAt: number[] = [];
  const disk = await openDiskOn(change(recording.fs), dir);
  const { wal } = await openWal(disk, options);
  for (const group of HISTORY) {
    const appends = group.map(async (one) => {
      issuedAt.push(recording.length);
      await wal.append(one);
      ackedAt.push(recording.length);
    });
    await Promise.all(appends);
  }
  await wal.close();
  await disk.close();

  const states = await statesOf(HISTORY.flat());
  let step = 0;
  let cases = 0;
  for await (const before of recording.replay()) {
    const countUntilNow = (at: readonly number[]): number => at.filter((one) => one <= step).length;
    const allowed = states.slice(countUntilNow(ackedAt), countUntilNow(issuedAt) + 1);
    for (const left of outcomes(before, `step ${step}`)) {
      const found = await openWal(left, options).then(
        ({ recovered }) => summary(recovered),
        String,
      );
      assert.ok(
        allowed.includes(found),
        `after step ${step}: ${found}, not of\n${allowed.join("\n")}`,
      );
      cases += 1;
    }
    step += 1;
  }
  return cases;
}

/**
 * The possible states after a kill, and after a power loss that keeps none, all or some of the
 * unsynced data.
 */
function* outcomes(disk: SimDisk, seed: string): Generator<SimDisk> {
  yield disk.kill();
  yield disk.crash({ keep: "none" });
  yield disk.crash({ keep: "all" });
  const random = new Random(seed);
  for (let i = 0; i < 8; i++) yield disk.crash({ keep: "some", random: () => random.fraction() });
}

/** The content of a log after each number of `writes`, from 0. */
async function statesOf(writes: readonly Write[]): Promise<readonly string[]> {
  const disk = new SimDisk({ random: () => 0 });
  const options = { identity: IDENTITY, segmentBytes: 1 << 20, preallocate: false };
  const { wal, recovered } = await openWal(disk, options);
  const states = [summary(recovered)];
  for (const one of writes) {
    await wal.append(one);
    states.push(summary((await openWal(disk.copy(), options)).recovered));
  }
  return states;
}

function summary({ hardState, start, entries }: Recovered): string {
  const log = entries.map(({ index, term, data }) => `${index}^${term}:${data.length}`);
  return JSON.stringify({ hardState, start, log: log.join(" ") });
}

/** Entries of one term, each with a different length. */
function entries(first: number, last: number, term: number): readonly Entry[] {
  return Array.from({ length: last - first + 1 }, (_, i) => {
    const data = new Uint8Array(20 + first + i + term).fill(term);
    return { index: first + i, term, time: 0, kind: "command", data };
  });
}
