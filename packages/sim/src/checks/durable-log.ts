/**
 * What a power loss at this moment would leave on a node's disk: hard state, log and snapshots. It
 * is read from the simulated device, and doesn't rely on what the store reports.
 */

import type { DurableState } from "@holdfast/explorer";
import {
  assert,
  type Entry,
  type HardState,
  type Index,
  NO_NODE,
  type NodeId,
  type Raft,
  type SnapshotMeta,
} from "@holdfast/raft";
import {
  type PlacedHeader,
  readImage,
  readSegmentHeader,
  recordAt,
  snapshotIndexOf,
  type WalRecord,
} from "@holdfast/replica";
import type { DiskWatcher, SimDisk } from "@holdfast/virtual";
import {
  headerOf,
  type Inode,
  newestRun,
  readable,
  recordsIn,
  type SegmentFile,
  SegmentNames,
} from "@holdfast/virtual";
import { DurableFold } from "./durable-fold.ts";
import { hasWholePacks } from "./durable-packs.ts";

/** The result of `missingIn` if only a snapshot is missing. */
export const LACKS_SNAPSHOT = "durable: a restart lacks a snapshot";

/** The newest segment, and how far it has been read. */
interface Tail {
  readonly sequence: number;
  readonly inode: Inode;
  /** Checksum of the segment's header. Records of other segments don't match it. */
  readonly key: number;
  offset: number;
}

/**
 * Follows a disk from its creation to its crash. After the crash it says what must have survived,
 * and the restarted node gets a new `DurableLog`. Each record is read once.
 */
export class DurableLog implements DurableState, DiskWatcher {
  readonly #disk: SimDisk;
  readonly #nodeId: NodeId;
  #fold: DurableFold = new DurableFold();
  /** Undefined while the newest segment can't be read. */
  #tail: Tail | undefined;
  readonly #names = new SegmentNames();
  /** The segments that make up the log. */
  #run: readonly SegmentFile[] = [];
  /** Records that were read already have been overwritten. */
  #isStale = false;
  /** Durable, complete snapshots, by file. */
  #snapshots: Map<number, SnapshotMeta> = new Map();
  #snapshot: SnapshotMeta | undefined;
  /** Durable files with the name of a snapshot that aren't complete snapshots. */
  #unfinished: Set<number> = new Set();

  /** Reads `disk` and follows its changes. Ignores segments that another node wrote. */
  constructor(disk: SimDisk, nodeId: NodeId) {
    this.#disk = disk;
    this.#nodeId = nodeId;
    disk.watcher = this;
    this.directorySynced([...disk.state.durableNames().keys()]);
  }

  get hardState(): HardState {
    return this.#fold.hardState;
  }

  /** The newest durable snapshot that is complete. */
  get snapshot(): SnapshotMeta | undefined {
    return this.#snapshot;
  }

  get snapshotIndex(): Index {
    return this.#snapshot?.index ?? 0;
  }

  /** The log on disk starts after this index. */
  get startIndex(): Index {
    return this.#fold.start.index;
  }

  /** Whether a segment is left that the log no longer needs. */
  get hasObsoleteSegment(): boolean {
    return this.#fold.hasObsolete;
  }

  get lastIndex(): Index {
    return this.#fold.lastIndex;
  }

  entryAt(index: Index): Entry | undefined {
    return this.#fold.entryAt(index);
  }

