/** Creates segments, and writes batches of records to the newest one. */

import { assert } from "@holdfast/raft";
import { ByteWriter } from "../../bytes/byte-writer.ts";
import type { Clock, Disk, DiskFile } from "../../ports.ts";
import { FRAME_BYTES_MAX, type FrameChain, frameBytes, putFrame } from "./frame.ts";
import type { Head, WalRecord } from "./record.ts";
import { putHeader, type StoreIdentity, segmentName } from "./segment-header.ts";
import { SPARE_NAME, type Spare } from "./spare.ts";
import { syncNames } from "./sync-names.ts";

export const NEW_NAME = "wal-new.tmp";

/** At first: it grows to the largest batch. */
const SCRATCH_BYTES = 1024;
const ZERO = new Uint8Array(1);

export interface NewSegment {
  readonly sequence: number;
  readonly previousEnd: number;
  readonly previousSum: number;
  readonly head: Head;
  /** Records that are written together with the header. */
  readonly records: readonly WalRecord[];
  /** No space is allocated for further records: it gets none, or the disk is nearly full. */
  readonly isUnallocated?: boolean;
}

export interface WalOptions {
  readonly identity: StoreIdentity;
  /**
   * Maximum size of a segment, in bytes. Only a segment with a single large write may exceed it.
   */
  readonly segmentBytes: number;
  /**
   * Allocate segments ahead of time and reuse old ones. This is faster on real disks, and it
   * reveals a file that was cut short later.
   */
  readonly preallocate: boolean;
  /** Gives other work turns while a long log is opened. By default it gets none. */
  readonly clock?: Pick<Clock, "soon">;
  /**
   * Called while the disk is full, before each attempt to go on. By default, a full disk stops the
   * log.
   */
  readonly pauseWhenFull?: () => Promise<void>;
  /** @internal A start that has no space to copy the newest batch may leave it in its segment. */
  readonly mayKeepInPlace?: boolean;
  /** @internal Called if a start finds the disk full, and the log still has its first entry. */
  readonly onFullWithWholeLog?: () => Promise<void>;
}

/** Where the records of a segment end, in bytes, and the sum over them (see `sumWith`). */
export interface SegmentEnd {
  readonly offset: number;
  readonly sum: number;
}

/** The newest segment, which is being written. */
export class Tail {
  readonly sequence: number;
  readonly file: DiskFile;
  /** False while it contains only the records that it was created with. */
  hasBatches = false;
  readonly #chain: FrameChain;
  readonly #scratch: ByteWriter;

  constructor(sequence: number, file: DiskFile, chain: FrameChain, scratch: ByteWriter) {
    this.sequence = sequence;
    this.file = file;
    this.#chain = chain;
    this.#scratch = scratch;
  }

  get usedBytes(): number {
    return this.#chain.offset;
  }

  get end(): SegmentEnd {
    const { offset, sum } = this.#chain;
    return { offset, sum };
  }

  /** Sets back the end after a write that failed. Nothing may be written there again. */
  set end(end: SegmentEnd) {
    Object.assign(this.#chain, end);
  }

  /**
   * Whether `records` fit without exceeding `segmentBytes`. `bodyBytes` is at least their total
   * size without frames.
   */
  hasRoomFor(records: readonly WalRecord[], bodyBytes: number, segmentBytes: number): boolean {
    let length = this.#chain.offset;
    if (length + bodyBytes + records.length * FRAME_BYTES_MAX <= segmentBytes) return true;
    for (const record of records) length += frameBytes(record, length, this.usedBytes);
    return length <= segmentBytes;
  }

  /** Writes `records` with one call. They are durable after the next sync of the file. */
  write(records: readonly WalRecord[]): void {
    const start = this.#chain.offset;
    this.#scratch.reset();
    for (const record of records) putFrame(this.#scratch, record, this.#chain, start);
    this.file.write(start, this.#scratch.view());
    this.hasBatches = true;
  }
}

export class SegmentWriter {
  readonly #disk: Disk;
  readonly #options: WalOptions;
  readonly #spare: Spare;
  readonly #scratch: ByteWriter = new ByteWriter(SCRATCH_BYTES);

  constructor(disk: Disk, options: WalOptions, spare: Spare) {
    this.#disk = disk;
    this.#options = options;
    this.#spare = spare;
  }

  /**
   * Creates a segment. The file is named only when everything written here is on disk, so a named
   * segment always has its header. Replaces an older segment with the same sequence number.
   */
  async begin(segment: NewSegment): Promise<Tail> {
    const spare = segment.isUnallocated === true ? undefined : this.#spare.take();
    const unnamed = spare === undefined ? NEW_NAME : SPARE_NAME;
    const file =
      spare === undefined ? await this.#disk.create(unnamed) : await this.#disk.open(unnamed);
    const chain = await this.#fill(file, segment, spare?.recycled ?? false);
    const name = segmentName(segment.sequence);
    await this.#disk.rename(unnamed, name);
    await syncNames(this.#disk);
    this.#spare.release();
    return new Tail(segment.sequence, await this.#disk.open(name), chain, this.#scratch);
  }

  /** Rejects if the disk has no space for this segment. Leaves the space free. */
  async probe(segment: NewSegment): Promise<void> {
    const file = await this.#disk.create(NEW_NAME);
    try {
      await this.#fill(file, segment, false);
    } finally {
      await this.#disk.remove(NEW_NAME);
    }
  }

  /** Writes the segment to `file`, then syncs and closes that. */
  async #fill(file: DiskFile, segment: NewSegment, recycled: boolean): Promise<FrameChain> {
    const { preallocate, segmentBytes } = this.#options;
    const isAllocated = preallocate && segment.isUnallocated !== true;
    const allocatedBytes = isAllocated ? Math.max(file.size, segmentBytes) : 0;
    const chain = this.#compose(segment, recycled, allocatedBytes);
    try {
      file.write(0, this.#scratch.view());
      // Without a spare, this sets the length of the file but allocates no space yet.
      if (file.size < allocatedBytes) file.write(allocatedBytes - 1, ZERO);
      await file.sync();
    } finally {
      await file.close();
    }
    return chain;
  }

  /** Writes header, head and records to the scratch buffer. */
  #compose(segment: NewSegment, recycled: boolean, allocatedBytes: number): FrameChain {
    const { sequence, previousEnd, previousSum, head } = segment;
    const { identity } = this.#options;
    const headRecord: WalRecord = {
      head,
      reset: undefined,
      truncateFrom: 0,
      hardState: undefined,
      entries: [],
      compact: undefined,
    };
    const header = {
      identity,
      sequence,
      recycled,
      allocatedBytes,
      createdBytes: 0,
      previousEnd,
      previousSum,
    };
    const records = [headRecord, ...segment.records];
    this.#scratch.reset();
    const headerBytes = putHeader(this.#scratch, header).end;
    let end = headerBytes;
    for (const record of records) end += frameBytes(record, end, 0);
    this.#scratch.reset();
    const placed = putHeader(this.#scratch, { ...header, createdBytes: end - headerBytes });
    const chain = { key: placed.crc, offset: placed.end, sum: placed.crc };
    for (const record of records) putFrame(this.#scratch, record, chain, 0);
    assert(chain.offset === end, "wal.begin: length of the first records");
    return chain;
  }
}
