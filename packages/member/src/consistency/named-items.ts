/**
 * Hashes the items of the state that the input of a command names, such as the account with the
 * input's `id`, together with the small properties and the last item of each array. This runs after
 * every command, so unlike the outline it never iterates over a large collection.
 *
 * A later release compares its replay with these hashes. If you change what is hashed, raise the
 * format in `sampled-spans.ts`.
 */

import { valueFormat as format, Hash } from "@holdfast/library";

export type Key = string | number;
type Values = readonly unknown[];

/** Keys are taken from this many values of an input, outer ones first, and from as many names. */
const INPUT_VALUES_MAX = 512;
/** The texts, numbers and the like that are hashed of the top of the state, and of each item. */
const HASHED_MAX = 512;
/** The search for tables goes on beyond those, until it has met this many objects or values. */
const SEARCHED_MAX = { objects: 256, values: 2048 };
/** Anything with more values is a table, which is only read by key. */
const ITEM_SIZES = { object: 256, collection: 256 };
/** The same outside the named items. Every command reads that part, so these sizes are lower. */
const TOP_SIZES = { object: 64, collection: 8 };
/** For one command, no item is begun after this many values, nor a table after as many lookups. */
const STEPS_MAX = 16_384;
/** Reading a longer text would flatten it, which is slow if each command appends to it. */
const LENGTH_MAX = 256;
const DIGITS = /^\d+$/;

/** Two instances have the same hash if they were given equal states and inputs from the start. */
export class NamedItems {
  readonly hash: Hash = new Hash();
  /** Only listing a plain object shows that it is a table, so each table is listed just once. */
  #tableSizes: WeakMap<object, number> | undefined;
  #keys: readonly Key[] = [];
  /** The same keys as texts. A small object looks its names up here, however many there are. */
  #names: ReadonlySet<string> | undefined;
  #items: unknown[] = [];
  #values = 0;
  #lookups = 0;

  /** Call it after the command has run, with what `keysIn` has returned before. */
  add(state: object, keys: readonly Key[]): void {
    this.#values = 0;
    this.#lookups = 0;
    this.#keys = keys;
    this.#names = new Set(keys.map(String));
    try {
      this.#visit(state, TOP_SIZES);
      // Each visit appends the named items that it finds.
      for (const item of this.#items) {
        if (this.#values + this.#items.length >= STEPS_MAX) break;
        if (isObject(item)) this.#visit(item, ITEM_SIZES);
        else this.#hashPrimitive(item);
      }
    } catch {
      // A getter or a proxy has thrown. The checks report that the state can't be stored.
    }
    this.#keys = [];
    this.#names = undefined;
    this.#items = [];
  }

  /** Goes breadth first, so that the bounds cut off only what is nested most deeply. */
  #visit(root: object, sizes: typeof TOP_SIZES): void {
    const from = this.#values;
    const queue = [root];
    const named: object[] = [];
    for (const object of queue) {
      const found = queue.length;
      const read = this.#values - from;
      const mayList = found <= SEARCHED_MAX.objects && read < SEARCHED_MAX.values;
      const values = mayList ? this.#list(object, sizes) : undefined;
      if (values === undefined) this.#lookUp(object);
      else this.#read(object, values, read - found < HASHED_MAX, queue, named);
    }
    // If the bound of the command is reached, the items of tables matter most.
    for (const item of named) this.#items.push(item);
  }

