/** All keys with all their versions since the last compaction. */

import { assert } from "../assert.ts";
import type { ValueCache } from "../cache/value-cache.ts";
import { keyAfter } from "../key-range.ts";
import type { PackLayout } from "../packs/pack-layout.ts";
import type { KeyValue } from "../response.ts";
import { type Address, Addresses } from "./addresses.ts";
import { CreationOrders } from "./creation-order.ts";
import { HistorySize } from "./history-size.ts";
import { Int32List } from "./int32-list.ts";
import { type Interval, KeyOrder } from "./key-order.ts";
import { sortKeyNumbers } from "./key-sort.ts";
import { KeyTable } from "./key-table.ts";
import { NONE, type VersionFields, Versions } from "./versions.ts";

export interface KeySpaceOptions {
  /** Any 32-bit number that others can't know. It changes no result. */
  readonly hashSeed?: number | undefined;
  /** Only for tests. A power of 2. */
  readonly slabBytes?: number | undefined;
  /** @internal Chooses the keys with a lease that `lockBytes` counts. */
  readonly isLockKey?: (key: Uint8Array, valueBytes: number, lease: bigint) => boolean;
  /** @internal Chooses the lock keys that `optionalBytes` also counts. */
  readonly isOptionalKey?: (key: Uint8Array) => boolean;
}

/** A part of the history. */
export interface Changes {
  readonly from: number;
  readonly to: number;
  readonly skip: number;
}

/** The revisions between these two may have been given out by a cluster that is lost. */
export interface Gap {
  readonly after: number;
  readonly before: number;
}

const EMPTY = new Uint8Array(0);
/** What a version takes besides its key and value. */
const OVERHEAD_BYTES = 64;
const ORDERED_PER_PART = 4096;
/** Above every key number. With infinity in a field, V8 would compile all of a put again. */
const ALL_KEYS = 2 ** 30 - 1;
const LATEST = Number.POSITIVE_INFINITY;

/** The memory that a version takes, roughly. */
export function versionBytes(keyBytes: number, valueBytes: number): number {
  return keyBytes + valueBytes + OVERHEAD_BYTES;
}

export class KeySpace {
  /** Fields and bytes of a version. */
  readonly versions: Versions;
  /** The newest version of each key number; {@link NONE} for an unused one. */
  readonly #newest: Int32List = new Int32List();
  readonly #unusedKeys: Int32List = new Int32List();
  readonly #table: KeyTable;
  readonly #order: KeyOrder;
  readonly byCreation: CreationOrders = new CreationOrders(this);
  /** The versions in the order in which they were written, from `keptFrom` on. */
  readonly log: Int32List = new Int32List();
  readonly history: HistorySize = new HistorySize();
  /** What each revision has made obsolete, from `keptFrom` on: older versions, and deletions. */
  readonly obsolete: HistorySize = new HistorySize();
  /** Size of the keys that exist, in their newest versions: see {@link versionBytes}. */
  dataBytes = 0;
  keyCount = 0;
  /** The part of `dataBytes` for which `isLockKey` is true. */
  lockBytes = 0;
  /** The part of `lockBytes` for which `isOptionalKey` is true. */
  optionalBytes = 0;
  readonly #isLockKey: KeySpaceOptions["isLockKey"];
  readonly #isOptionalKey: KeySpaceOptions["isOptionalKey"];
  /** Older revisions can't be read. */
  compactedTo: number = NONE;
  /** Space is freed up to here. Below `compactedTo` while watches of this node need the rest. */
  keptFrom: number = NONE;
  /** The deletions up to this revision are not in the history: see `old-data/history.ts`. */
  deletionsAfter = 0;
  /** One for each restore from a backup, oldest first. */
  gaps: readonly Gap[] = [];
  /** The part of `dataBytes` that is values which may leave memory. */
  movableBytes = 0;
  /** The part of `movableBytes` that is in memory. */
  cachedBytes = 0;
  /** Undefined if all values stay in memory. */
  readonly cache: ValueCache | undefined;
  /** Undefined unless the store is saved in packs. */
  layout: PackLayout | undefined;
  /** False while keys are restored in any order, until {@link order} has sorted them. */
  isOrdered = true;
  /** Snapshots that are being read. They need all that is there. */
  #holds = 0;
  #isClosed = false;
  /** `movableBytes` has the keys with lower numbers. A store without packs counts none. */
  #countedKeys = 0;
  /** Entries at the start of the log whose older versions are already removed. */
  #cleaned = 0;

