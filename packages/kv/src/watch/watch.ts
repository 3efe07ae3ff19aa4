/**
 * A watch reports each change of some keys once and in order. It has no queue: it knows which
 * revision is next, and reads the changes from the history. So slow readers share one backlog.
 */

import { LateValues } from "../cache/late-values.ts";
import { isSingleKey } from "../key-range.ts";
import type { WatchRequest } from "../request.ts";
import type { Refusal } from "../response.ts";
import { HistoryCursor } from "../storage/history-cursor.ts";
import type { Interval } from "../storage/key-order.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE, type Versions } from "../storage/versions.ts";
import { intervalOf, keyValueOf } from "../store/read-range.ts";
import { contentBytes, type RecentEvents, type WatchEvent } from "./recent-events.ts";
import type { SharedValues } from "./shared-values.ts";

/** Changes that are looked at in one call of `read`. It takes a few ms if all are reported. */
const CHANGES_MAX = 4096;
/** A batch ends with the event that exceeds this. Thousands of slow clients may hold one each. */
const BATCH_BYTES = 1 << 16;
/** What an event takes besides its keys and values. */
const OVERHEAD_BYTES = 200;
const NOTHING = Number.POSITIVE_INFINITY;
const NO_BYTES = new Uint8Array(0);
/** What an event has of the version before. */
const PREVIOUS = ["none", "key", "pair"] as const;

export interface WatchBatch {
  readonly events: readonly WatchEvent[];
  /** All events up to this revision have been reported. */
  readonly revision: number;
  /** There may be more events now: read again. */
  readonly hasMore: boolean;
  /** The last event's revision has more changes, which come with the next batches. */
  readonly isPartial: boolean;
  /**
   * @internal Set in an empty batch if the next events wait for the disk: read again afterwards.
   * It rejects with `UnreadableValue`, which the caller may ignore. The next read then tries again.
   */
  readonly arrival?: Promise<void>;
}

/** Events that have been read from the history, and lack some of their values. */
interface LateBatch {
  readonly batch: WatchBatch;
  readonly late: LateValues;
  readonly values: SharedValues | undefined;
  /** All events up to this revision were reported before. */
  readonly after: number;
  /** Undefined before the first attempt, and after one that has failed. */
  arrival?: Promise<void> | undefined;
  hasArrived: boolean;
  /** The watch is closed, which stops the read. */
  aborted: boolean;
}

/** What watches see of the store. A snapshot can replace both. */
export interface WatchedStore {
  readonly keys: KeySpace;
  /** The last complete revision. */
  readonly revision: number;
}

/** What a watch reports to the set that it is in. */
export interface WatchOwner {
  readonly recent: RecentEvents;
  values(): SharedValues | undefined;
  /** It may need less of the history now. */
  moved(watch: Watch): void;
  closed(watch: Watch, request: WatchRequest): void;
}

export class Watch {
  /** @internal A change doesn't call `onChange`, because another watch notices it for this one. */
  isMuted = false;
  readonly #store: WatchedStore;
  readonly #request: WatchRequest;
  readonly #interval: Interval | undefined;
  readonly #onChange: () => void;
  readonly #owner: WatchOwner;
  /** The compacted revision at its start. What is kept from before is only for older watches. */
  readonly #floor: number;
  readonly #cursor: HistoryCursor;
  /** There is nothing to report before this revision. */
  #changedAt: number;
  #lateBatch: LateBatch | undefined;
  /** The revision of the last event that it has read; 0 before the first one. */
  #reportedAt = 0;
  #isUndone = false;

  /** Created by `Store.watch`. */
  constructor(store: WatchedStore, request: WatchRequest, onChange: () => void, owner: WatchOwner) {
    const { startRevision = 0 } = request;
    this.#store = store;
    this.#request = request;
    this.#interval = isSingleKey(request) ? undefined : intervalOf(request);
    this.#onChange = onChange;
    this.#owner = owner;
    this.#floor = store.keys.compactedTo;
    this.#cursor = new HistoryCursor(startRevision > 0 ? startRevision : store.revision + 1);
    this.#changedAt = this.#cursor.revision <= store.revision ? this.#cursor.revision : NOTHING;
  }

