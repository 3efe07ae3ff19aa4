/** Rebuilds the log from its records. */

import type { Entry, Index } from "@holdfast/raft";
import { LogOutline } from "@holdfast/raft";
import type { Clock } from "../../ports.ts";
import { WalDamagedError } from "../store-errors.ts";
import { LogExtent } from "./extent.ts";
import type { KeptEntries } from "./kept-entries.ts";
import { isEmpty, type WalRecord } from "./record.ts";
import { type Segment, SegmentList } from "./segments.ts";

/** Entries that are read between two pauses. That takes about 10 ms. */
const PART_ENTRIES = 10_000;
/** The bytes that count as one more entry. */
const BYTES_PER_ENTRY = 100;

/** A log up to its end, or up to its first damage. */
export interface ReadablePart {
  readonly extent: LogExtent;
  readonly entries: readonly Entry[];
  readonly outline: LogOutline;
  readonly segments: readonly Segment[];
}

/**
 * The log as read so far. Records of the newest batch stay in `#pending` until a later batch proves
 * that they are durable.
 */
export class Replay {
  readonly #segments = new SegmentList();
  readonly #outline = new LogOutline();
  #extent: LogExtent | undefined;
  #entries: Entry[] = [];
  #pending: WalRecord[] = [];
  #current: { usedBytes: number } = { usedBytes: 0 };
  #name = "";
  #sequence = 0;
  readonly #clock: Pick<Clock, "soon"> | undefined;
  readonly #kept: KeptEntries | undefined;
  #inPart = 0;

  /** Without a clock, it never pauses. Without `kept`, it keeps all entries. */
  constructor(clock?: Pick<Clock, "soon">, kept?: KeptEntries) {
    this.#clock = clock;
    this.#kept = kept;
  }

  /** Counts what was handled. After a large part, returns a promise for the next turn. */
  pauseAfter(entries: number, bytes: number): Promise<void> | undefined {
    const clock = this.#clock;
    this.#inPart += entries + bytes / BYTES_PER_ENTRY;
    if (clock === undefined || this.#inPart < PART_ENTRIES) return undefined;
    this.#inPart = 0;
    return new Promise((resolve) => clock.soon(resolve));
  }

  beginSegment(name: string, sequence: number): void {
    this.#name = name;
    this.#sequence = sequence;
    this.#current = this.#segments.push(name, sequence);
  }

  endSegment(usedBytes: number): void {
    this.#current.usedBytes = usedBytes;
    // An entry keeps its whole segment in memory.
    this.#entries = this.#kept?.neededOf(this.#entries) ?? this.#entries;
  }

  /** Adds a record. Returns what is wrong with it, if anything. */
  take(record: WalRecord): string | undefined {
    if (record.head === undefined) {
      this.#pending.push(record);
      return undefined;
    }
    this.#extent ??= new LogExtent(record.head);
    return this.#extent.objection(record);
  }

  /**
   * Applies the pending records, as part of the current segment. Returns what is wrong,
   * if anything.
   */
  flush(): string | undefined {
    for (const record of this.#pending) {
      const extent = this.#known();
      const objection = extent.objection(record);
      if (objection !== undefined) return objection;
      extent.apply(record);
      this.#segments.apply(record);
      addToOutline(this.#outline, record);
      for (const entry of record.entries) this.#kept?.count(entry);
      this.#entries = entriesAfter(this.#entries, record);
      if (this.#kept?.needsNoneOf(this.#entries)) this.#entries.length = 0;
    }
    this.#pending = [];
    return undefined;
  }

  /** Ends the replay. The newest batch is returned separately, as `carried`. */
  takeNewest(): {
    readonly carried: readonly WalRecord[];
    readonly segments: SegmentList;
    readonly extent: LogExtent;
    readonly entries: readonly Entry[];
    readonly outline: LogOutline;
  } {
    return {
      carried: this.#pending.filter((record) => !isEmpty(record)),
      segments: this.#segments,
      extent: this.#known(),
      entries: this.#entries,
      outline: this.#outline,
    };
  }

  /**
   * Ends the replay, also if it has stopped at damage. Returns undefined if not even the head of a
   * segment was read.
   */
  takeReadable(): ReadablePart | undefined {
    const [extent, name] = [this.#extent, this.#name];
    if (extent === undefined) return undefined;
    // A start would replace a newest segment without a batch of its own, so it is off the list.
    if (this.#segments.all.at(-1)?.name !== name) this.beginSegment(name, this.#sequence);
    // The newest batch belongs to the log, too. A record that doesn't fit ends it.
    this.#current.usedBytes = Number.POSITIVE_INFINITY;
    this.flush();
    const { all: segments } = this.#segments;
    return { extent, entries: this.#entries, outline: this.#outline, segments };
  }

  #known(): LogExtent {
    if (this.#extent !== undefined) return this.#extent;
    throw new WalDamagedError(this.#name, 0, "segment without a head");
  }
}

export function addToOutline(outline: LogOutline, record: WalRecord): void {
  if (record.reset !== undefined) outline.truncateFrom(0);
  if (record.truncateFrom !== 0) outline.truncateFrom(record.truncateFrom);
  for (const entry of record.entries) outline.add(entry);
}

/** The entries of the log after applying `record`. */
export function entriesAfter(entries: Entry[], record: WalRecord): Entry[] {
  let kept = record.reset === undefined ? entries : [];
  if (record.truncateFrom !== 0) kept = upTo(kept, record.truncateFrom - 1);
  for (const entry of record.entries) kept.push(entry);
  const { compact } = record;
  if (compact !== undefined) kept = kept.filter((entry) => entry.index > compact.index);
  return kept;
}

function upTo(entries: Entry[], last: Index): Entry[] {
  const first = entries[0];
  return first === undefined ? entries : entries.slice(0, Math.max(0, last - first.index + 1));
}
