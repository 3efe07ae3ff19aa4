/**
 * The write-ahead log: hard state and entries in one sequence, durable when `append` resolves
 * (paper Fig. 2, thesis §3.8).
 */

import { type Index, InvariantError, sometimes, type Write } from "@holdfast/raft";
import { maybe } from "../../maybe.ts";
import { type Disk, DiskError, isFull } from "../../ports.ts";
import { setAsideDamaged } from "../damaged-file.ts";
import { WalClosedError, WalFailedError } from "../store-errors.ts";
import { LogExtent } from "./extent.ts";
import {
  isEmpty,
  type LogPoint,
  MARK,
  recordBytesMax,
  recordOf,
  type WalRecord,
} from "./record.ts";
import { segmentName } from "./segment-header.ts";
import type { NewSegment, SegmentWriter, Tail, WalOptions } from "./segment-writer.ts";
import type { Segment, SegmentList } from "./segments.ts";
import type { Spare } from "./spare.ts";
import { syncNames } from "./sync-names.ts";
import { firstChangedBy, withoutCompactionsBefore } from "./trimming.ts";

interface Waiting {
  readonly record: WalRecord;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

interface Batch {
  readonly waiting: readonly Waiting[];
  /** The records in `waiting` that are not empty. */
  readonly records: readonly WalRecord[];
  /** At least the total size of the records without their frames. */
  readonly bytes: number;
}

type SegmentContent = Pick<NewSegment, "records" | "isUnallocated">;

/** A snapshot that didn't fit on the disk. */
interface WaitingSnapshot {
  readonly isWaiting: () => boolean;
  /** Resolves when it has been tried again, or has begun to hold the log. Never rejects. */
  readonly goFirst: () => Promise<void>;
}

/**
 * Maximum size of a batch, in bytes. More data waits for the next batch, so that no sync takes
 * very long.
 */
const BATCH_BYTES_MAX = 1 << 20;

/** Does group commit: while one batch is written and synced, new writes form the next batch. */
export class Wal {
  readonly #disk: Disk;
  readonly #options: WalOptions;
  readonly #spare: Spare;
  readonly #writer: SegmentWriter;
  readonly #segments: SegmentList;
  /** The log as it will be when everything queued is durable. */
  readonly #accepted: LogExtent;
  /** The log as it is on disk. */
  readonly #durable: LogExtent;
  #tail: Tail;
  /** Whether the last batch on disk is proven durable, by a mark or by a new segment. */
  #isMarked = true;
  readonly #queue: Waiting[] = [];
  #running: Promise<void> | undefined;
  #housekeeping: Promise<void> = Promise.resolve();
  #failure: WalFailedError | undefined;
  #isFull = false;
  /** See `economize`. */
  #coveredTo: (() => Index) | undefined;
  #snapshot: WaitingSnapshot | undefined;
  /** The log on disk was cut up to here on a full disk, ahead of the compactions of the core. */
  #trimmedTo: Index = 0;
  /** See `holdUntil`. */
  #hold: Promise<void> | undefined;
  #isHeld = false;
  #mayWaitForSpace = true;
  #closing: Promise<void> | undefined;

  /** @internal Use `openWal`. */
  constructor(
    disk: Disk,
    options: WalOptions,
    parts: {
      readonly spare: Spare;
      readonly writer: SegmentWriter;
      readonly tail: Tail;
      readonly segments: SegmentList;
      readonly extent: LogExtent;
    },
  ) {
    this.#disk = disk;
    this.#options = options;
    this.#spare = parts.spare;
    this.#writer = parts.writer;
    this.#tail = parts.tail;
    this.#segments = parts.segments;
    this.#durable = parts.extent;
    this.#accepted = new LogExtent(parts.extent.head());
    this.#cleanUp();
  }

  /** Size of all headers and records in the log, in bytes, without free space. */
  get usedBytes(): number {
    return this.#segments.usedBytes;
  }

  get segmentCount(): number {
    return this.#segments.count;
  }

  /** Oldest first. Each is durable up to its `usedBytes`. */
  get segments(): readonly Segment[] {
    return this.#segments.all;
  }

  /** The log on disk begins after this position. */
  get start(): LogPoint {
    return this.#durable.start;
  }

