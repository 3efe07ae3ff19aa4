/**
 * Salvages a log whose damage touches only what a snapshot covers (fault:bit-rot). The hard state
 * and the entries after the snapshot are taken only from records whose checksums match as they are.
 * The rules: docs/reference/disk-format.md.
 */

import type { Entry, HardState } from "@holdfast/raft";
import { entryBytes, sometimes } from "@holdfast/raft/internal";
import { StoreIdentityError } from "../../identity/identity-errors.ts";
import type { Disk } from "../../ports.ts";
import { damagedName } from "../damaged-file.ts";
import { StoreVersionError, WalDamagedError } from "../store-errors.ts";
import { restoreBit } from "./flipped-bit.ts";
import { applyCarried } from "./open-wal.ts";
import { recordAt } from "./placed-record.ts";
import { type LogPoint, MARK, type WalRecord } from "./record.ts";
import { type LogFiles, type ReadBack, readBack, readFile } from "./recovery.ts";
import { readHeader, type StoreIdentity, sequenceOf } from "./segment-header.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { Spare } from "./spare.ts";
import { syncNames } from "./sync-names.ts";

/** The log is read again after each damaged place, so their number is limited. */
const PLACES_MAX = 32;
/** Entries are written in records of about this size. */
const RECORD_BYTES = 256 << 10;

/** What a node needs of its log besides a snapshot. */
interface Remainder {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/**
 * Replaces a damaged log by one that begins after `snapshot`, which must be sound and durable. The
 * damaged segments are kept with the ending `.damaged`. False, with nothing changed, if anything
 * that the snapshot doesn't cover may be damaged. After a crash it can be called again.
 */
export async function salvageLog(
  disk: Disk,
  identity: StoreIdentity,
  snapshot: LogPoint,
): Promise<boolean> {
  const last = (await disk.list()).map(sequenceOf).findLast((one) => one !== undefined) ?? 0;
  const log = new DamagedLog(disk, { identity, snapshot, last });
  const remainder = await log.read();
  if (remainder === undefined) return false;
  sometimes("recovery: a snapshot covers the damage");
  for (const name of log.damaged) await keepCopy(disk, name);
  await syncNames(disk);
  const options = { identity, segmentBytes: RECORD_BYTES, preallocate: false };
  const tail = await new SegmentWriter(disk, options, new Spare(disk, RECORD_BYTES)).begin({
    // After a gap, so that all older segments stop counting at the moment this one is named.
    sequence: last + 2,
    previousEnd: 0,
    previousSum: 0,
    head: { hardState: remainder.hardState, start: snapshot, lastIndex: snapshot.index },
    records: recordsOf(remainder.entries),
  });
  try {
    // A newest segment without a batch would be written once more when the log is opened.
    tail.write([MARK]);
    await tail.file.sync();
  } finally {
    await tail.file.close();
  }
  return true;
}

type SegmentError = WalDamagedError | StoreVersionError | StoreIdentityError;

/** Damage to a header can make a segment look like one of another version or directory. */
export function isSegmentError(error: unknown): error is SegmentError {
  return [WalDamagedError, StoreVersionError, StoreIdentityError].some(
    (type) => error instanceof type,
  );
}

interface Circumstances {
  readonly identity: StoreIdentity;
  readonly snapshot: LogPoint;
  /** Sequence number of the newest segment. */
  readonly last: number;
}

/** A view of the segments that leaves out the damage. Changes nothing on disk. */
class DamagedLog implements LogFiles {
  /** The names of the damaged segments. */
  readonly damaged = new Set<string>();
  readonly #disk: Disk;
  readonly #known: Circumstances;
  /** Segments in which flipped bits are restored. */
  readonly #restored = new Map<string, Uint8Array>();
  /** Segments up to this sequence number are left out. */
  #skipped = 0;
  /** The highest term in a restored record of the newest segment; -1 for none. */
  #doubtfulTerm = -1;

  constructor(disk: Disk, known: Circumstances) {
    this.#disk = disk;
    this.#known = known;
  }

