/** Short histories of a log, ways to run them, and what a restart may find afterwards. */

import assert from "node:assert/strict";
import type { Write } from "@holdfast/raft";
import { openWal, type Recovered, type Wal, WalFailedError } from "@holdfast/replica";
import { IDENTITY, write } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { crashingDisk, imageOf } from "./crashes.ts";
import { entries, entry, model, snapshotMeta, summary } from "./writes.ts";

export interface Setting {
  readonly segmentBytes: number;
  readonly preallocate: boolean;
  readonly pauseWhenFull?: () => Promise<void>;
}

export interface History {
  readonly name: string;
  /** The writes of a group are appended at once, and the groups one after another. */
  readonly groups: readonly (readonly Write[])[];
}

export interface Progress {
  /** Writes that were passed to the log, in order. */
  readonly issued: Write[];
  /** Number of `issued` writes that were acknowledged. */
  acked: number;
  closed: boolean;
}

export const SETTINGS: readonly Setting[] = [
  { segmentBytes: 1 << 20, preallocate: false },
  { segmentBytes: 150, preallocate: false },
  { segmentBytes: 150, preallocate: true },
];

export const HISTORIES: readonly History[] = [
  {
    name: "votes and entries",
    groups: [
      [write({ hardState: { term: 1, vote: 3 } })],
      [write({ entries: entries(1, 2, 1) }), write({ entries: [entry(3, 1)] })],
      [write({ hardState: { term: 2, vote: 0 }, entries: [entry(4, 2)] })],
    ],
  },
  {
    name: "conflicts truncate the log, twice and across segments",
    groups: [
      [write({ hardState: { term: 1, vote: 0 }, entries: entries(1, 6, 1) })],
      [write({ hardState: { term: 2, vote: 0 }, truncateFrom: 4, entries: entries(4, 5, 2) })],
      [write({ entries: [entry(6, 2, "x".repeat(90))] }), write({ truncateFrom: 2 })],
      [write({ hardState: { term: 3, vote: 1 }, entries: entries(2, 3, 3) })],
    ],
  },
  {
    name: "snapshots compact the log while it grows",
    groups: [
      [write({ hardState: { term: 1, vote: 1 }, entries: entries(1, 5, 1) })],
      [write({ entries: entries(6, 9, 1) }), write({ compactTo: 4, compactTerm: 1 })],
      [write({ entries: entries(10, 12, 1), compactTo: 8, compactTerm: 1 })],
      [write({ compactTo: 12, compactTerm: 1 })],
      [write({ entries: [entry(13, 1)] })],
    ],
  },
  {
    name: "a snapshot from the leader replaces the log",
    groups: [
      [write({ hardState: { term: 1, vote: 0 }, entries: entries(1, 4, 1) })],
      [
        write({ hardState: { term: 4, vote: 0 }, snapshot: snapshotMeta(9, 3) }),
        write({ entries: entries(10, 11, 3) }),
      ],
      [write({ truncateFrom: 11, entries: [entry(11, 4, "y".repeat(100))] })],
      [write({ snapshot: snapshotMeta(30, 4), entries: [entry(31, 4)] })],
    ],
  },
  {
    name: "a batch spans several sectors",
    groups: [
      [write({ hardState: { term: 1, vote: 2 } })],
      [1, 2, 3, 4].map((index) => write({ entries: [entry(index, 1, "z".repeat(190 + index))] })),
      [write({ entries: [entry(5, 1)] })],
    ],
  },
];

/**
 * Opens the log, runs the history and closes the log. Returns how far that got if the disk fails.
 */
export async function run(disk: SimDisk, setting: Setting, history: History): Promise<Progress> {
  const progress: Progress = { issued: [], acked: 0, closed: false };
  try {
    const { wal } = await open(disk, setting);
    for (const group of history.groups) await appendAll(wal, group, progress);
    await wal.close();
    progress.closed = wal.failure === undefined;
  } catch {
    // The caller checks what was acknowledged before the failure.
  }
  return progress;
}

