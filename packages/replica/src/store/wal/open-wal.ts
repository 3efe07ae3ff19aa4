/** Opens the log: reads it, starts a new segment, and removes files that are no longer needed. */

import {
  ConfigError,
  type Entry,
  type HardState,
  type Index,
  LogOutline,
  sometimes,
  type Unloaded,
} from "@holdfast/raft";
import { withData } from "../../bytes/members.ts";
import { type Disk, isFull } from "../../ports.ts";
import { ShortLogError, WalDamagedError } from "../store-errors.ts";
import { LogExtent } from "./extent.ts";
import type { KeptEntries } from "./kept-entries.ts";
import { readEntry } from "./read-entries.ts";
import type { LogPoint } from "./record.ts";
import {
  type InPlace,
  type LogFiles,
  type LogFormat,
  type ReadBack,
  readBack,
} from "./recovery.ts";
import { addToOutline, entriesAfter, type ReadablePart, Replay } from "./replay.ts";
import { type StoreIdentity, segmentName, sequenceOf } from "./segment-header.ts";
import { NEW_NAME, SegmentWriter, type WalOptions } from "./segment-writer.ts";
import { SegmentList } from "./segments.ts";
import { RESERVED_NAME, SPARE_NAME, Spare } from "./spare.ts";
import { syncNames } from "./sync-names.ts";
import { Wal } from "./wal.ts";

/** The log as it was found on disk. */
export interface Recovered {
  readonly hardState: HardState;
  /** The log begins after this position; (0, 0) if it has its first entry. */
  readonly start: LogPoint;
  /** Contiguous from `start.index + 1`. */
  readonly entries: readonly Entry[];
  /** @internal See `Restored.unloaded`. */
  readonly unloaded?: Unloaded | undefined;
  /**
   * Size of the unfinished write that was removed from the end, in bytes. It was
   * never acknowledged.
   */
  readonly tornBytes: number;
}

type LogInMemory = Pick<Recovered, "start" | "entries" | "unloaded">;

const COPIED_ENTRIES_MAX = 200_000;
const COPIED_BYTES_MAX = 128 << 20;

const NOTHING_YET: Omit<ReadBack, "extent" | "segments" | "outline"> = {
  entries: [],
  leftovers: [],
  next: { sequence: 1, previousEnd: 0, previousSum: 0 },
  carried: [],
  tornBytes: 0,
};

/**
 * Opens the log in `disk`, or creates one. Rejects with `WalDamagedError`, `StoreIdentityError` or
 * `StoreVersionError`, having changed nothing, or with a `DiskError`. After a crash at any moment
 * it can be called again. With `kept`, all records are checked, but the result has only the entries
 * that the core needs in memory. A log that ends before the entry `durable` is damaged.
 */
export async function openWal(
  disk: Disk,
  options: WalOptions,
  kept?: KeptEntries,
  durable: Index = 0,
): Promise<{ readonly wal: Wal; readonly recovered: Recovered }> {
  if (!Number.isSafeInteger(options.segmentBytes) || options.segmentBytes <= 0) {
    const rule = "must be a positive whole number";
    throw new ConfigError("segmentBytes", `${rule}, got ${options.segmentBytes}`);
  }
  const replay = new Replay(options.clock, kept);
  let back = (await readBack(disk, options.identity, replay)) ?? beginning();
  const head = back.extent.head();
  const read = applyCarried(back);
  if (!back.extent.isWhole) {
    throw olderMissing(back.segments.all[0]?.sequence ?? back.next.sequence);
  }
  const { start, last } = back.extent;
  if (last < durable) {
    const { sequence, previousEnd } = back.inPlace?.next ?? back.next;
    const reason = `the log ends at entry ${last}, but entry ${durable} was on disk`;
    throw new ShortLogError(segmentName(sequence - 1), previousEnd, reason);
  }
  const log = kept?.isLong
    ? await longLog(disk, back, read, kept.snapshotIndex)
    : await copied(kept?.logOf(start, read) ?? { start, entries: read }, replay);
  if (back.tornBytes > 0) sometimes("recovery: a torn write is removed");
  if (back.carried.length > 0) sometimes("recovery: the newest batch is written again");
  const spare = await prepareSpare(disk, options);
  const writer = new SegmentWriter(disk, options, spare);
  const segment = { head, records: back.carried, ...back.next };
  const tail = await writer.begin(segment).catch(async (error: unknown) => {
    if (!isFull(error)) throw error;
    await freeUnusedEnds(disk, back);
    if (start.index === 0) await options.onFullWithWholeLog?.();
    // Only a member that runs can make space, with a snapshot.
    return await writer.begin({ ...segment, isUnallocated: true }).catch(async (again: unknown) => {
      if (!isFull(again) || !options.mayKeepInPlace || back.inPlace === undefined) throw again;
      back = await keepInPlace(disk, back, back.inPlace);
      const empty = { head: back.extent.head(), records: [], isUnallocated: true };
      return await writer.begin({ ...empty, ...back.next });
    });
  });
  const newest = back.segments.push(segmentName(tail.sequence), tail.sequence);
  for (const record of back.carried) back.segments.apply(record);
  newest.usedBytes = tail.usedBytes;
  await cleanUp(disk, back);
  const wal = new Wal(disk, options, { spare, writer, tail, ...back });
  const { hardState } = back.extent;
  return { wal, recovered: { hardState, ...log, tornBytes: back.tornBytes } };
}