  /**
   * @internal The oldest revision that it needs: the one before its next change, which has the
   * previous values. Infinity if there is no change to report, or it is refused anyway.
   */
  get neededFrom(): number {
    const next = this.#changedAt;
    return next < this.#floor ? NOTHING : Math.max(next - 1, this.#floor);
  }

  /**
   * @internal The revision of the next change to report; Infinity if there is none, and 0 if the
   * watch has only its end to report.
   */
  get nextChange(): number {
    return this.#isUndone ? 0 : this.#changedAt;
  }

  /** @internal Its reader has seen a history of its keys that the store no longer has. */
  get isUndone(): boolean {
    return this.#isUndone;
  }

  /** @internal Another watch has read all changes of this one so far, and they were reported. */
  skipAll(events: readonly WatchEvent[] = []): void {
    this.#noteReported(events);
    this.#cursor.skipTo(this.#store.revision + 1);
    this.#changedAt = NOTHING;
    this.#owner.moved(this);
  }

  /**
   * Returns the next events. They are refused if the watch starts before the compacted revision, or
   * a compaction has overtaken it (see `lagBytesMax`), or changes that it has reported were undone.
   * Then the watch is of no more use.
   */
  read(): WatchBatch | Refusal {
    return this.#read(undefined);
  }

  /** @internal Like `read`, but other watches get the same events, so none may be changed. */
  readShared(): WatchBatch | Refusal {
    return this.#read(this.#owner.recent);
  }

  /**
   * @internal Yields in batches the unread events of the revision in which the watch is, without
   * reading a file. Values on disk have only their length. It ends early if the watch is overtaken.
   */
  *preview(revision: number): Generator<readonly WatchEvent[], void> {
    const cursor = this.#cursor.clone();
    yield this.#lateBatch?.batch.events.filter(({ kv }) => kv.modRevision === revision) ?? [];
    while (cursor.revision <= revision && !this.#isOvertaken()) {
      const late = new LateValues(this.#store.keys);
      const events: WatchEvent[] = [];
      this.#readBatch(cursor, revision, events, undefined, late);
      late.release();
      yield events;
    }
  }

  #read(recent: RecentEvents | undefined): WatchBatch | Refusal {
    const { keys, revision } = this.#store;
    // Its reader may have seen changes that are lost.
    const isLost = this.#isUndone || keys.gapAt(this.#request.startRevision ?? 0) !== undefined;
    if (isLost) return { kind: "refused", error: "compacted" };
    if (this.#lateBatch !== undefined) return this.#readLate(this.#lateBatch);
    // First, so that a watch whose keys rarely change needs no old history.
    this.#cursor.skipTo(Math.min(this.#changedAt, revision + 1));
    if (this.#isOvertaken()) return { kind: "refused", error: "compacted" };
    const events: WatchEvent[] = [];
    const after = Math.min(this.#cursor.revision - 1, revision);
    const late = keys.versions.addresses.bytes > 0 ? new LateValues(keys) : undefined;
    const isAtEnd = this.#readBatch(this.#cursor, revision, events, recent, late);
    const next = this.#cursor.revision;
    this.#noteReported(events);
    this.#changedAt = isAtEnd ? NOTHING : next;
    this.#owner.moved(this);
    const isPartial = !isAtEnd && events.at(-1)?.kv.modRevision === next;
    const batch = { events, revision: Math.min(next - 1, revision), hasMore: !isAtEnd, isPartial };
    const values = recent && this.#owner.values();
    if (late === undefined || late.bytes === 0) {
      values?.share(events);
      return batch;
    }
    this.#lateBatch = { batch, late, values, after, hasArrived: false, aborted: false };
    return this.#readLate(this.#lateBatch);
  }

  #noteReported(events: readonly WatchEvent[]): void {
    this.#reportedAt = events.at(-1)?.kv.modRevision ?? this.#reportedAt;
  }

  /** Adds the next batch to `events`. Returns whether it has all changes up to revision `to`. */
  #readBatch(
    cursor: HistoryCursor,
    to: number,
    events: WatchEvent[],
    recent: RecentEvents | undefined,
    late: LateValues | undefined,
  ): boolean {
    let bytes = 0;
    return cursor.read(this.#store.keys, to, CHANGES_MAX, (version) => {
      if (!this.#sees(version)) return true;
      const event = this.#eventOf(version, recent, late);
      events.push(event);
      bytes += OVERHEAD_BYTES + contentBytes(event);
      return bytes < BATCH_BYTES;
    });
  }

  #readLate(pending: LateBatch): WatchBatch {
    if (pending.hasArrived) {
      this.#lateBatch = undefined;
      // The store may have moved on meanwhile.
      return { ...pending.batch, hasMore: true };
    }
    if (pending.arrival === undefined) {
      pending.arrival = pending.late.load("call", pending).then(() => {
        pending.late.release();
        pending.values?.share(pending.batch.events);
        // The reader may never come back, and this list would keep the copies that were replaced.
        pending.late.wanted.length = 0;
        pending.hasArrived = true;
      });
      pending.arrival.catch(() => {
        pending.arrival = undefined;
      });
    }
    const { after: revision, arrival } = pending;
    return { events: [], revision, hasMore: true, isPartial: false, arrival };
  }