  /** @internal The log begins after this index once all queued writes are durable. */
  get acceptedStart(): Index {
    return this.#accepted.start.index;
  }

  /** Index of the last entry on disk. */
  get lastIndex(): number {
    return this.#durable.last;
  }

  /** The disk is full. Writes wait until there is space again. */
  get isWaitingForSpace(): boolean {
    return this.#isFull || this.#isHeld;
  }

  /** @internal Like `isWaitingForSpace`, but false if writes only wait for `holdUntil`. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** The error that has stopped the log, if any. */
  get failure(): WalFailedError | undefined {
    return this.#failure;
  }

  /**
   * Resolves when this write and all earlier ones are on disk. A write is on disk completely or not
   * at all. After a failure, this and every later call reject with the same `WalFailedError`; after
   * `close` with `WalClosedError`. A write that doesn't fit the previous ones (a gap, or a lower
   * term) rejects with an `InvariantError` and changes nothing.
   */
  append(write: Write): Promise<void> {
    return this.#enqueue(recordOf(write));
  }

  /**
   * Resolves when a later segment has the hard state. The damaged one gets the ending `.damaged`
   * once it is obsolete. Rejects like `append`.
   */
  markDamaged(segment: Segment): Promise<void> {
    segment.isDamaged = true;
    return this.#enqueue(MARK);
  }

  /**
   * @internal While the disk is full, the log keeps no spares, and drops the segments that a
   * verified snapshot up to `coveredTo()` replaces (space-2). Space that a full log finds goes to
   * `snapshot` first (space-3). Undefined ends this.
   */
  economize(coveredTo: (() => Index) | undefined, snapshot?: WaitingSnapshot): void {
    this.#coveredTo = coveredTo;
    this.#snapshot = snapshot;
    this.#spare.isUnwanted = coveredTo !== undefined;
    if (coveredTo !== undefined) this.#inBackground(() => this.#spare.removeAll());
  }

  /**
   * @internal Call this when `coveredTo()` has grown, as no write may come to notice it. Resolves
   * when the segments are gone and earlier writes have found space.
   */
  trim(): Promise<void> {
    // If the log has failed, its writers report that.
    return this.#enqueue(MARK).catch(() => {});
  }