  /**
   * Compares a node that has just restarted with what was durable before the crash. Returns the
   * first loss as constant text, or `undefined` if nothing is missing. Entries may be missing if a
   * truncation was in progress during the crash.
   */
  missingIn(raft: Raft): string | undefined {
    const { term, vote } = this.hardState;
    if (raft.term < term) return "durable: a restart goes back to an older term";
    if (raft.term === term && vote !== NO_NODE && raft.vote !== vote) {
      return "durable: a restart forgets a vote";
    }
    const { snapshot } = raft;
    const base = snapshot?.index ?? 0;
    if (base < this.snapshotIndex) return LACKS_SNAPSHOT;
    // The snapshot replaces a log that doesn't reach it or has another entry there.
    if (snapshot !== undefined && this.#fold.termAt(base) !== snapshot.term) return undefined;
    const last = Math.min(this.lastIndex, this.#pendingTruncation() - 1);
    for (let index = Math.max(this.#fold.firstIndex, base + 1); index <= last; index += 1) {
      const entry = this.entryAt(index);
      assert(entry !== undefined, "durable: an entry within the log is not known");
      if (!raft.log.matches(index, entry.term)) return "durable: a restart lacks an entry";
    }
    return undefined;
  }

  /** First entry removed by a truncation that is written but not durable yet. */
  #pendingTruncation(): Index {
    let cutFrom = Number.POSITIVE_INFINITY;
    for (const { sequence, name, inode } of newestRun(this.#disk.state.visibleNames())) {
      if (sequence < (this.#tail?.sequence ?? 0)) continue;
      const bytes = inode.read(0, inode.size);
      const placed = readable(() => readSegmentHeader(name, bytes, undefined));
      if (placed?.header.identity.nodeId !== this.#nodeId) continue;
      const from = this.#tail?.inode.id === inode.id ? this.#tail.offset : placed.end;
      for (const { record } of recordsIn(bytes, from, placed.crc)) {
        cutFrom = Math.min(cutFrom, firstRemovedBy(record));
      }
    }
    return cutFrom;
  }

  wrote(file: number, position: number, length: number): void {
    const tail = this.#tail;
    if (tail === undefined || file !== tail.inode.id) return;
    if (position < tail.offset && length > 0) this.#isStale = true;
  }

  synced(file: number, stored: Uint8Array): void {
    const tail = this.#tail;
    if (tail !== undefined && file === tail.inode.id && !this.#isStale) {
      if (stored.length < tail.offset) this.#rebuild();
      else tail.offset = this.#read(stored, tail.offset, tail.key);
    } else if ((tail === undefined || file === tail.inode.id) && this.#isOfLog(file)) {
      this.#rebuild();
    } else if (this.#unfinished.has(file)) {
      this.#lookForSnapshots();
    }
  }

  directorySynced(names: readonly string[]): void {
    if (this.#unfinished.size > 0 || names.some(isOfSnapshot)) this.#lookForSnapshots();
    if (this.#names.follow(this.#disk.state.durableNames(), names)) {
      const before = this.#run;
      this.#run = this.#names.newestRun();
      if (this.#continue(before)) return;
    } else if (this.#tail !== undefined) {
      return;
    }
    this.#rebuild();
  }

  /**
   * Reads only what is new. False if more has changed than that there are new segments, and that
   * the log lacks some that it no longer needed.
   */
  #continue(before: readonly SegmentFile[]): boolean {
    const [first] = this.#run;
    const start = first === undefined ? -1 : before.indexOf(first);
    if (first === undefined || start < 0 || this.#tail === undefined || this.#isStale) return false;
    const known = before.length - start;
    if (before.some((segment, at) => at >= start && segment !== this.#run[at - start]))
      return false;
    if (!this.#fold.removeBefore(first.sequence)) return false;
    for (const segment of this.#run.slice(known)) {
      const placed = headerOf(segment, this.#nodeId);
      if (placed?.header.previousEnd !== this.#tail.offset) return false;
      this.#enter(segment, placed);
    }
    return true;
  }

  /** Reads everything from the start, like a restart. */
  #rebuild(): void {
    this.#fold = new DurableFold();
    this.#isStale = false;
    const run = this.#run;
    const headers = run.map((segment) => headerOf(segment, this.#nodeId));
    const isWhole = run.every((segment, at) => {
      const placed = headers[at];
      const next = headers[at + 1];
      if (placed === undefined || (next === undefined && at < run.length - 1)) return false;
      const end = next?.header.previousEnd ?? Number.POSITIVE_INFINITY;
      const offset = this.#enter(segment, placed, end);
      return next === undefined || offset === end;
    });
    if (!isWhole || run.length === 0) this.#tail = undefined;
  }

  /** Reads a segment from its header up to `end`. Returns the offset where reading stopped. */
  #enter({ sequence, inode }: SegmentFile, placed: PlacedHeader, end?: number): number {
    this.#fold.beginSegment(sequence);
    const offset = this.#read(inode.stored(), placed.end, placed.crc, end);
    this.#tail = { sequence, inode, key: placed.crc, offset };
    return offset;
  }

  /** Applies all complete records that start before `end`. Returns the offset after the last. */
  #read(stored: Uint8Array, from: number, key: number, end: number = stored.length): number {
    let offset = from;
    while (offset < end) {
      const placed = recordAt(stored, offset, key);
      if (placed === undefined) break;
      this.#fold.apply(placed.record);
      offset = placed.end;
    }
    return offset;
  }

  #isOfLog(file: number): boolean {
    return this.#run.some(({ inode }) => inode.id === file);
  }

  #lookForSnapshots(): void {
    const found = new Map<number, SnapshotMeta>();
    this.#snapshot = undefined;
    this.#unfinished = new Set();
    for (const [name, inode] of this.#disk.state.durableNames()) {
      const index = snapshotIndexOf(name);
      if (index === undefined) continue;
      const known = this.#snapshots.get(inode.id);
      const meta = known?.index === index ? known : this.#wholeSnapshot(name, index, inode);
      if (meta === undefined) {
        this.#unfinished.add(inode.id);
        continue;
      }
      found.set(inode.id, meta);
      if (meta.index > this.snapshotIndex) this.#snapshot = meta;
    }
    this.#snapshots = found;
  }

  #wholeSnapshot(name: string, index: Index, inode: Inode): SnapshotMeta | undefined {
    const meta = readable(() => readImage(name, inode.stored(), undefined))?.meta;
    return meta?.index === index && hasWholePacks(this.#disk, name, inode) ? meta : undefined;
  }
}

function isOfSnapshot(name: string): boolean {
  return snapshotIndexOf(name) !== undefined;
}

/** Infinity if the record removes no entry. */
function firstRemovedBy({ reset, truncateFrom }: WalRecord): Index {
  if (reset !== undefined) return 0;
  return truncateFrom === 0 ? Number.POSITIVE_INFINITY : truncateFrom;
}
