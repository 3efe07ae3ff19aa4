/**
 * Hashes the items of the state that the input of a command names, such as the account with the
 * input's `id`, together with the small properties and the last item of each array. This runs after
 * every command, so unlike the outline it never iterates over a large collection.
 *
 * A later release compares its replay with these hashes. If you change what is hashed, raise the
 * format in `sampled-spans.ts`.
 */

import { valueFormat as format, Hash } from "@holdfast/cluster/internal";

type Key = string | number;

/** Keys are taken from this many values of an input, outer ones first. */
const INPUT_VALUES_MAX = 512;
/** The values that are read from the top of the state, and from each named item. */
const VALUES_MAX = 256;
/** An object with more values is a table, which is only read by key. */
const LISTED_MAX = 64;
/** The same for an array, map or set outside the named items, which every command would read. */
const UNNAMED_MAX = 8;
/** After this many values and lookups for one command, no further item is read. */
const STEPS_MAX = 16_384;
/** Reading a longer text would flatten it, which is slow if each command appends to it. */
const LENGTH_MAX = 256;

/** Two instances have the same hash if they were given equal states and inputs from the start. */
export class NamedItems {
  readonly hash: Hash = new Hash();
  /** Only listing a plain object shows that it is a table, so each table is listed just once. */
  #tables: WeakSet<object> | undefined;
  #keys: readonly Key[] = [];
  #items: unknown[] = [];
  #steps = 0;
  #collectionMax = 0;

  /** Call it after the command has run. */
  add(state: object, input: unknown): void {
    this.#steps = 0;
    try {
      this.#keys = keysIn(input);
      this.#collectionMax = UNNAMED_MAX;
      this.#visit(state, VALUES_MAX);
      this.#collectionMax = LISTED_MAX;
      // Each visit appends the named items that it finds.
      for (const item of this.#items) if (this.#steps < STEPS_MAX) this.#visit(item, VALUES_MAX);
    } catch {
      // A getter or a proxy has thrown. The checks report that the state can't be stored.
    }
    this.#keys = [];
    this.#items = [];
  }

  /** `share` is the number of values that may be read inside this one. */
  #visit(value: unknown, share: number): void {
    const { hash } = this;
    this.#steps++;
    if (typeof value === "number") hash.number(value);
    else if (typeof value === "bigint") hash.text(BigInt.asUintN(128, value).toString(16));
    else if (isObject(value)) this.#visitObject(value, share);
    else if (typeof value !== "string") hash.word(format.CONSTANTS.indexOf(value) - 8);
    else if (value.length > LENGTH_MAX) hash.word(value.length);
    else hash.text(value);
  }

  #visitObject(object: object, share: number): void {
    const tag = format.tagOf(object);
    if (tag === format.DATE) return void this.hash.number(format.timeOf(object));
    if (tag === format.BYTES) {
      const bytes = object as Uint8Array;
      return void this.hash.word(bytes.length).bytes(bytes.subarray(-LENGTH_MAX));
    }
    const values = this.#list(object, tag, Math.min(share, LISTED_MAX));
    if (values === undefined) return void this.#lookUp(object, tag);
    let objects = 0;
    for (const value of values) if (isObject(value)) objects++;
    for (const value of values) this.#visit(value, (share - values.length) / (objects || 1));
    // The share may have been too small for a named item.
    if (objects > 0) this.#lookUp(object, tag);
  }

  /** The values of the object; undefined if it has more than `countMax`. */
  #list(object: object, tag: number | undefined, countMax: number): readonly unknown[] | undefined {
    const sizeMax = Math.min(countMax, this.#collectionMax);
    if (Array.isArray(object)) {
      this.hash.word(object.length);
      return object.length > sizeMax ? undefined : object;
    }
    if (tag === format.MAP || tag === format.SET) {
      const collection = object as ReadonlySet<unknown>;
      this.hash.word(collection.size);
      return collection.size > sizeMax ? undefined : [...collection.values()];
    }
    if (countMax < 1 || this.#tables?.has(object) === true) return undefined;
    const values = Object.values(object);
    if (values.length > LISTED_MAX) this.#tables = (this.#tables ?? new WeakSet()).add(object);
    return values.length > countMax ? undefined : values;
  }

  #lookUp(object: object, tag: number | undefined): void {
    this.#steps += this.#keys.length;
    if (Array.isArray(object)) this.#items.push(object.at(-1));
    for (const key of this.#keys) {
      const item = itemAt(object, tag, key);
      this.hash.word(item === undefined ? 0 : 1);
      if (item !== undefined) this.#items.push(item);
    }
  }
}

function itemAt(object: object, tag: number | undefined, key: Key): unknown {
  if (tag === format.MAP) return (object as ReadonlyMap<Key, unknown>).get(key);
  if (tag === format.SET) return (object as ReadonlySet<Key>).has(key) || undefined;
  // A snapshot keeps only enumerable properties, so a replay might not find any other.
  const isStored = Object.prototype.propertyIsEnumerable.call(object, key);
  return isStored ? Reflect.get(object, key) : undefined;
}

/** The texts and numbers in an input. */
function keysIn(input: unknown): readonly Key[] {
  const values = [input];
  for (const value of values) {
    if (!isObject(value)) continue;
    for (const inner of valuesIn(value)) {
      if (values.length === INPUT_VALUES_MAX) break;
      values.push(inner);
    }
  }
  return values.filter((value) => typeof value === "string" || typeof value === "number");
}

function valuesIn(object: object): Iterable<unknown> {
  const tag = format.tagOf(object);
  const isCollection = tag === format.ARRAY || tag === format.MAP || tag === format.SET;
  if (isCollection) return object as Iterable<unknown>;
  return tag === format.OBJECT ? Object.values(object) : [];
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