  constructor(options: KeySpaceOptions = {}, cache?: ValueCache) {
    const { hashSeed = 0, slabBytes } = options;
    this.#isLockKey = options.isLockKey;
    this.#isOptionalKey = options.isOptionalKey;
    this.cache = cache;
    this.versions = new Versions(this.#newest, new Addresses(cache), slabBytes);
    this.#table = new KeyTable(this.versions, hashSeed);
    this.#order = new KeyOrder(this.versions);
  }

  /**
   * The newest version of a key number that {@link put} has returned. It may be a deletion, or
   * {@link NONE}, or that of another key by now.
   */
  newest(keyNumber: number): number {
    return this.#newest.get(keyNumber);
  }

  /** The version of the key as of `revision`, or {@link NONE} if it didn't exist then. */
  find(key: Uint8Array, revision: number = LATEST): number {
    const version = this.findChange(key, revision);
    return version !== NONE && this.versions.count(version) > 0 ? version : NONE;
  }

  /** The last version of the key up to `revision`, which may be a deletion, or {@link NONE}. */
  findChange(key: Uint8Array, revision: number): number {
    const keyNumber = this.#table.find(key, this.#table.hashOf(key));
    return keyNumber === NONE ? NONE : this.versions.asOf(this.#newest.get(keyNumber), revision);
  }

  /** What a version of `key` adds to `lockBytes` while it is the newest one. */
  lockBytesOf(version: number, key: Uint8Array): number {
    const lease = this.versions.lease(version);
    if (lease === 0n) return 0;
    const valueBytes = this.versions.valueLength(version);
    return this.#isLockKey?.(key, valueBytes, lease) ? versionBytes(key.length, valueBytes) : 0;
  }

  /** The length of the value if it may leave memory, otherwise 0. */
  movableBytesOf(version: number): number {
    const { versions, cache } = this;
    const length = versions.valueLength(version);
    if (cache === undefined || length <= cache.inlineBytesMax) return 0;
    const lease = versions.lease(version);
    return lease !== 0n && cache.stays(versions.key(version), lease) ? 0 : length;
  }

  /** From its end on, `movableBytes` and `cachedBytes` are valid. Pauses with each `yield`. */
  *beginCounting(): Generator<undefined, void> {
    if (this.cache === undefined) return;
    while (this.#countedKeys < this.#newest.length) {
      const version = this.#newest.get(this.#countedKeys++);
      if (version !== NONE) this.#countMovable(version, 1);
      if (this.#countedKeys % ORDERED_PER_PART === 0) yield;
    }
    this.#countedKeys = ALL_KEYS;
  }

  isNewest(version: number): boolean {
    return this.#newest.get(this.versions.keyNumber(version)) === version;
  }

  /** A value that is in memory leaves it. */
  moveToDisk(version: number, address: Address): void {
    if (this.isNewest(version)) this.cachedBytes -= this.movableBytesOf(version);
    this.versions.moveToDisk(version, address);
  }

  /** A value that is on disk comes back. */
  moveToMemory(version: number, value: Uint8Array): void {
    if (this.isNewest(version)) this.cachedBytes += this.movableBytesOf(version);
    this.versions.moveToMemory(version, value);
  }

  /** Puts a key, and returns its number. Creation and version follow from what is there. */
  put(key: Uint8Array, value: Uint8Array, revision: number, lease: bigint): number {
    const { versions } = this;
    const hash = this.#table.hashOf(key);
    const known = this.#table.find(key, hash);
    const before = known === NONE ? NONE : this.#newest.get(known);
    const count = before === NONE ? 0 : versions.count(before);
    const createRevision = count === 0 ? revision : versions.createRevision(before);
    const fields = { modRevision: revision, createRevision, version: count + 1, lease };
    this.history.add(revision, versionBytes(key.length, value.length));
    if (known === NONE) return this.#addKey(key, hash, fields, value);
    this.#addVersion(known, before, fields, key, value);
    if (count === 0) this.#order.changed(key, true, revision);
    return known;
  }

  /** Deletes a key that exists. `version` is its newest one. */
  delete(version: number, revision: number): void {
    const { versions } = this;
    const keyNumber = versions.keyNumber(version);
    assert(this.#newest.get(keyNumber) === version, "delete: not the newest version");
    const fields = { modRevision: revision, createRevision: 0, version: 0, lease: 0n };
    const key = versions.key(version);
    this.history.add(revision, versionBytes(key.length, 0));
    this.#addVersion(keyNumber, version, fields, key, EMPTY);
    this.#order.changed(key, false, revision);
  }

  /**
   * Adds a version that was written in another store, and returns the number of its key. Those that
   * `isChange` is true for belong to the history, and come in the order in which they were written.
   * With `address`, the value stays on disk, and only its length counts.
   */
  restore(kv: KeyValue, isChange: boolean, address?: Address): number {
    const { key, modRevision, value } = kv;
    const hash = this.#table.sipHash(key);
    const known = this.#table.find(key, hash);
    const before = known === NONE ? NONE : this.#newest.get(known);
    const existed = before === NONE || this.versions.count(before) > 0;
    const exists = kv.version > 0;
    const keyNumber = known === NONE ? this.#addKey(key, hash, kv, value, address) : known;
    if (known !== NONE) this.#addVersion(known, before, kv, key, value, address);
    if (existed !== exists && this.isOrdered) this.#order.changed(key, exists, modRevision);
    if (isChange) this.history.add(modRevision, versionBytes(key.length, value.length));
    else this.log.dropLast();
    return keyNumber;
  }

  /** This many versions will be restored next, with their keys in any order. */
  expectUnordered(versions: number): void {
    this.isOrdered = false;
    this.#table.reserve(versions);
  }

  /** Orders the keys that were restored up to `revision`. Pauses with each `yield`. */
  *order(revision: number): Generator<undefined, void> {
    const { versions } = this;
    const newest = this.#newest;
    const sorted = yield* sortKeyNumbers(newest.length, (key) => versions.place(newest.get(key)));
    for (let at = 0; at < sorted.length; at += ORDERED_PER_PART) {
      this.#order.appendAll(sorted.subarray(at, at + ORDERED_PER_PART), revision);
      yield;
    }
    // In a loop of its own, because reading the rows in the order of the keys misses the cache.
    for (let keyNumber = 0, deleted = newest.length - this.keyCount; deleted > 0; keyNumber++) {
      if (keyNumber % ORDERED_PER_PART === 0) yield;
      const version = newest.get(keyNumber);
      if (versions.count(version) > 0) continue;
      this.#order.changed(versions.key(version), false, revision);
      deleted--;
    }
    this.isOrdered = true;
  }

  /**
   * Calls `visit` with the version as of `revision` of each key that existed then, in the order of
   * the keys. Ends early if `visit` returns false. It must not change the key space.
   */
  scan(interval: Interval, revision: number, visit: (version: number) => boolean): void {
    const { versions } = this;
    this.#order.visitLeaves(interval, ({ keys, existing, changedAt }, first, after) => {
      // A busy lock leaves thousands of deleted keys until the next compaction.
      if (existing === 0 && changedAt <= revision) return true;
      for (let at = first; at < after; at++) {
        const version = versions.asOf(this.#newest.get(keys[at] as number), revision);
        const exists = version !== NONE && versions.count(version) > 0;
        if (exists && !visit(version)) return false;
      }
      return true;
    });
  }

  count(interval: Interval, revision: number): number {
    return this.#order.count(interval, revision);
  }

  /**
   * Like `scan`, but also ends after it has looked at `keysMax` keys. Returns the next key, from
   * which to go on; undefined after the last one.
   */
  scanPart(
    interval: Interval,
    revision: number,
    keysMax: number,
    visit: (version: number) => boolean,
  ): Uint8Array | undefined {
    const { versions } = this;
    let left = keysMax;
    let next: Uint8Array | undefined;
    this.#order.visitLeaves(interval, ({ keys }, first, after) => {
      for (let at = first; at < after; at++) {
        const newest = this.#newest.get(keys[at] as number);
        if (left-- === 0) {
          next = versions.key(newest).slice();
          return false;
        }
        const version = versions.asOf(newest, revision);
        if (version === NONE || versions.count(version) === 0 || visit(version)) continue;
        next = keyAfter(versions.key(version));
        return false;
      }
      return true;
    });
    return next;
  }

  /**
   * Calls `visit` with each version that was written in the revisions `from` to `to`, in order,
   * except the first `skip`. Returns false if `visit` has ended it by returning false.
   */
  visitChanges({ from, to, skip }: Changes, visit: (version: number) => boolean): boolean {
    const { versions } = this;
    let low = 0;
    let high = this.log.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (versions.modRevision(this.log.get(middle)) < from) low = middle + 1;
      else high = middle;
    }
    for (let at = low + skip; at < this.log.length; at++) {
      const version = this.log.get(at);
      const revision = versions.modRevision(version);
      if (revision > to) break;
      if (revision <= this.deletionsAfter && versions.count(version) === 0) continue;
      if (!visit(version)) return false;
    }
    return true;
  }

