/**
 * The items of a map in this process, in the order in which the store has created their keys.
 *
 * A program must only see states that the store has had, and a large change takes many turns of the
 * event loop. So changes are first taken into the slots, which programs don't see. `prepare` then
 * returns a short last step that shows them all at once.
 */

import type { KeyValue, WatchEvent } from "@holdfast/kv";
import { decodeJson } from "../keyspace/json-value.ts";
import { Hash } from "../values/hash.ts";
import { type Meter, type Steps, sortInSteps } from "../waiting/steps.ts";
import type { Change } from "./map-changes.ts";
import type { MapLayout, Slot } from "./map-layout.ts";

interface Stored<V> extends Slot {
  readonly value: V;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly bytes: number;
  /** Of the value. After an adoption, the store may have another value at the same revision. */
  readonly hash: number;
  /** The last call of `replace` that has found it in the store. */
  load: number;
}

/** If more keys have changed, another `Map` is filled in steps, and replaces the visible one. */
const IN_PLACE_MAX = 10_000;
/** Parsing this much JSON costs as much as taking a small item. */
const BYTES_PER_ITEM = 100;
/** What it costs to visit an item that is parsed already, as a share of taking one. */
const VISIT_COST = 0.2;
/** What an item takes besides its key and value. */
const ITEM_BYTES = 256;

export class MapCopy<V> {
  /** About the memory that the items take. */
  bytes = 0;
  readonly #layout: MapLayout;
  readonly #usual = new Map<string, Stored<V>>();
  readonly #spare = new Map<string, Stored<V>>();
  #values = new Map<string, V>();
  /** No item of `values` comes after this place. */
  #last: Place = { key: "", createRevision: 0 };
  /** By key: the item that `values` still shows. It stops growing above `IN_PLACE_MAX`. */
  #outdated = new Map<string, Stored<V> | undefined>();
  #loads = 0;

  constructor(layout: MapLayout) {
    this.#layout = layout;
  }

  get values(): Map<string, V> {
    return this.#values;
  }

  /** Whether the copy has the key, even if `values` doesn't show that yet. */
  hasTaken(key: string): boolean {
    return this.#shown(key) !== undefined;
  }

  /** Takes the events of whole revisions. Returns the changes of the map. */
  *apply(events: readonly WatchEvent[], meter: Meter): Steps<Change<V>[]> {
    const changes: Change<V>[] = [];
    for (const { type, kv } of events) {
      this.#take(kv, type === "delete", changes);
      if (meter.isFullAfter(costOf(kv))) yield;
    }
    return changes;
  }

  /** Takes all keys of the store. Returns the difference. */
  *replace(kvs: readonly KeyValue[], meter: Meter): Steps<Change<V>[]> {
    const load = ++this.#loads;
    const changed: KeyValue[] = [];
    for (const kv of kvs) {
      const known = this.#storedAt(kv.key);
      if (known !== undefined) known.load = load;
      if (!isSame(known, kv)) changed.push(kv);
      if (meter.isFullAfter(costOf(kv))) yield;
    }
    const changes: Change<V>[] = [];
    for (const item of this.#stored()) {
      if (item.load !== load) this.#set(item, undefined, changes);
      if (meter.isFullAfter(VISIT_COST)) yield;
    }
    for (const kv of yield* sortInSteps(changed, (a, b) => a.modRevision - b.modRevision, meter)) {
      this.#take(kv, false, changes);
      if (meter.isFullAfter(costOf(kv))) yield;
    }
    return changes;
  }