/** The log as far as it can be read. */
export interface ReadableLog {
  /** Undefined if there is no log, or if not even its start can be read. */
  readonly recovered: Recovered | undefined;
  /** Why the rest can't be read, if there is more. */
  readonly problem: unknown;
}

/**
 * Reads all entries into memory, without changing anything. Without `identity`, the log of any
 * directory is accepted.
 */
export async function readLog(
  disk: Disk,
  identity: StoreIdentity | undefined,
  format?: LogFormat,
): Promise<ReadableLog> {
  const { read, tornBytes, problem } = await readReadable(disk, identity, new Replay(), format);
  if (read === undefined) return { recovered: undefined, problem };
  const { hardState, start } = read.extent;
  return { recovered: { hardState, start, entries: read.entries, tornBytes }, problem };
}

/** Replays the log as far as it can be read. Never rejects. */
export async function readReadable(
  files: LogFiles,
  identity: StoreIdentity | undefined,
  replay: Replay,
  format?: LogFormat,
): Promise<{ read: ReadablePart | undefined; tornBytes: number; problem: unknown }> {
  let tornBytes = 0;
  let problem: unknown;
  try {
    tornBytes = (await readBack(files, identity, replay, format))?.tornBytes ?? 0;
  } catch (error) {
    problem = error;
  }
  const read = replay.takeReadable();
  if (read?.extent.isWhole === false) problem ??= olderMissing(read.segments[0]?.sequence ?? 1);
  return { read, tornBytes, problem };
}

/** Whether there is a log. If not, `openWal` would create one. */
export async function hasWal(disk: Disk): Promise<boolean> {
  return (await disk.list()).some((name) => sequenceOf(name) !== undefined);
}

function beginning(): ReadBack {
  const hardState: HardState = { term: 0, vote: 0 };
  const extent = new LogExtent({ hardState, start: { index: 0, term: 0 }, lastIndex: 0 });
  return { extent, segments: new SegmentList(), outline: new LogOutline(), ...NOTHING_YET };
}

/** A log that doesn't fit into memory begins at the snapshot, and only its last entry is loaded. */
async function longLog(
  files: LogFiles,
  { extent, outline, segments }: ReadBack,
  carried: readonly Entry[],
  snapshotIndex: Index,
): Promise<LogInMemory> {
  sometimes("start: the log doesn't fit into memory");
  const index = Math.min(snapshotIndex, extent.last);
  const start = index > extent.start.index ? { index, term: outline.termAt(index) } : extent.start;
  if (extent.last === start.index) return { start, entries: [] };
  const source = { files, segments: () => segments.all, termAt: outline.termAt.bind(outline) };
  const last = carried.at(-1) ?? (await readEntry(source, extent.last));
  outline.truncateFrom(last.index);
  const unloaded = last.index - 1 > start.index ? { last: last.index - 1, outline } : undefined;
  return { start, entries: [withData(last, last.data.slice())], unloaded };
}