  /** Revisions before `revision` can no longer be read. They stay until {@link release}. */
  compact(revision: number): void {
    assert(revision > this.compactedTo, "compact: goes back");
    this.compactedTo = revision;
    this.history.compact(revision);
  }

  /** Lets {@link clean} free the space of the compacted revisions before `revision`. */
  release(revision: number): void {
    assert(revision <= this.compactedTo, "release: not compacted");
    if (revision <= this.keptFrom) return;
    this.keptFrom = revision;
    this.obsolete.compact(revision);
    this.#cleaned = 0;
  }

  /** The gap that has this revision, which can't be read or watched then. */
  gapAt(revision: number): Gap | undefined {
    return this.gaps.find(({ after, before }) => after < revision && revision < before);
  }

  /**
   * A revision from before the last `commands` commands up to `revision`. Each has at most one
   * revision that puts keys, but leases that expire add any number with deletions.
   */
  revisionBefore(revision: number, commands: number): number {
    if (commands === 0) return revision;
    const first = this.gaps.at(-1)?.before ?? 1;
    const oldest = Math.max(first, this.compactedTo - 1);
    const isDeletion = (version: number): boolean => this.versions.count(version) === 0;
    let puts = 0;
    for (let at = revision; at > oldest; at--) {
      if (!this.visitChanges({ from: at, to: at, skip: 0 }, isDeletion)) puts++;
      if (puts > commands) return at;
    }
    // They may reach into what is compacted, where an open watch can still be.
    return first;
  }