  /** The store has a new revision that changes one of the keys. */
  changed(revision: number): void {
    if (this.#changedAt !== NOTHING || revision < this.#cursor.revision) return;
    this.#changedAt = revision;
    if (!this.isMuted) this.#onChange();
  }

  /**
   * A snapshot has replaced the store, and can have changes from revision `from` on. `hasOtherPast`
   * says that it contradicts what the old store had at the keys of this watch.
   */
  replaced(from: number, hasOtherPast = false): void {
    this.#isUndone ||= hasOtherPast || this.#store.keys.gapAt(this.#reportedAt) !== undefined;
    const isNews = this.#changedAt === NOTHING;
    if (isNews) this.#changedAt = Math.max(this.#cursor.revision, from);
    if (isNews || this.isMuted) this.#onChange();
  }

  close(): void {
    const pending = this.#lateBatch;
    if (pending !== undefined) pending.aborted = true;
    const release = (): void => pending?.late.release();
    if (pending?.arrival === undefined) release();
    else pending.arrival.catch(release);
    this.#owner.closed(this, this.#request);
  }

  #isOvertaken(): boolean {
    const { compactedTo, keptFrom } = this.#store.keys;
    const next = this.#cursor.revision;
    return next < compactedTo && (next < this.#floor || this.neededFrom < keptFrom);
  }

  #sees(version: number): boolean {
    const { versions } = this.#store.keys;
    const { noPut, noDelete, key } = this.#request;
    if ((versions.count(version) === 0 ? noDelete : noPut) === true) return false;
    const keyNumber = versions.keyNumber(version);
    if (this.#interval === undefined) return versions.isKey(keyNumber, key);
    const { from, end } = this.#interval;
    const isAfter = end !== undefined && versions.compareKey(keyNumber, end) >= 0;
    return !isAfter && versions.compareKey(keyNumber, from) >= 0;
  }

  #eventOf(
    version: number,
    recent: RecentEvents | undefined,
    late: LateValues | undefined,
  ): WatchEvent {
    const { versions, keptFrom } = this.#store.keys;
    const { prevKv, lacksOldValues } = this.#request;
    const modRevision = versions.modRevision(version);
    const hasPrevious = prevKv === true && modRevision > Math.max(keptFrom, this.#floor);
    const wanted = lacksOldValues === true ? "key" : "pair";
    const previous = hasPrevious ? wanted : "none";
    const id = 3 * version + PREVIOUS.indexOf(previous);
    const known = recent?.get(id, modRevision);
    if (known !== undefined) return known;
    const lateBytes = late?.bytes;
    const event = copyEvent(versions, version, previous, late);
    // Other watches must not get an event that lacks a value.
    return recent === undefined || late?.bytes !== lateBytes ? event : recent.add(id, event);
  }
}

function copyEvent(
  versions: Versions,
  version: number,
  previous: (typeof PREVIOUS)[number],
  late: LateValues | undefined,
): WatchEvent {
  const modRevision = versions.modRevision(version);
  const before = previous === "none" ? NONE : versions.asOf(version, modRevision - 1);
  const hasBefore = before !== NONE && versions.count(before) > 0;
  const prevKv = hasBefore ? keyValueOf(versions, before, previous === "key", late) : undefined;
  if (versions.count(version) > 0)
    return { type: "put", kv: keyValueOf(versions, version, false, late), prevKv };
  const key = versions.key(version).slice();
  const kv = { key, createRevision: 0, modRevision, version: 0, value: NO_BYTES, lease: 0n };
  return { type: "delete", kv, prevKv };
}