  /** A named object gets a visit of its own instead of a place in the queue, so it is read once. */
  #read(of: object, values: Values, isHashed: boolean, queue: object[], named: object[]): void {
    this.#values += values.length;
    const names = namesIn(of);
    const last = names === undefined ? values.length - 1 : -1;
    for (let at = 0; at < values.length; at++) {
      const value = values[at];
      const name = names === undefined ? at : names[at];
      const isNamed = at === last || this.#isNamed(name);
      if (isNamed) this.#hashPrimitive(name);
      if (isObject(value)) (isNamed ? named : queue).push(value);
      else if (isHashed || isNamed) this.#hashPrimitive(value);
    }
  }

  #isNamed(name: unknown): boolean {
    return isKey(name) && this.#names?.has(`${name}`) === true;
  }

  #hashPrimitive(value: unknown): void {
    const { hash } = this;
    if (typeof value === "number") hash.number(value);
    else if (typeof value === "bigint") hash.text(BigInt.asUintN(128, value).toString(16));
    else if (typeof value !== "string") hash.word(format.CONSTANTS.indexOf(value) - 8);
    else if (value.length > LENGTH_MAX) hash.word(value.length);
    else hash.text(value);
  }

  /** The values of the object; undefined if it is a table. */
  #list(object: object, sizes: typeof TOP_SIZES): Values | undefined {
    if (Array.isArray(object)) {
      this.hash.word(object.length);
      return object.length > sizes.collection ? undefined : object;
    }
    const tag = format.tagOf(object);
    if (tag === format.DATE) return [format.timeOf(object)];
    if (tag === format.BYTES) {
      const bytes = object as Uint8Array;
      this.hash.bytes(bytes.subarray(-LENGTH_MAX));
      return [bytes.length];
    }
    if (tag === format.MAP || tag === format.SET) {
      const collection = object as ReadonlySet<unknown>;
      this.hash.word(collection.size);
      return collection.size > sizes.collection ? undefined : [...collection.values()];
    }
    if ((this.#tableSizes?.get(object) ?? 0) > sizes.object) return undefined;
    const values = Object.values(object);
    if (values.length <= sizes.object) return values;
    this.#tableSizes = (this.#tableSizes ?? new WeakMap()).set(object, values.length);
    return undefined;
  }

  #lookUp(object: object): void {
    if (this.#lookups >= STEPS_MAX) return;
    this.#lookups += this.#keys.length;
    const tag = format.tagOf(object);
    if (Array.isArray(object)) this.#items.push(object.at(-1));
    for (const key of this.#keys) {
      const item = itemAt(object, tag, key);
      this.hash.word(item === undefined ? 0 : 1);
      if (item !== undefined) this.#items.push(item);
    }
  }
}

/** The names of the values that `#list` returns; undefined if they are the indexes of an array. */
function namesIn(object: object): Values | undefined {
  if (Array.isArray(object)) return undefined;
  const tag = format.tagOf(object);
  if (tag === format.MAP || tag === format.SET) return [...(object as Set<unknown>).keys()];
  return tag === format.DATE || tag === format.BYTES ? [] : Object.keys(object);
}

function itemAt(object: object, tag: number | undefined, key: Key): unknown {
  if (tag === format.MAP) return (object as ReadonlyMap<Key, unknown>).get(key);
  if (tag === format.SET) return (object as ReadonlySet<Key>).has(key) || undefined;
  // A snapshot drops other properties of an array, such as the `index` of a match.
  if (Array.isArray(object) && !(Number(key) >= 0)) return undefined;
  // A snapshot keeps only enumerable properties, so a replay might not find any other.
  const isStored = Object.prototype.propertyIsEnumerable.call(object, key);
  return isStored ? Reflect.get(object, key) : undefined;
}

/** The texts, numbers and property names in an input. */
export function keysIn(input: unknown): readonly Key[] {
  if (input === undefined) return [];
  return isKey(input) ? [input] : keysBelow(input);
}

function keysBelow(input: unknown): readonly Key[] {
  const names: string[] = [];
  const values = [input];
  for (const value of values) {
    if (!isObject(value)) continue;
    for (const inner of valuesIn(value)) {
      if (values.length === INPUT_VALUES_MAX) break;
      values.push(inner);
    }
    if (format.tagOf(value) === format.OBJECT)
      names.push(...Object.keys(value).slice(0, INPUT_VALUES_MAX - names.length));
  }
  const keys = new Set(values.filter(isKey));
  for (const name of names) {
    keys.add(name);
    // The name in `{ 7: 1 }` is a text, but it may stand for a number that is the key of a map.
    if (DIGITS.test(name)) keys.add(Number(name));
  }
  return [...keys];
}

function valuesIn(object: object): Iterable<unknown> {
  const tag = format.tagOf(object);
  const isCollection = tag === format.ARRAY || tag === format.MAP || tag === format.SET;
  if (isCollection) return object as Iterable<unknown>;
  return tag === format.OBJECT ? Object.values(object) : [];
}

function isKey(value: unknown): value is Key {
  return typeof value === "string" || typeof value === "number";
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
