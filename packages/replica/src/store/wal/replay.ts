/** Rebuilds the log from its records. */

import type { Entry, Index } from "@holdfast/raft";
import type { Clock } from "../../ports.ts";
import { WalDamagedError } from "../store-errors.ts";
import { LogExtent } from "./extent.ts";
import { isEmpty, type WalRecord } from "./record.ts";
import { SegmentList } from "./segments.ts";
import type { TrailingEntries } from "./trailing-entries.ts";

/** Entries that are read between two pauses. That takes about 10 ms. */
const PART_ENTRIES = 10_000;
/** The bytes that count as one more entry. */
const BYTES_PER_ENTRY = 100;

/**
 * The log as read so far. Records of the newest batch stay in `#pending` until a later batch proves
 * that they are durable.
 */
export class Replay {
  readonly #segments = new SegmentList();
  #extent: LogExtent | undefined;
  #entries: Entry[] = [];
  #pending: WalRecord[] = [];
  #current: { usedBytes: number } = { usedBytes: 0 };
  #name = "";
  readonly #clock: Pick<Clock, "soon"> | undefined;
  readonly #trailing: TrailingEntries | undefined;
  #inPart = 0;

  /** Without a clock, it never pauses. Without `trailing`, it keeps all entries. */
  constructor(clock?: Pick<Clock, "soon">, trailing?: TrailingEntries) {
    this.#clock = clock;
    this.#trailing = trailing;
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
    this.#current = this.#segments.push(name, sequence);
  }

  endSegment(usedBytes: number): void {
    this.#current.usedBytes = usedBytes;
    // An entry keeps its whole segment in memory.
    this.#entries = this.#trailing?.neededOf(this.#entries) ?? this.#entries;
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
      this.#entries = entriesAfter(this.#entries, record);
      if (this.#trailing?.needsNoneOf(this.#entries)) this.#entries.length = 0;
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
  } {
    return {
      carried: this.#pending.filter((record) => !isEmpty(record)),
      segments: this.#segments,
      extent: this.#known(),
      entries: this.#entries,
    };
  }

  /**
   * Ends the replay, also if it has stopped at damage. Returns the log up to there, and the name of
   * its last segment; undefined if not even the head of a segment was read.
   */
  takeReadable():
    | {
        readonly extent: LogExtent;
        readonly entries: readonly Entry[];
        readonly name: string;
      }
    | undefined {
    if (this.#extent === undefined) return undefined;
    // A start would replace a newest segment without a batch of its own, so it is off the list.
    if (this.#segments.count === 0) this.beginSegment(this.#name, 0);
    // The newest batch belongs to the log, too. A record that doesn't fit ends it.
    this.flush();
    return { extent: this.#extent, entries: this.#entries, name: this.#name };
  }

  #known(): LogExtent {
    if (this.#extent !== undefined) return this.#extent;
    throw new WalDamagedError(this.#name, 0, "segment without a head");
  }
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
