/**
 * The places in the state at which a command has stored new objects. At its end they get copies,
 * in a time that doesn't depend on the size of the collections. The steps that undo the command's
 * own writes also remove these copies, except for keys.
 */

import * as format from "../../values/value-format.ts";
import { replaceIn } from "./copies.ts";
import { AS_KEY, AS_PROTOTYPE, type Watcher } from "./running.ts";

type Collection = Map<unknown, unknown> & Set<unknown>;
/** Returns what `holder` gets in place of a new object. */
type Own = (value: object, holder: object) => object;

interface Place {
  readonly holder: object;
  readonly key: unknown;
  readonly value: object;
}

/** Searching an array this often takes as long as visiting each of its items. */
const SEARCHES_MAX = 32;
/** An input may have given an array a property that hides this. */
const { indexOf: INDEX_OF } = Array.prototype;

export class Places {
  /** All objects that were stored, even if they have been overwritten since. */
  readonly values: Set<unknown> = new Set();
  readonly #places: Place[] = [];
  /** For each map or set with a new object as a key: the keys that it has got from that one on. */
  #tails: Map<object, unknown[]> | undefined;

  /** `key` is as for `storedOf`. */
  add(value: object, holder: object, key: unknown): void {
    this.values.add(value);
    this.#places.push({ holder, key, value });
    if (key !== AS_KEY || this.#tails?.has(holder)) return;
    this.#tails = (this.#tails ?? new Map()).set(holder, []);
  }

  /** Call it before a key is added to a container. */
  adding(container: object, key: unknown): void {
    this.#tails?.get(container)?.push(key);
  }

  /** Replaces the objects that are still in their holders. Call it once. */
  replace(own: Own, journal: Pick<Watcher, "adding" | "changing">): void {
    let moved: Map<unknown[], object[]> | undefined;
    for (const place of this.#places) {
      const { holder, value } = place;
      if (replaceAt(place, own) || !Array.isArray(holder)) continue;
      moved ??= new Map();
      if (moved.get(holder)?.push(value) === undefined) moved.set(holder, [value]);
    }
    for (const [array, values] of moved ?? []) this.#replaceMoved(array, values, own);
    const tails = this.#tails;
    this.#tails = undefined;
    for (const [holder, keys] of tails ?? []) {
      const ownKey = (key: unknown) => (this.values.has(key) ? own(key as object, holder) : key);
      replaceKeys(holder as Collection, keys, ownKey, journal);
    }
  }

  /** The items of an array move if it is sorted or spliced. Each write has left one at most. */
  #replaceMoved(array: unknown[], values: readonly object[], own: Own): void {
    if (values.length > SEARCHES_MAX) {
      replaceIn(array, (item) => (this.values.has(item) ? own(item as object, array) : item));
      return;
    }
    for (const value of values) {
      const at = INDEX_OF.call(array, value);
      if (at >= 0) Reflect.set(array, at, own(value, array));
    }
  }
}

/** False if the value isn't at that place any more. */
function replaceAt({ holder, key, value }: Place, own: Own): boolean {
  if (key === AS_KEY) return true;
  if (key === AS_PROTOTYPE) {
    const isThere = Object.getPrototypeOf(holder) === value;
    // The prototype of a class stays as it is, so that the error can name that class.
    if (isThere && format.inheritsData(holder)) Reflect.setPrototypeOf(holder, own(value, holder));
    return true;
  }
  if (format.tagOf(holder) === format.MAP) {
    const { get, set } = Map.prototype;
    if (get.call(holder, key) === value) set.call(holder, key, own(value, holder));
    return true;
  }
  if (Object.getOwnPropertyDescriptor(holder, key as PropertyKey)?.value !== value) return false;
  Reflect.set(holder, key as PropertyKey, own(value, holder));
  return true;
}

/** A key can't be replaced in its place. So all keys from the first new one on are added again. */
function replaceKeys(
  collection: Collection,
  tail: readonly unknown[],
  ownKey: (key: unknown) => unknown,
  journal: Pick<Watcher, "adding" | "changing">,
): void {
  const isMap = format.tagOf(collection) === format.MAP;
  const native = (isMap ? Map.prototype : Set.prototype) as Collection;
  const put = (isMap ? native.set : native.add) as (key: unknown, value: unknown) => unknown;
  // A key that was added twice has its last place.
  for (const key of [...new Set(tail.toReversed())].reverse()) {
    if (!native.has.call(collection, key)) continue;
    const [own, value] = [ownKey(key), isMap && native.get.call(collection, key)];
    journal.adding(collection, own);
    journal.changing(() => native.delete.call(collection, own));
    native.delete.call(collection, key);
    put.call(collection, own, value);
  }
}
