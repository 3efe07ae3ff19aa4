/** Reads the log from its segments, and distinguishes writes torn by a crash from damage. */

import type { Entry } from "@holdfast/raft";
import { type LogOutline, sometimes } from "@holdfast/raft";
import { ByteReader } from "../../bytes/byte-reader.ts";
import type { DiskFile } from "../../ports.ts";
import { WalDamagedError } from "../store-errors.ts";
import type { LogExtent } from "./extent.ts";
import {
  endOfData,
  type Frame,
  frameAt,
  laterBatch,
  sumWith,
  uncheckedFrameAt,
  viewOf,
} from "./frame.ts";
import { readRecord, type WalRecord } from "./record.ts";
import { Replay } from "./replay.ts";
import {
  HEADER_BYTES_MAX,
  type PlacedHeader,
  readHeader,
  type StoreIdentity,
  segmentName,
  sequenceOf,
} from "./segment-header.ts";
import type { SegmentList } from "./segments.ts";

const SEARCH_BYTES = 1 << 16;

/** The content of the segments. Reading them has changed nothing on disk. */
export interface ReadBack {
  readonly extent: LogExtent;
  /** The entries that the replay has kept. Their payloads are views of whole segments. */
  readonly entries: readonly Entry[];
  /** The outline of all entries. */
  readonly outline: LogOutline;
  /**
   * Segments whose records are certainly durable. Doesn't include the newest one if it will
   * be replaced.
   */
  readonly segments: SegmentList;
  /** Older files that are no longer needed. */
  readonly leftovers: readonly string[];
  /** The header fields of the next segment. */
  readonly next: { sequence: number; previousEnd: number; previousSum: number };
  /**
   * The writes of the newest batch. They can be read, but after a failed or missing sync they may
   * be only in memory. So they must be written again before anything relies on them. `extent`,
   * `entries` and `outline` don't include them.
   */
  readonly carried: readonly WalRecord[];
  /**
   * For leaving that batch in its segment: its bytes that may be unsynced, and the header fields of
   * the next segment in that case. Undefined if the name of its segment may not be durable.
   */
  readonly inPlace?: InPlace | undefined;
  /** Number of bytes after the last valid record that look like part of a write. */
  readonly tornBytes: number;
}

export interface InPlace {
  readonly bytes: Uint8Array;
  readonly next: ReadBack["next"];
}

/** What reading the log needs of a disk. */
export interface LogFiles {
  list(): Promise<readonly string[]>;
  open(name: string): Promise<Pick<DiskFile, "name" | "size" | "read" | "close">>;
}

/** The parts of the format that differ between its versions. */
export interface LogFormat {
  readonly readHeader: typeof readHeader;
  readonly readRecord: (reader: ByteReader) => WalRecord | undefined;
}

/**
 * Reads the log; `undefined` if there is none. Rejects with `WalDamagedError`,
 * `StoreIdentityError`, `StoreVersionError` or a `DiskError`; then `replay` has everything before
 * the damage.
 */
export async function readBack(
  disk: LogFiles,
  identity: StoreIdentity | undefined,
  replay: Replay = new Replay(),
  format: LogFormat = { readHeader, readRecord },
): Promise<ReadBack | undefined> {
  const { run, leftovers } = newestRun(await disk.list());
  const headers: PlacedHeader[] = [];
  for (const sequence of run) {
    const name = segmentName(sequence);
    headers.push(format.readHeader(name, await readFile(disk, name, HEADER_BYTES_MAX), identity));
  }
  for (const [at, placed] of headers.entries()) {
    const name = segmentName(placed.header.sequence);
    const bytes = await readFile(disk, name, Number.MAX_SAFE_INTEGER);
    const reader = new SegmentReader(name, bytes, placed, replay, format);
    const next = headers[at + 1];
    if (next === undefined) return await finish(reader, replay, leftovers);
    await reader.readSealed(next.header.previousEnd, next.header.previousSum);
  }
  return undefined;
}

/**
 * The newest segments without a gap in their numbers. Segments before a gap were removed, and came
 * back after a crash.
 */
function newestRun(names: readonly string[]): {
  run: readonly number[];
  leftovers: readonly string[];
} {
  const sequences = names.flatMap((name) => sequenceOf(name) ?? []).sort((a, b) => a - b);
  let first = sequences.length - 1;
  while (first > 0 && sequences[first - 1] === (sequences[first] ?? 0) - 1) first -= 1;
  const run = sequences.slice(Math.max(first, 0));
  return { run, leftovers: sequences.slice(0, Math.max(first, 0)).map(segmentName) };
}

/** The first `limit` bytes of a file. */
export async function readFile(disk: LogFiles, name: string, limit: number): Promise<Uint8Array> {
  const file = await disk.open(name);
  try {
    return await file.read(0, Math.min(file.size, limit));
  } finally {
    await file.close();
  }
}

async function finish(
  reader: SegmentReader,
  replay: Replay,
  leftovers: readonly string[],
): Promise<ReadBack> {
  const { batch, tornBytes } = await reader.readTail();
  const { header } = reader.placed;
  const next =
    batch === undefined
      ? {
          sequence: header.sequence,
          previousEnd: header.previousEnd,
          previousSum: header.previousSum,
        }
      : { sequence: header.sequence + 1, previousEnd: batch.start, previousSum: batch.sum };
  const read = replay.takeNewest();
  if (batch === undefined) read.segments.pop();
  // Nothing is appended to a segment before its name is durable.
  const isNamed = batch !== undefined || (tornBytes > 0 && !header.recycled);
  return { ...read, leftovers, next, inPlace: isNamed ? reader.inPlace : undefined, tornBytes };
}