  /** Keeps `clean` from removing anything until the returned function is called. */
  hold(): () => void {
    this.#holds++;
    return () => {
      this.#holds--;
      if (this.#isClosed) this.close();
    };
  }

  /** A snapshot has replaced these keys. Their packs stay until nothing holds them (cache-2). */
  close(): void {
    this.#isClosed = true;
    if (this.#holds === 0) this.versions.addresses.close();
  }

  /**
   * Frees the space of versions that can no longer be read, in at most `stepsMax` steps of about a
   * microsecond. Returns whether there is nothing left to do. Clients see no difference.
   */
  clean(stepsMax: number): boolean {
    if (this.#holds > 0) return true;
    for (let steps = 0; steps < stepsMax; steps++) {
      if (this.#cleanNext()) continue;
      // A slab takes as long as thousands of versions.
      return !this.versions.freeSlab();
    }
    return false;
  }

  /** Returns false if there is no version left to clean. */
  #cleanNext(): boolean {
    const { versions, keptFrom } = this;
    if (this.#cleaned === this.log.length) return false;
    const version = this.log.get(this.#cleaned);
    const revision = versions.modRevision(version);
    if (revision > keptFrom) return false;
    const older = versions.older(version);
    // A key that was put and deleted in `keptFrom` has two versions that stay in the log.
    if (older !== NONE && versions.modRevision(older) < keptFrom) {
      versions.forgetOlder(version);
      this.layout?.drop(older);
      versions.remove(older);
    }
    // A watch may still start at `keptFrom`, so this last revision stays in the log.
    if (revision === keptFrom) {
      this.#cleaned++;
      return true;
    }
    this.log.dropFirst(1);
    if (versions.count(version) > 0) return true;
    this.layout?.drop(version);
    this.#removeKey(version);
    return true;
  }

  /** Forgets a deleted key, unless it was created again. */
  #removeKey(version: number): void {
    const { versions } = this;
    const keyNumber = versions.keyNumber(version);
    if (this.#newest.get(keyNumber) !== version) return;
    const key = versions.key(version);
    this.#order.remove(key, keyNumber);
    this.#table.remove(keyNumber, this.#table.hashOf(key));
    versions.remove(version);
    this.#newest.set(keyNumber, NONE);
    this.#unusedKeys.push(keyNumber);
  }

  #addKey(
    key: Uint8Array,
    hash: number,
    fields: VersionFields,
    value: Uint8Array,
    address?: Address,
  ): number {
    const keyNumber = this.#takeKeyNumber();
    this.#addVersion(keyNumber, NONE, fields, key, value, address);
    this.#table.add(keyNumber, hash);
    if (this.isOrdered) this.#order.add(key, keyNumber, fields.modRevision);
    return keyNumber;
  }

  #addVersion(
    keyNumber: number,
    older: number,
    fields: VersionFields,
    key: Uint8Array,
    value: Uint8Array,
    address?: Address,
  ): void {
    const { versions } = this;
    const isReplacing = older !== NONE && versions.count(older) > 0;
    const replaced = isReplacing ? versionBytes(key.length, versions.valueLength(older)) : 0;
    const bytes = versionBytes(key.length, value.length);
    const isDeletion = fields.version === 0;
    this.dataBytes += (isDeletion ? 0 : bytes) - replaced;
    this.keyCount += Number(!isDeletion) - Number(isReplacing);
    this.obsolete.add(fields.modRevision, (isDeletion ? bytes : 0) + replaced);
    if (isReplacing && this.lockBytes > 0) this.#countLock(key, -this.lockBytesOf(older, key));
    const version = versions.add(keyNumber, older, fields, key, value, address);
    if (keyNumber < this.#countedKeys) this.#recount(isReplacing ? older : NONE, version);
    if (fields.lease !== 0n) this.#countLock(key, this.lockBytesOf(version, key));
    this.#newest.set(keyNumber, version);
    this.log.push(version);
    this.layout?.add(version, key.length + value.length, fields.modRevision);
  }

  #countLock(key: Uint8Array, bytes: number): void {
    this.lockBytes += bytes;
    if (bytes !== 0 && this.#isOptionalKey?.(key)) this.optionalBytes += bytes;
  }

  #recount(replaced: number, version: number): void {
    if (replaced !== NONE) this.#countMovable(replaced, -1);
    this.#countMovable(version, 1);
  }

  #countMovable(version: number, sign: 1 | -1): void {
    const bytes = sign * this.movableBytesOf(version);
    this.movableBytes += bytes;
    if (bytes !== 0 && !this.versions.isOnDisk(version)) this.cachedBytes += bytes;
  }

  #takeKeyNumber(): number {
    const { length } = this.#unusedKeys;
    if (length === 0) {
      this.#newest.push(NONE);
      return this.#newest.length - 1;
    }
    const unused = this.#unusedKeys.get(length - 1);
    this.#unusedKeys.dropLast();
    return unused;
  }
}