  /** @internal Writes wait until `ended` resolves, so that a snapshot gets the space (space-3). */
  holdUntil(ended: Promise<unknown>): void {
    const hold = Promise.allSettled([this.#hold, ended]).then(() => {
      if (this.#hold === hold) this.#hold = undefined;
    });
    this.#hold = hold;
  }

  /** From now on a full disk stops the log, so that nothing waits for it when the log is closed. */
  stopWaitingForSpace(): void {
    this.#mayWaitForSpace = false;
  }

  /** Writes everything queued, then closes the files. Can be called again. Never rejects. */
  close(): Promise<void> {
    this.#closing ??= this.#finish();
    return this.#closing;
  }

  #enqueue(record: WalRecord): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#closing !== undefined) return Promise.reject(new WalClosedError());
    const isTrimmed = this.#trimmedTo > 0 && firstChangedBy(record) <= this.#trimmedTo;
    if (isTrimmed || this.#accepted.objection(record) !== undefined) {
      return Promise.reject(new InvariantError("wal.append: write contradicts the log"));
    }
    this.#accepted.apply(record);
    return new Promise((resolve, reject) => {
      this.#queue.push({ record, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  async #run(): Promise<void> {
    while (this.#queue.length > 0) {
      // Writes that are appended in this turn, or right after the last batch resolved, join this
      // batch.
      await undefined;
      const batch = this.#takeBatch();
      if (this.#hold !== undefined && this.#failure === undefined) await this.#waitForSnapshot();
      try {
        // After a failure, nothing more may be written: it could become durable without the earlier
        // writes.
        if (this.#failure === undefined) await this.#commit(batch);
      } catch (error) {
        this.#fail(error);
      }
      for (const waiting of batch.waiting) {
        if (this.#failure === undefined) waiting.resolve();
        else waiting.reject(this.#failure);
      }
      this.#cleanUp();
    }
    this.#running = undefined;
  }

  #takeBatch(): Batch {
    const records: WalRecord[] = [];
    let count = 0;
    let bytes = 0;
    for (const { record } of this.#queue) {
      if (!isEmpty(record)) {
        const more = recordBytesMax(record);
        if (records.length > 0 && isBatchFull(bytes + more)) break;
        bytes += more;
        records.push(record);
      }
      count += 1;
    }
    return { waiting: this.#queue.splice(0, count), records, bytes };
  }

  /** Resolves when the records are on disk. */
  #commit(batch: Batch): Promise<void> | undefined {
    const records = withoutCompactionsBefore(this.#trimmedTo, batch.records);
    const mustRoll = this.#segments.newest.isDamaged || this.#trimPoint(records) !== undefined;
    if (records.length === 0 && !mustRoll) return undefined;
    if (records.length > 1) sometimes("wal: several writes share a sync");
    const tail = this.#tail;
    const isSegmentFull =
      tail.hasBatches &&
      (maybe?.("wal: begin a segment early") ||
        !tail.hasRoomFor(records, batch.bytes, this.#options.segmentBytes));
    return mustRoll || isSegmentFull ? this.#roll(records) : this.#extend(tail, records);
  }

  #madeDurable(records: readonly WalRecord[]): void {
    for (const record of records) {
      this.#durable.apply(record);
      this.#segments.apply(record);
    }
    this.#segments.newest.usedBytes = this.#tail.usedBytes;
  }

  /** Adds a batch to the newest segment. */
  async #extend(tail: Tail, records: readonly WalRecord[]): Promise<void> {
    const { end } = tail;
    try {
      tail.write(records);
      this.#isMarked = false;
      await tail.file.sync();
    } catch (error) {
      if (!isFull(error)) throw error;
      // Any part of the batch may be in the file, and after a failed sync nothing is known about it
      // (H7). So, as after a crash, the batch is written again to a new segment, and the header of
      // that one says that the old one ends before the batch.
      tail.end = end;
      return await this.#roll(records);
    }
    this.#madeDurable(records);
  }

  /**
   * Starts a new segment that contains these records. No write is in flight, so the old segment is
   * durable to its end. On a full disk, tries again until there is space (fault:disk-full).
   */
  async #roll(records: readonly WalRecord[]): Promise<void> {
    for (;;) {
      try {
        const point = this.#trimPoint(records);
        if (point !== undefined) await this.#trimTo(point);
        const content = { records: withoutCompactionsBefore(this.#trimmedTo, records) };
        if (this.#isFull) await this.#yieldToSnapshot(content);
        await this.#begin(content);
        break;
      } catch (error) {
        await this.#waitForSpace(error);
      }
    }
    this.#isFull = false;
  }

  /** The operator may have freed just what the snapshot needs, so no batch may go before it. */
  async #yieldToSnapshot(content: SegmentContent): Promise<void> {
    const snapshot = this.#snapshot;
    if (snapshot?.isWaiting() !== true) return;
    await this.#writer.probe(this.#nextSegment(content));
    await snapshot.goFirst();
    await this.#hold;
  }

  #nextSegment(content: SegmentContent): NewSegment {
    const { sequence, end } = this.#tail;
    return {
      sequence: sequence + 1,
      previousEnd: end.offset,
      previousSum: end.sum,
      head: this.#durable.head(),
      ...content,
    };
  }

  async #begin(content: SegmentContent): Promise<void> {
    const old = this.#tail;
    this.#tail = await this.#writer.begin(this.#nextSegment(content));
    this.#isMarked = true;
    this.#segments.push(segmentName(this.#tail.sequence), this.#tail.sequence);
    this.#madeDurable(content.records);
    await old.file.close().catch((error: unknown) => {
      // Some file systems report a failed write again. The new segment doesn't depend on it.
      if (!isFull(error)) throw error;
    });
  }

  /** Where the log can be cut to free segments. Writes that wait must not change what is cut. */
  #trimPoint(batch: readonly WalRecord[]): LogPoint | undefined {
    if (this.#coveredTo === undefined) return undefined;
    let limit = this.#coveredTo();
    for (const record of [...batch, ...this.#queue.map((waiting) => waiting.record)]) {
      limit = Math.min(limit, firstChangedBy(record) - 1);
    }
    const point = this.#segments.endBefore(limit);
    return point !== undefined && point.index > this.#durable.start.index ? point : undefined;
  }

  /**
   * A segment may go only after the record that obsoletes it. That record can't wait behind a batch
   * which needs the segment's space, so it goes first, in a tiny segment of its own.
   */
  async #trimTo(point: LogPoint): Promise<void> {
    const trimmedTo = this.#trimmedTo;
    this.#trimmedTo = point.index;
    try {
      await this.#begin({ records: [{ ...MARK, compact: point }], isUnallocated: true });
    } catch (error) {
      this.#trimmedTo = trimmedTo;
      throw error;
    }
    sometimes("wal: segments are dropped on a full disk");
    this.#cleanUp();
    await this.#housekeeping;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Throws the error if waiting can't help. */
  async #waitForSpace(error: unknown): Promise<void> {
    const { pauseWhenFull } = this.#options;
    if (!isFull(error) || pauseWhenFull === undefined || !this.#mayWaitForSpace) throw error;
    sometimes("wal: writes wait for space on the disk");
    this.#isFull = true;
    this.#cleanUp();
    await pauseWhenFull();
    await this.#hold;
  }

  async #waitForSnapshot(): Promise<void> {
    sometimes("wal: writes wait for a snapshot that needs the space");
    this.#isHeld = true;
    await this.#hold;
    this.#isHeld = false;
  }

  /**
   * Schedules cleanup in the background. It must not run before the records that allow it
   * are durable.
   */
  #cleanUp(): void {
    if (this.#failure !== undefined || maybe?.("wal: put off what nobody waits for")) return;
    const { segmentBytes, preallocate } = this.#options;
    for (;;) {
      const segment = this.#segments.takeObsolete(this.#durable.start.index);
      if (segment === undefined) break;
      this.#inBackground(() => this.#discard(segment));
    }
    const isHalfFull = this.#tail.usedBytes * 2 > segmentBytes;
    if (preallocate && isHalfFull && this.#spare.isWanted) {
      this.#inBackground(() => this.#spare.prepare({ isLogInUse: true }));
    }
  }

  /**
   * Removes or reuses an old segment. Segments are removed one at a time, each removal synced. In
   * any other order a crash could leave a gap between segments.
   */
  async #discard(segment: Segment): Promise<void> {
    if (segment.isDamaged) {
      await setAsideDamaged(this.#disk, segment.name);
      return syncNames(this.#disk);
    }
    const { preallocate } = this.#options;
    const canRecycle = preallocate && !maybe?.("wal: remove a segment instead of using it again");
    if (canRecycle && (await this.#spare.recycle(segment.name))) {
      sometimes("wal: an old segment is reused");
      return;
    }
    sometimes("wal: an old segment is removed");
    await this.#disk.remove(segment.name);
    await syncNames(this.#disk);
  }

  #inBackground(job: () => Promise<void>): void {
    this.#housekeeping = this.#housekeeping
      .then(() => (this.#failure === undefined ? job() : undefined))
      .catch((error: unknown) => {
        // On some file systems even a removal needs space. The next start removes what is left.
        if (!isFull(error)) this.#fail(error);
      });
  }

  /**
   * Stops the log. A failed sync is never retried, because the next one could succeed without
   * writing the data (H7).
   */
  #fail(error: unknown): void {
    if (this.#failure === undefined) sometimes("wal: a write fails and the log stops");
    this.#failure ??= new WalFailedError(
      error instanceof DiskError ? error.code : "unknown",
      error,
    );
  }

  async #finish(): Promise<void> {
    this.#spare.stop();
    this.stopWaitingForSpace();
    await this.#running;
    await this.#housekeeping;
    try {
      const isMarkDue = this.#failure === undefined && !this.#isMarked;
      if (isMarkDue && !maybe?.("wal: close without a mark")) {
        // Proves that the last batch was durable, so that later damage to it isn't mistaken for a
        // torn write.
        this.#tail.write([MARK]);
        this.#segments.newest.usedBytes = this.#tail.usedBytes;
        await this.#tail.file.sync();
      }
      await this.#tail.file.close();
    } catch (error) {
      // Everything acknowledged is already on disk.
      this.#fail(error);
    }
  }
}

function isBatchFull(bytes: number): boolean {
  return bytes > BATCH_BYTES_MAX || maybe?.("wal: sync before all that waits is written") === true;
}