async function appendAll(wal: Wal, group: readonly Write[], progress: Progress): Promise<void> {
  const appends = group.map((one) => {
    progress.issued.push(one);
    return wal.append(one);
  });
  for (const result of await Promise.allSettled(appends)) {
    if (result.status === "fulfilled") {
      progress.acked += 1;
      continue;
    }
    const failure = wal.failure;
    assert.ok(failure instanceof WalFailedError, "a rejected append means a failed log");
    assert.equal(result.reason, failure);
    await assert.rejects(wal.append(write()), (error) => error === failure);
    await wal.close();
    throw failure;
  }
}

export function open(disk: SimDisk, setting: Setting): Promise<{ wal: Wal; recovered: Recovered }> {
  return openWal(disk, { identity: IDENTITY, ...setting });
}

/**
 * What a restart may find: the log after the acknowledged writes and any number of the issued
 * writes that follow.
 */
export function allowed(progress: Progress): readonly string[] {
  const states: string[] = [];
  for (let count = progress.acked; count <= progress.issued.length; count += 1) {
    states.push(model(progress.issued.slice(0, count)));
  }
  return states;
}

/** Opens the log that a crash left, and checks that its contents are one of `states`. */
export async function recover(
  left: SimDisk,
  setting: Setting,
  states: readonly string[],
  context: string,
): Promise<{ wal: Wal; found: string }> {
  const { wal, recovered } = await open(left, setting).catch((error: unknown) => {
    throw new Error(`${context}: recovery refused`, { cause: error });
  });
  const found = summary(recovered);
  assertAmong(states, found, context);
  return { wal, found };
}

function assertAmong(states: readonly string[], found: string, context: string): void {
  if (!states.includes(found))
    assert.fail(`${context}: found ${found}, not of ${states.join("\n")}`);
}

export type Restart = (left: SimDisk, states: readonly string[], context: string) => Promise<void>;

/**
 * Returns a check of what a power loss has left: it recovers to one of `states`, and the next entry
 * is durable. Most crashes leave the same bytes as an earlier one. Recovery is deterministic, so
 * for those the known result is compared with `states`.
 */
export function restartWith(setting: Setting): Restart {
  const foundIn = new Map<string, string>();
  return async (left, states, context) => {
    const image = imageOf(left);
    const known = foundIn.get(image);
    if (known !== undefined) return assertAmong(states, known, context);
    const { wal, found } = await recover(left, setting, states, context);
    const next = nextWrite(wal.lastIndex);
    await wal.append(next);
    const { wal: last, recovered } = await open(left.crash({ keep: "none" }), setting);
    assert.equal(last.lastIndex, wal.lastIndex, `${context}: ${found}`);
    assert.deepEqual(recovered.entries.at(-1), next.entries[0], `${context}, append after`);
    foundIn.set(image, found);
  };
}

/**
 * Recovers, and again after a power loss. What a recovery finds must be durable, because the node
 * votes and answers on the basis of it.
 */
export async function recoverTwice(
  left: SimDisk,
  setting: Setting,
  progress: Progress,
  context: string,
): Promise<{ disk: SimDisk; wal: Wal }> {
  const { found } = await recover(left, setting, allowed(progress), context);
  const disk = left.crash({ keep: "none" });
  const { wal } = await recover(disk, setting, [found], `${context}, power loss after`);
  return { disk, wal };
}

/** Runs `history` again and again, and crashes the disk one operation later each time. */
export async function* crashes(
  setting: Setting,
  history: History,
): AsyncGenerator<{ disk: SimDisk; progress: Progress; context: string }> {
  for (let crashAt = 1; ; crashAt += 1) {
    const disk = crashingDisk(crashAt);
    const progress = await run(disk, setting, history);
    if (progress.closed) return;
    const context = `${history.name}, ${setting.segmentBytes} bytes, crash at ${crashAt}`;
    yield { disk, progress, context };
  }
}

/** The entry that a node would write next after a restart. */
export function nextWrite(lastIndex: number): Write {
  return write({ entries: [entry(lastIndex + 1, 9, "after the crash")] });
}