  async list(): Promise<readonly string[]> {
    return (await this.#disk.list()).filter((name) => (sequenceOf(name) ?? 0) > this.#skipped);
  }

  async open(name: string): ReturnType<LogFiles["open"]> {
    const bytes = this.#restored.get(name);
    if (bytes === undefined) return this.#disk.open(name);
    const read = async (from: number, length: number) => bytes.subarray(from, from + length);
    return { size: bytes.length, read, close: async () => {} };
  }

  async read(): Promise<Remainder | undefined> {
    for (let places = 0; places <= PLACES_MAX; places += 1) {
      try {
        const back = await readBack(this, this.#known.identity);
        const remainder = back && remainderOf(back, this.#known.snapshot);
        // Only a later term proves that an intact record has replaced the hard state.
        return (remainder?.hardState.term ?? -1) > this.#doubtfulTerm ? remainder : undefined;
      } catch (error) {
        if (!isSegmentError(error)) throw error;
        if (!(await this.#leaveOut(error))) return undefined;
      }
    }
    return undefined;
  }

  async #leaveOut(error: SegmentError): Promise<boolean> {
    const { file } = error;
    const offset = error instanceof WalDamagedError ? error.offset : 0;
    const sequence = sequenceOf(file) ?? Number.POSITIVE_INFINITY;
    if (sequence > this.#known.last) return false;
    this.damaged.add(file);
    const isNewest = sequence === this.#known.last;
    // At offset 0 is the header, which has the key of the records.
    const record = offset === 0 ? undefined : await this.#restoreRecord(file, offset);
    if (record !== undefined && isCovered(record, this.#known.snapshot)) {
      // The head of a later segment must repeat the hard state.
      if (isNewest) this.#doubtfulTerm = record.hardState?.term ?? this.#doubtfulTerm;
      return true;
    }
    // The head of the next segment has all that is needed of these, except entries.
    this.#skipped = sequence;
    return !isNewest;
  }

  async #restoreRecord(name: string, offset: number): Promise<WalRecord | undefined> {
    const bytes = new Uint8Array(await readFile(this, name, Number.MAX_SAFE_INTEGER));
    const { crc: key } = readHeader(name, bytes, this.#known.identity);
    if (!restoreBit(bytes, offset, key)) return undefined;
    this.#restored.set(name, bytes);
    return recordAt(bytes, offset, key)?.record;
  }
}

/** Whether the snapshot has all that this record does to the entries of the log. */
function isCovered({ head, reset, truncateFrom, entries }: WalRecord, snapshot: LogPoint): boolean {
  if (head !== undefined || reset !== undefined || truncateFrom !== 0) return false;
  return (entries.at(-1)?.index ?? 0) <= snapshot.index;
}

/** Undefined unless all entries after the snapshot are there, and certainly continue it. */
function remainderOf(back: ReadBack, snapshot: LogPoint): Remainder | undefined {
  const all = applyCarried(back);
  const { hardState, start, last } = back.extent;
  if (start.index > snapshot.index || hardState.term < snapshot.term) return undefined;
  const entries = all.filter(({ index }) => index > snapshot.index);
  if (entries.length !== Math.max(0, last - snapshot.index)) return undefined;
  // A crash may have come between a snapshot from the leader and the reset of a conflicting log.
  // An entry of the snapshot's term proves that they match, also the next one (§5.3).
  const joint = [start, ...all].find(({ index }) => index === snapshot.index) ?? entries[0];
  return joint === undefined || joint.term === snapshot.term ? { hardState, entries } : undefined;
}

function recordsOf(entries: readonly Entry[]): readonly WalRecord[] {
  const groups: Entry[][] = [];
  let bytes = RECORD_BYTES;
  for (const entry of entries) {
    if (bytes >= RECORD_BYTES) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(entry);
    bytes += entryBytes(entry);
  }
  return groups.map((group) => ({ ...MARK, entries: group }));
}

/** Not a rename: until the new segment is named, the next start must find the damage again. */
async function keepCopy(disk: Disk, name: string): Promise<void> {
  const bytes = await readFile(disk, name, Number.MAX_SAFE_INTEGER);
  const copy = await disk.create(damagedName(name));
  try {
    copy.write(0, bytes);
    await copy.sync();
  } finally {
    await copy.close();
  }
}