/**
 * Copies the entries to memory of their own, so that none keeps its segment there. Many entries
 * aren't copied: they fill nearly all of their segments, and the copies would double the memory
 * that the start needs.
 */
async function copied({ start, entries }: LogInMemory, replay: Replay): Promise<LogInMemory> {
  const bytes = entries.reduce((sum, entry) => sum + entry.data.length, 0);
  if (entries.length > COPIED_ENTRIES_MAX || bytes > COPIED_BYTES_MAX) return { start, entries };
  const copies: Entry[] = [];
  for (const entry of entries) {
    copies.push(withData(entry, entry.data.slice()));
    const pause = replay.pauseAfter(1, entry.data.length);
    if (pause !== undefined) await pause;
  }
  return { start, entries: copies };
}

/** Applies the carried records to `back`, and returns the entries that are kept. */
export function applyCarried(back: ReadBack): Entry[] {
  const name = segmentName(back.next.sequence);
  let entries = [...back.entries];
  for (const record of back.carried) {
    const objection = back.extent.objection(record);
    if (objection !== undefined) throw new WalDamagedError(name, 0, objection);
    back.extent.apply(record);
    addToOutline(back.outline, record);
    entries = entriesAfter(entries, record);
  }
  return entries;
}

/** `oldest` is the number of the first segment that was read. */
function olderMissing(oldest: number): WalDamagedError {
  return new WalDamagedError(segmentName(oldest - 1), 0, "the segment is missing");
}

/** Removes unnamed files of an earlier run, and reuses or prepares the spare. */
async function prepareSpare(disk: Disk, options: WalOptions): Promise<Spare> {
  const spare = new Spare(disk, options.segmentBytes);
  const names = await disk.list();
  if (names.includes(NEW_NAME)) {
    sometimes("recovery: an unfinished segment is removed");
    await disk.remove(NEW_NAME);
  }
  for (const name of names) if (RESERVED_NAME.test(name)) await disk.remove(name);
  if (names.includes(SPARE_NAME)) {
    if (options.preallocate) await spare.adopt();
    else await disk.remove(SPARE_NAME);
  }
  if (options.preallocate) await spare.prepare({ isLogInUse: false });
  return spare;
}

/**
 * A start cuts the unused end off the previous segment, but a crash may come first or undo that.
 * After many crashes those ends fill the disk.
 */
async function freeUnusedEnds(disk: Disk, back: ReadBack): Promise<void> {
  // A segment may be shorter than it was allocated only if the name of the next one is durable.
  const finished = back.segments.all.slice(0, -1);
  if (finished.length > 0) await syncNames(disk);
  for (const { name, usedBytes } of finished) {
    const file = await disk.open(name);
    try {
      if (file.size > usedBytes) await file.truncate(usedBytes);
    } finally {
      await file.close();
    }
  }
}

/**
 * Makes the newest batch durable where it is, so that the next segment needs only a header. After a
 * failed sync, another one would write nothing (H7), so the same bytes are written again first.
 */
async function keepInPlace(disk: Disk, back: ReadBack, kept: InPlace): Promise<ReadBack> {
  const [{ segments }, { bytes, next }] = [back, kept];
  const sequence = next.sequence - 1;
  // The list lacks a segment that was going to be replaced.
  if (back.next.sequence === sequence) segments.push(segmentName(sequence), sequence);
  const file = await disk.open(segments.newest.name);
  try {
    file.write(next.previousEnd - bytes.length, bytes);
    await file.sync();
  } finally {
    await file.close();
  }
  for (const record of back.carried) segments.apply(record);
  segments.newest.usedBytes = next.previousEnd;
  return { ...back, next, carried: [] };
}

/**
 * Removes data that the new, durable segment makes obsolete: everything after the end of the
 * previous segment, and old segments that came back after a crash.
 */
async function cleanUp(disk: Disk, back: ReadBack): Promise<void> {
  for (const name of back.leftovers) {
    await disk.remove(name);
    await disk.syncDirectory();
  }
  if (back.next.sequence === 1 || back.segments.count < 2) return;
  const file = await disk.open(segmentName(back.next.sequence - 1));
  try {
    if (file.size > back.next.previousEnd) await file.truncate(back.next.previousEnd);
  } finally {
    await file.close();
  }
}
