/** The items of a map in this process, in the order in which the store has created their keys. */

import type { KeyValue } from "@holdfast/kv";
import { decodeJson } from "./json-value.ts";
import type { Change } from "./map-changes.ts";
import type { MapLayout, Slot } from "./map-layout.ts";

interface Stored<V> extends Slot {
  readonly value: V;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly bytes: number;
}

export class MapCopy<V> {
  readonly #layout: MapLayout;
  readonly #usual = new Map<string, Stored<V>>();
  readonly #spare = new Map<string, Stored<V>>();
  #values = new Map<string, V>();
  /** No item comes after this place. */
  #last: Place = { key: "", createRevision: 0 };
  #isSorted = true;

  constructor(layout: MapLayout) {
    this.#layout = layout;
  }

  /** In any order. */
  get values(): ReadonlyMap<string, V> {
    return this.#values;
  }

  get sorted(): Map<string, V> {
    if (this.#isSorted) return this.#values;
    const items = [...this.#values.keys()].flatMap((key) => this.#shown(key) ?? []);
    this.#values = new Map(items.sort(comparePlaces).map(({ key, value }) => [key, value]));
    this.#isSorted = true;
    return this.#values;
  }

  /** Takes a key of the store, or its deletion. Returns the change of the map, if there is one. */
  apply(kv: KeyValue, isDeleted: boolean): Change<V>[] {
    const slot = this.#layout.slotOf(kv.key);
    if (isDeleted || !this.#layout.isItem(kv, slot)) return this.#set(slot, undefined);
    const { value, createRevision, modRevision } = kv;
    const stored = { ...slot, createRevision, modRevision, bytes: value.length };
    return this.#set(slot, { ...stored, value: decodeJson<V>(value) });
  }

  /** Takes all keys of the store. Returns the difference. */
  replace(kvs: readonly KeyValue[]): Change<V>[] {
    const gone = new Set([...this.#usual.values(), ...this.#spare.values()]);
    const changed = kvs.filter((kv) => {
      const slot = this.#layout.slotOf(kv.key);
      const known = this.#slots(slot).get(slot.key);
      if (known !== undefined) gone.delete(known);
      return known?.modRevision !== kv.modRevision;
    });
    changed.sort((a, b) => a.modRevision - b.modRevision);
    return [
      ...[...gone].flatMap((slot) => this.#set(slot, undefined)),
      ...changed.flatMap((kv) => this.apply(kv, false)),
    ];
  }

  #set(slot: Slot, stored: Stored<V> | undefined): Change<V>[] {
    const { key } = slot;
    const before = this.#shown(key);
    if (stored === undefined) this.#slots(slot).delete(key);
    else this.#slots(slot).set(key, stored);
    const after = this.#shown(key);
    if (after === before) return [];
    if (after === undefined) this.#values.delete(key);
    else this.#show(after, before);
    const bytes = key.length + (after?.bytes ?? 0);
    return [{ key, value: after?.value, isNew: before === undefined, bytes }];
  }

  #show(item: Stored<V>, before: Stored<V> | undefined): void {
    const { key, value, createRevision } = item;
    this.#values.set(key, value);
    if (createRevision === before?.createRevision) return;
    const isLast = comparePlaces(item, this.#last) > 0;
    if (isLast) this.#last = { key, createRevision };
    if (!isLast || before !== undefined) this.#isSorted = false;
  }

  #shown(key: string): Stored<V> | undefined {
    return this.#spare.get(key) ?? this.#usual.get(key);
  }

  #slots({ isSpare }: Slot): Map<string, Stored<V>> {
    return isSpare ? this.#spare : this.#usual;
  }
}

type Place = Pick<Stored<unknown>, "key" | "createRevision">;

function comparePlaces(a: Place, b: Place): number {
  return a.createRevision - b.createRevision || (a.key < b.key ? -1 : 1);
}