  /** Returns the function that makes `values` show what has been taken. */
  *prepare(meter: Meter): Steps<() => void> {
    const outdated = this.#outdated;
    this.#outdated = new Map();
    if (outdated.size > IN_PLACE_MAX) return yield* this.#rebuild(meter);
    const isMoved = (key: string): boolean =>
      this.#shown(key)?.createRevision !== outdated.get(key)?.createRevision;
    const keys = [...outdated.keys()];
    const created = keys.filter(isMoved).flatMap((key) => this.#shown(key) ?? []);
    const added = yield* sortInSteps(created, comparePlaces, meter);
    if (added[0] !== undefined && comparePlaces(added[0], this.#last) <= 0)
      return yield* this.#rebuild(meter);
    return () => {
      for (const key of keys) {
        const item = isMoved(key) ? undefined : this.#shown(key);
        if (item === undefined) this.#values.delete(key);
        else this.#values.set(key, item.value);
      }
      for (const { key, value } of added) this.#values.set(key, value);
      this.#noteLast(added.at(-1));
    };
  }

  *#rebuild(meter: Meter): Steps<() => void> {
    const items: Stored<V>[] = [];
    for (const item of this.#stored()) {
      if (item.isSpare || !this.#spare.has(item.key)) items.push(item);
      if (meter.isFullAfter(VISIT_COST)) yield;
    }
    const sorted = yield* sortInSteps(items, comparePlaces, meter);
    const values = new Map<string, V>();
    for (const { key, value } of sorted) {
      values.set(key, value);
      if (meter.isFullAfter(VISIT_COST)) yield;
    }
    return () => {
      this.#values = values;
      this.#noteLast(sorted.at(-1));
    };
  }

  /** The item itself would keep its value in memory. */
  #noteLast({ key, createRevision }: Place = this.#last): void {
    this.#last = { key, createRevision };
  }

  #storedAt(storeKey: Uint8Array): Stored<V> | undefined {
    const slot = this.#layout.slotOf(storeKey);
    return slot && this.#slots(slot).get(slot.key);
  }

  #take(kv: KeyValue, isDeleted: boolean, changes: Change<V>[]): void {
    const slot = this.#layout.slotOf(kv.key);
    if (slot === undefined) return;
    const isItem = !isDeleted && this.#layout.isItem(kv, slot);
    this.#set(slot, isItem ? storedOf<V>(slot, kv, this.#loads) : undefined, changes);
  }

  #set(slot: Slot, stored: Stored<V> | undefined, changes: Change<V>[]): void {
    const { key } = slot;
    const outdated = this.#outdated;
    const before = this.#shown(key);
    if (stored === undefined) this.#slots(slot).delete(key);
    else this.#slots(slot).set(key, stored);
    const after = this.#shown(key);
    if (after === before) return;
    if (before !== undefined) this.bytes -= ITEM_BYTES + key.length + before.bytes;
    if (after !== undefined) this.bytes += ITEM_BYTES + key.length + after.bytes;
    if (outdated.size <= IN_PLACE_MAX && !outdated.has(key)) outdated.set(key, before);
    const bytes = key.length + (after?.bytes ?? 0);
    changes.push({ key, value: after?.value, isNew: before === undefined, bytes });
  }

  *#stored(): Generator<Stored<V>, void> {
    yield* this.#usual.values();
    yield* this.#spare.values();
  }

  #shown(key: string): Stored<V> | undefined {
    return this.#spare.get(key) ?? this.#usual.get(key);
  }

  #slots({ isSpare }: Slot): Map<string, Stored<V>> {
    return isSpare ? this.#spare : this.#usual;
  }
}

type Place = Pick<Stored<unknown>, "key" | "createRevision">;

function storedOf<V>({ key, isSpare }: Slot, kv: KeyValue, load: number): Stored<V> {
  const { value, createRevision, modRevision } = kv;
  const [bytes, hash, decoded] = [value.length, hashOf(kv), decodeJson<V>(value)];
  return { key, isSpare, value: decoded, createRevision, modRevision, bytes, hash, load };
}

function isSame(item: Stored<unknown> | undefined, kv: KeyValue): boolean {
  return item?.modRevision === kv.modRevision && item.hash === hashOf(kv);
}

function hashOf({ value }: KeyValue): number {
  return new Hash().bytes(value).value;
}

function costOf({ key, value }: KeyValue): number {
  return 1 + (key.length + value.length) / BYTES_PER_ITEM;
}

function comparePlaces(a: Place, b: Place): number {
  if (a.createRevision !== b.createRevision) return a.createRevision - b.createRevision;
  return Number(a.key > b.key) - Number(a.key < b.key);
}
