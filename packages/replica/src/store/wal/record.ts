/**
 * A record of the log, and its encoding. One record holds one `Write`, so a write is on disk
 * completely or not at all.
 */

import type { Entry, EntryKind, HardState, Index, Term, Write } from "@holdfast/raft";
import type { ByteReader } from "../../bytes/byte-reader.ts";
import { type ByteWriter, countBytes } from "../../bytes/byte-writer.ts";
import { entryWith, payloadOf } from "../../bytes/members.ts";

/** A position in the log: an index and the term of its entry. */
export interface LogPoint {
  readonly index: Index;
  readonly term: Term;
}

/** The state at the start of a segment. It makes the older segments removable. */
export interface Head {
  readonly hardState: HardState;
  /** The log begins after this position. */
  readonly start: LogPoint;
  readonly lastIndex: Index;
}

/** The parts take effect in the order of the fields. */
export interface WalRecord {
  /** Only in the first record of a segment, which has no other part. */
  readonly head: Head | undefined;
  /** The log is emptied and begins after this position. */
  readonly reset: LogPoint | undefined;
  /** Entries from this index on are removed; 0 for none. */
  readonly truncateFrom: Index;
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  /** The log begins after this position; entries up to it are removed. */
  readonly compact: LogPoint | undefined;
}

/** An empty record. It proves that everything before it was durable. */
export const MARK: WalRecord = {
  head: undefined,
  reset: undefined,
  truncateFrom: 0,
  hardState: undefined,
  entries: [],
  compact: undefined,
};

export function recordOf(write: Write): WalRecord {
  const { snapshot, compactTo, compactTerm } = write;
  return {
    head: undefined,
    reset: snapshot === undefined ? undefined : { index: snapshot.index, term: snapshot.term },
    truncateFrom: write.truncateFrom,
    hardState: write.hardState,
    entries: write.entries,
    compact: compactTo === 0 ? undefined : { index: compactTo, term: compactTerm },
  };
}

export function isEmpty(record: WalRecord): boolean {
  return record.entries.length === 0 && flagsOf(record) === 0;
}

const HEAD = 1;
const RESET = 2;
const TRUNCATE = 4;
const HARD_STATE = 8;
const ENTRIES = 16;
const COMPACT = 32;
const KNOWN_FLAGS = 63;

const KINDS: readonly EntryKind[] = ["command", "noop", "members", "service"];
/**
 * The low bits of an entry's first number: its kind, and whether its term is the same as that of
 * the previous entry.
 */
const KIND_STEP = 8;
const SAME_TERM = 4;

function flagsOf(record: WalRecord): number {
  return (
    (record.head === undefined ? 0 : HEAD) |
    (record.reset === undefined ? 0 : RESET) |
    (record.truncateFrom === 0 ? 0 : TRUNCATE) |
    (record.hardState === undefined ? 0 : HARD_STATE) |
    (record.entries.length === 0 ? 0 : ENTRIES) |
    (record.compact === undefined ? 0 : COMPACT)
  );
}

/** At least `recordBytes`, and quicker to find: it takes each number as 8 bytes. */
export function recordBytesMax({ entries }: WalRecord): number {
  let bytes = 1 + 14 * 8;
  for (const entry of entries) bytes += 3 * 8 + payloadOf(entry).length;
  return bytes;
}

/** The number of bytes that `putRecord` writes. */
export function recordBytes(record: WalRecord): number {
  const { head, reset, hardState, compact } = record;
  let bytes = 1;
  if (head !== undefined) {
    bytes += hardStateBytes(head.hardState) + pointBytes(head.start) + countBytes(head.lastIndex);
  }
  if (reset !== undefined) bytes += pointBytes(reset);
  if (record.truncateFrom !== 0) bytes += countBytes(record.truncateFrom);
  if (hardState !== undefined) bytes += hardStateBytes(hardState);
  if (record.entries.length > 0) bytes += entriesBytes(record.entries);
  if (compact !== undefined) bytes += pointBytes(compact);
  return bytes;
}

