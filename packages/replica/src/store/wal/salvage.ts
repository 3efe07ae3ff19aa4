/**
 * Salvages a log whose damage touches only what a snapshot covers (fault:bit-rot). The hard state
 * and the entries after the snapshot are taken only from records whose checksums match as they are.
 * The rules: docs/internals/crash-safety.md.
 */

import { sometimes } from "@holdfast/raft";
import { StoreIdentityError } from "../../basics/identity-errors.ts";
import type { Disk } from "../../ports.ts";
import { damagedName } from "../damaged-file.ts";
import { StoreVersionError, WalDamagedError } from "../store-errors.ts";
import { restoreBit } from "./flipped-bit.ts";
import { KeptEntries, NONE_KEPT } from "./kept-entries.ts";
import { applyCarried } from "./open-wal.ts";
import { recordAt } from "./placed-record.ts";
import { type LogPoint, MARK, type WalRecord } from "./record.ts";
import { type LogFiles, type ReadBack, readBack, readFile } from "./recovery.ts";
import { Replay } from "./replay.ts";
import { readHeader, type StoreIdentity, segmentName, sequenceOf } from "./segment-header.ts";
import { NEW_NAME, type NewSegment, SegmentWriter } from "./segment-writer.ts";
import { Spare } from "./spare.ts";
import { syncNames } from "./sync-names.ts";

/** The log is read again after each damaged place, so their number is limited. */
const PLACES_MAX = 32;

/**
 * Makes a damaged log begin after `snapshot`, which must be sound and durable. The damaged segments
 * are kept with the ending `.damaged`. False, with nothing changed, if anything that the snapshot
 * doesn't cover may be damaged. After a crash it can be called again.
 *
 * The sound segments stay as they are, because they may be larger than the memory (space-7).
 */
export async function salvageLog(
  disk: Disk,
  identity: StoreIdentity,
  snapshot: LogPoint,
): Promise<boolean> {
  const last = (await disk.list()).map(sequenceOf).findLast((one) => one !== undefined) ?? 0;
  const log = new DamagedLog(disk, { identity, snapshot, last });
  const next = await log.read();
  if (next === undefined) return false;
  sometimes("recovery: a snapshot covers the damage");
  for (const name of log.damaged) await keepCopy(disk, name);
  await syncNames(disk);
  // The damage goes only after this segment, so that no start uses an entry that was guessed.
  const options = { identity, segmentBytes: 1, preallocate: false };
  const tail = await new SegmentWriter(disk, options, new Spare(disk, 1)).begin(next);
  await tail.file.close();
  await log.removeDamage(next.sequence);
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

/** A view of the segments that leaves out the damage. */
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
    return { name, size: bytes.length, read, close: async () => {} };
  }

  /** The segment that makes the log begin after the snapshot; undefined if there can be none. */
  async read(): Promise<NewSegment | undefined> {
    const { identity, snapshot } = this.#known;
    for (let places = 0; places <= PLACES_MAX; places += 1) {
      try {
        const replay = new Replay(undefined, new KeptEntries(0, NONE_KEPT));
        const back = await readBack(this, identity, replay);
        if (back === undefined) return undefined;
        const next = nextSegment(back, snapshot);
        // Only a later term proves that an intact record has replaced the hard state.
        return back.extent.hardState.term > this.#doubtfulTerm ? next : undefined;
      } catch (error) {
        if (!isSegmentError(error)) throw error;
        if (!(await this.#leaveOut(error))) return undefined;
      }
    }
    return undefined;
  }

  /** Makes the segments before the one with the number `newest` look like this view. */
  async removeDamage(newest: number): Promise<void> {
    const disk = this.#disk;
    for (const [name, bytes] of this.#restored) {
      const sequence = sequenceOf(name) ?? 0;
      if (sequence <= this.#skipped || sequence >= newest) continue;
      await writeFile(disk, NEW_NAME, bytes);
      await disk.rename(NEW_NAME, name);
    }
    // A start ignores all segments before a gap, and removes them.
    if (this.#skipped > 0) await disk.remove(segmentName(this.#skipped));
    await syncNames(disk);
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
function nextSegment(back: ReadBack, { index, term }: LogPoint): NewSegment | undefined {
  const head = back.extent.head();
  applyCarried(back);
  const { hardState, start, first, last } = back.extent;
  if (start.index > index || hardState.term < term) return undefined;
  if (last > index && first > index + 1) return undefined;
  // A crash may have come between a snapshot from the leader and the reset of a conflicting log.
  // An entry of the snapshot's term proves that they match, also the next one (§5.3).
  const joint = Math.max(index, first);
  const jointTerm = joint <= last ? back.outline.termAt(joint) : term;
  if ((start.index === index ? start.term : jointTerm) !== term) return undefined;
  const cut = last > index ? { compact: { index, term } } : { reset: { index, term } };
  return { ...back.next, head, records: [...back.carried, { ...MARK, ...cut }] };
}

/** Not a rename: until the new segment is named, the next start must find the damage again. */
async function keepCopy(disk: Disk, name: string): Promise<void> {
  await writeFile(disk, damagedName(name), await readFile(disk, name, Number.MAX_SAFE_INTEGER));
}

async function writeFile(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const copy = await disk.create(name);
  try {
    copy.write(0, bytes);
    await copy.sync();
  } finally {
    await copy.close();
  }
}
