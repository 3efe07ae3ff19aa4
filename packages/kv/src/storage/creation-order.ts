/**
 * The keys of a range in the order of their creation, which is that of a lock's queue. Without this
 * index, each waiter would scan the whole queue to find its neighbor. It is a cache that catches up
 * from the history when it is read: writes don't pay for it, and no result depends on it.
 */

import { keyText } from "../key-text.ts";
import type { Interval } from "./key-order.ts";
import { NONE, type Versions } from "./versions.ts";

/** Which keys to visit: those that exist at `revision`, and were created from `min` to `max`. */
export interface Creations {
  readonly revision: number;
  readonly min: number;
  readonly max: number;
  readonly isNewestFirst: boolean;
}

type Visit = (version: number) => boolean;

/** What an index needs of `KeySpace`. */
interface IndexedKeys {
  readonly versions: Versions;
  readonly compactedTo: number;
  newest(keyNumber: number): number;
  scan(interval: Interval, revision: number, visit: Visit): void;
  visitChanges(changes: { from: number; to: number; skip: number }, visit: Visit): boolean;
}

interface Entry {
  readonly created: number;
  readonly keyNumber: number;
}

/** Once this many entries were added, all indexes are dropped. That bounds their memory. */
const ADDED_MAX = 500_000;
/** With more changes than this for each entry, building the index again is faster. */
const CHANGES_PER_ENTRY = 16;
/** A read that passes more deleted keys removes them. */
const DELETED_MAX = 32;
/** Deleted keys stay for this many revisions, because observers of elections read the past. */
const KEPT_REVISIONS = 16;

/** The indexes of the ranges that were read in this order. */
export class CreationOrders {
  readonly #keys: IndexedKeys;
  readonly #orders = new Map<string, CreationOrder>();
  #added = 0;

  constructor(keys: IndexedKeys) {
    this.#keys = keys;
  }

  /**
   * Calls `visit` with the versions until it returns false. Keys of one revision come in any order.
   * Returns false, without a call, if the revision is too old for an index.
   */
  visit(interval: Interval, wanted: Creations, visit: Visit): boolean {
    if (this.#added > ADDED_MAX) {
      this.#orders.clear();
      this.#added = 0;
    }
    const { from, end } = interval;
    const id = `${from.length} ${keyText(from)}${end === undefined ? "" : ` ${keyText(end)}`}`;
    let order = this.#orders.get(id);
    if (order !== undefined && wanted.revision < order.validFrom) return false;
    const before = order?.size ?? 0;
    if (order?.catchUp(interval, wanted) === true) {
      this.#added += order.size - before;
    } else {
      this.#orders.delete(id);
      if (wanted.revision <= this.#keys.compactedTo) return false;
      order = new CreationOrder(this.#keys, interval, wanted.revision);
      this.#orders.set(id, order);
      this.#added += order.size + id.length;
    }
    order.visit(wanted, visit);
    return true;
  }
}

class CreationOrder {
  /** Keys that were deleted up to this revision may be missing. */
  validFrom: number;
  readonly #keys: IndexedKeys;
  /** Oldest first. Their keys may have been deleted. */
  readonly #entries: Entry[] = [];
  /** Keys from this revision on may be missing: a transaction reads between its writes. */
  #openFrom: number;

  constructor(keys: IndexedKeys, interval: Interval, revision: number) {
    this.#keys = keys;
    this.validFrom = revision;
    this.#openFrom = revision;
    keys.scan(interval, revision, (version) => this.#add(version));
    this.#entries.sort((a, b) => a.created - b.created);
  }

  get size(): number {
    return this.#entries.length;
  }

  /** Adds the keys that the read needs. False if the history is gone, or too long. */
  catchUp({ from, end }: Interval, { revision, max }: Creations): boolean {
    if (Math.min(revision, max) < this.#openFrom) return true;
    const { versions, compactedTo } = this.#keys;
    if (this.#openFrom <= compactedTo) return false;
    let left = this.size * CHANGES_PER_ENTRY;
    this.#entries.length = this.#countBefore(this.#openFrom);
    const changes = { from: this.#openFrom, to: revision, skip: 0 };
    const isComplete = this.#keys.visitChanges(changes, (version) => {
      const isNew =
        versions.count(version) === 1 &&
        versions.compareKey(versions.keyNumber(version), from) >= 0 &&
        (end === undefined || versions.compareKey(versions.keyNumber(version), end) < 0);
      if (isNew) this.#add(version);
      return --left > 0;
    });
    if (isComplete) this.#openFrom = revision;
    return isComplete;
  }

  visit(wanted: Creations, visit: Visit): void {
    const { revision, min, max, isNewestFirst } = wanted;
    const low = this.#countBefore(min);
    const high = this.#countBefore(Math.min(revision, max) + 1);
    let passed = 0;
    let deleted = 0;
    while (passed < high - low) {
      const entry = this.#entries[isNewestFirst ? high - 1 - passed : low + passed] as Entry;
      const version = this.#versionOf(entry, revision);
      passed++;
      if (version === NONE) deleted++;
      else if (!visit(version)) break;
    }
    if (deleted <= DELETED_MAX) return;
    this.#prune(isNewestFirst ? high - passed : low, passed, revision - KEPT_REVISIONS);
  }

  /** Of `count` entries from `start` on, removes those whose keys were deleted by `revision`. */
  #prune(start: number, count: number, revision: number): void {
    const entries = this.#entries;
    this.validFrom = Math.max(this.validFrom, revision, this.#keys.compactedTo);
    let end = start;
    for (const entry of entries.slice(start, start + count)) {
      const isNewer = entry.created >= this.validFrom;
      if (isNewer || this.#versionOf(entry, this.validFrom) !== NONE) entries[end++] = entry;
    }
    entries.splice(end, start + count - end);
  }

  #add(version: number): true {
    const { versions } = this.#keys;
    const created = versions.createRevision(version);
    this.#entries.push({ created, keyNumber: versions.keyNumber(version) });
    return true;
  }

  /** A deletion has no creation, and a key that has taken over the number has a later one. */
  #versionOf({ created, keyNumber }: Entry, revision: number): number {
    const { versions } = this.#keys;
    const version = versions.asOf(this.#keys.newest(keyNumber), revision);
    return version !== NONE && versions.createRevision(version) === created ? version : NONE;
  }

  #countBefore(revision: number): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle] as Entry).created < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