/** The start of a batch, and the sum over the records before it. */
interface BatchStart {
  readonly start: number;
  readonly sum: number;
}

class SegmentReader {
  readonly placed: PlacedHeader;
  readonly #name: string;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #key: number;
  readonly #replay: Replay;
  readonly #format: LogFormat;
  /** Everything before this offset was durable before the file was named. */
  readonly #createdEnd: number;
  #offset: number;
  #sum: number;
  #batch: BatchStart | undefined;

  constructor(
    name: string,
    bytes: Uint8Array,
    placed: PlacedHeader,
    replay: Replay,
    format: LogFormat,
  ) {
    const { header, end, crc } = placed;
    this.placed = placed;
    this.#name = name;
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#key = crc;
    this.#replay = replay;
    this.#format = format;
    this.#createdEnd = end + header.createdBytes;
    this.#offset = end;
    this.#sum = crc;
    replay.beginSegment(name, header.sequence);
  }

  /**
   * Reads a finished segment. The header of the next one says where it ends. Everything before that
   * end was durable, so all of it must be valid.
   */
  async readSealed(end: number, sum: number): Promise<void> {
    await this.#readUpTo(end);
    if (this.#offset !== end || this.#offset < this.#createdEnd) {
      this.#damaged("unreadable record in a finished segment");
    }
    if (this.#sum !== sum) this.#damaged("records don't match the checksum in the next segment");
    const objection = this.#replay.flush();
    if (objection !== undefined) this.#damaged(objection);
    this.#replay.endSegment(this.#offset);
  }

  /**
   * Reads the newest segment, which may end with a torn write. Only the last batch can be torn,
   * because each batch starts after the sync of the previous one. So an unreadable record before a
   * later batch is damage.
   */
  async readTail(): Promise<{
    readonly batch: BatchStart | undefined;
    readonly tornBytes: number;
  }> {
    const { allocatedBytes } = this.placed.header;
    if (this.#bytes.length < allocatedBytes) {
      this.#damaged(`file has only ${this.#bytes.length} of its ${allocatedBytes} bytes`);
    }
    await this.#readUpTo(Number.POSITIVE_INFINITY);
    if (this.#offset < this.#createdEnd) this.#damaged("unreadable record in a new segment");
    if (await this.#hasLaterBatch()) {
      this.#damaged("unreadable record before newer records");
    }
    this.#replay.endSegment(this.#batch?.start ?? this.#offset);
    return { batch: this.#batch, tornBytes: this.#tornBytes() };
  }

  /** Valid after `readTail`. */
  get inPlace(): InPlace {
    const sequence = this.placed.header.sequence + 1;
    const bytes = this.#bytes.subarray(this.#batch?.start ?? this.#offset, this.#offset);
    return { bytes, next: { sequence, previousEnd: this.#offset, previousSum: this.#sum } };
  }

  /** Stops earlier at a record that can't be read. */
  async #readUpTo(end: number): Promise<void> {
    while (this.#offset < end) {
      const start = this.#offset;
      const record = this.#next();
      if (record === undefined) return;
      const pause = this.#replay.pauseAfter(1 + record.entries.length, this.#offset - start);
      if (pause !== undefined) await pause;
    }
  }

  /** A recycled segment has megabytes of old records, in which each byte may begin a new one. */
  async #hasLaterBatch(): Promise<boolean> {
    const last = endOfData(this.#bytes, this.#offset);
    for (let start = this.#offset + 1; start < last; start += SEARCH_BYTES) {
      const part = { start, end: Math.min(start + SEARCH_BYTES, last) };
      if (laterBatch(this.#bytes, this.#offset, this.#key, part) !== undefined) return true;
      const pause = this.#replay.pauseAfter(0, part.end - start);
      if (pause !== undefined) await pause;
    }
    return false;
  }

  #next(): WalRecord | undefined {
    const frame = frameAt(this.#bytes, this.#offset, this.#key, this.#view);
    if (frame === undefined) return undefined;
    this.#enterBatch(frame);
    const record = this.#format.readRecord(
      new ByteReader(this.#bytes, frame.bodyStart, frame.bodyEnd),
    );
    if (record === undefined) this.#damaged("record has a valid checksum but unknown content");
    if ((record.head !== undefined) !== (frame.start === this.placed.end)) {
      this.#damaged("segment head at the wrong offset");
    }
    const objection = this.#replay.take(record);
    if (objection !== undefined) this.#damaged(objection);
    this.#offset = frame.end;
    this.#sum = sumWith(this.#sum, this.#view, frame);
    return record;
  }

  #enterBatch(frame: Frame): void {
    const isFirst = frame.batchStart === frame.start && frame.start >= this.#createdEnd;
    if (isFirst) {
      this.#batch = { start: frame.start, sum: this.#sum };
      const objection = this.#replay.flush();
      if (objection !== undefined) this.#damaged(objection);
    } else if (frame.batchStart !== (this.#batch?.start ?? 0)) {
      this.#damaged("record of another batch");
    }
  }

  /**
   * Number of bytes after the last valid record that look like part of a write. Used only
   * for reports.
   */
  #tornBytes(): number {
    const torn = uncheckedFrameAt(this.#bytes, this.#offset, this.#key);
    if (torn !== undefined) return torn.end - this.#offset;
    if (this.placed.header.recycled) return 0;
    return endOfData(this.#bytes, this.#offset) - this.#offset;
  }

  #damaged(reason: string): never {
    sometimes("recovery: damage is recognized and reported");
    throw new WalDamagedError(this.#name, this.#offset, reason);
  }
}