export function putRecord(writer: ByteWriter, record: WalRecord): void {
  const { head, reset, hardState, compact } = record;
  writer.byte(flagsOf(record));
  if (head !== undefined) {
    putHardState(writer, head.hardState);
    putPoint(writer, head.start);
    writer.count(head.lastIndex);
  }
  if (reset !== undefined) putPoint(writer, reset);
  if (record.truncateFrom !== 0) writer.count(record.truncateFrom);
  if (hardState !== undefined) putHardState(writer, hardState);
  if (record.entries.length > 0) putEntries(writer, record.entries);
  if (compact !== undefined) putPoint(writer, compact);
}

/**
 * Returns `undefined` if the bytes up to the end of the reader are not exactly one record. Payloads
 * are views.
 */
export function readRecord(
  reader: ByteReader,
  entriesIn: (reader: ByteReader) => readonly Entry[] = readEntries,
): WalRecord | undefined {
  const flags = reader.byte();
  if ((flags & ~KNOWN_FLAGS) !== 0) return undefined;
  if ((flags & HEAD) !== 0 && flags !== HEAD) return undefined;
  const record: WalRecord = {
    head: (flags & HEAD) === 0 ? undefined : readHead(reader),
    reset: (flags & RESET) === 0 ? undefined : readPoint(reader),
    truncateFrom: (flags & TRUNCATE) === 0 ? 0 : reader.count(),
    hardState: (flags & HARD_STATE) === 0 ? undefined : readHardState(reader),
    entries: (flags & ENTRIES) === 0 ? [] : entriesIn(reader),
    compact: (flags & COMPACT) === 0 ? undefined : readPoint(reader),
  };
  return reader.isDone ? record : undefined;
}

function readHead(reader: ByteReader): Head {
  return { hardState: readHardState(reader), start: readPoint(reader), lastIndex: reader.count() };
}

function pointBytes(point: LogPoint): number {
  return countBytes(point.index) + countBytes(point.term);
}

function putPoint(writer: ByteWriter, point: LogPoint): void {
  writer.count(point.index);
  writer.count(point.term);
}

function readPoint(reader: ByteReader): LogPoint {
  return { index: reader.count(), term: reader.count() };
}

function hardStateBytes(state: HardState): number {
  return countBytes(state.term) + countBytes(state.vote);
}

function putHardState(writer: ByteWriter, state: HardState): void {
  writer.count(state.term);
  writer.count(state.vote);
}

function readHardState(reader: ByteReader): HardState {
  return { term: reader.count(), vote: reader.count() };
}

function entriesBytes(entries: readonly Entry[]): number {
  let bytes = countBytes(entries.length) + countBytes(entries[0]?.index ?? 0);
  let term = -1;
  let time = 0;
  for (const entry of entries) {
    if (entry.term !== term) bytes += countBytes(entry.term);
    bytes += countBytes(entry.time - time);
    ({ term, time } = entry);
    const { length } = payloadOf(entry);
    bytes += countBytes(length * KIND_STEP) + length;
  }
  return bytes;
}

function putEntries(writer: ByteWriter, entries: readonly Entry[]): void {
  writer.count(entries.length);
  writer.count(entries[0]?.index ?? 0);
  let term = -1;
  let time = 0;
  for (const entry of entries) {
    const sameTerm = entry.term === term ? SAME_TERM : 0;
    const payload = payloadOf(entry);
    writer.count(payload.length * KIND_STEP + sameTerm + KINDS.indexOf(entry.kind));
    if (sameTerm === 0) writer.count(entry.term);
    writer.count(entry.time - time);
    ({ term, time } = entry);
    writer.raw(payload);
  }
}

function readEntries(reader: ByteReader): readonly Entry[] {
  const count = reader.count();
  const first = reader.count();
  if (count === 0) reader.fail("No entries");
  const entries: Entry[] = [];
  let term = -1;
  let time = 0;
  for (let index = first; index < first + count && reader.ok; index += 1) {
    const word = reader.count();
    const kind = KINDS[word % SAME_TERM] as EntryKind;
    if ((word & SAME_TERM) === 0) term = reader.count();
    time += reader.count();
    const entry = entryWith(index, term, time, kind, reader.raw(Math.floor(word / KIND_STEP)));
    if (entry === undefined || term < 0) reader.fail("Invalid members or term");
    else entries.push(entry);
  }
  return entries;
}
