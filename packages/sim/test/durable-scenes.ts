/** Helpers to write a log and to describe it as text, for the tests of durable state. */

import {
  createRaft,
  type Entry,
  type HardState,
  makeConfig,
  membersOf,
  type Raft,
} from "@holdfast/raft";
import { openWal, type Recovered, type Wal } from "@holdfast/replica";
import { IDENTITY } from "@holdfast/testkit";
import { Random, SimDisk, type SimDiskOptions } from "@holdfast/virtual";
import type { DurableLog } from "../src/checks/durable-log.ts";

export interface Setting {
  readonly segmentBytes: number;
  readonly preallocate: boolean;
}

export function makeDisk(options: Partial<SimDiskOptions> = {}, seed = 1): SimDisk {
  const random = new Random(seed);
  return new SimDisk({ random: () => random.fraction(), ...options });
}

export async function openLog(
  disk: SimDisk,
  setting: Setting = { segmentBytes: 4096, preallocate: false },
): Promise<{ readonly wal: Wal; readonly recovered: Recovered }> {
  return await openWal(disk, { identity: IDENTITY, ...setting });
}

/** `count` entries from index `first` on, with payloads of `bytes` bytes. */
export function entries(first: number, count: number, term: number, bytes = 5): readonly Entry[] {
  return Array.from({ length: count }, (_, k) => ({
    index: first + k,
    term,
    time: 0,
    kind: "command",
    data: new Uint8Array(bytes).fill(first + k + term),
  }));
}

/** A recovered log in one line of text. */
export function foundBy({ hardState, start, entries: found }: Recovered): string {
  return lineOf(hardState.term, hardState.vote, start.index, found);
}

/** The same for a `DurableLog`. */
export function saidBy(log: DurableLog): string {
  const { hardState, startIndex, lastIndex } = log;
  const said: Entry[] = [];
  for (let index = startIndex + 1; index <= lastIndex; index += 1) {
    const entry = log.entryAt(index);
    if (entry !== undefined) said.push(entry);
  }
  return lineOf(hardState.term, hardState.vote, startIndex, said);
}

/** A node that starts from a recovered log, with a snapshot of everything before it. */
export function startedFrom(recovered: Recovered, hardState: Partial<HardState> = {}): Raft {
  const { start } = recovered;
  const members = membersOf([1, 2, 3]);
  const snapshot = start.index === 0 ? undefined : { ...start, time: 0, members };
  // These logs lack the hard state that a real node writes before its entries.
  const lastTerm = recovered.entries.at(-1)?.term ?? start.term;
  const isBehind = recovered.hardState.term < lastTerm;
  const found = isBehind ? { term: lastTerm, vote: 0 } : recovered.hardState;
  const changed = { ...found, ...hardState };
  const restored = { ...recovered, hardState: changed, snapshot, random: 1 };
  return createRaft(makeConfig({ id: 3, members }), restored, 0);
}

function lineOf(term: number, vote: number, start: number, all: readonly Entry[]): string {
  const texts = all.map((one) => `${one.index}^${one.term}${one.kind[0]}${one.data.join(".")}`);
  return [`term ${term} vote ${vote} after ${start}`, ...texts].join(" ");
}
