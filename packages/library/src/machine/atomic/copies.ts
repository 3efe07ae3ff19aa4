/** Copies objects of the state, and replaces the proxies in what a call has made. */

import * as format from "../../values/value-format.ts";
import { isEntered } from "../../values/value-walker.ts";
import { realOf } from "./running.ts";

type Fields = Record<PropertyKey, unknown>;
type Collection = Map<unknown, unknown> & Set<unknown>;

/** An input may have given an array a property that hides this. */
const { includes: INCLUDES } = Array.prototype;

/** Whether it is a plain object or an array, whose face is a proxy. */
export function isRecord(object: object): boolean {
  const tag = format.tagOf(object);
  if (tag === undefined) return format.inheritsData(object);
  return tag === format.OBJECT || tag === format.ARRAY || tag === format.BARE_OBJECT;
}

/** Copies a plain object or an array, but not its values. */
export function shallowCopy(record: object): object {
  if (isRegularArray(record)) return [...record];
  if (Array.isArray(record)) return Object.assign(new Array(record.length), record);
  return Object.setPrototypeOf({ ...record }, Object.getPrototypeOf(record));
}

/** Replaces each object that `holder` has as a value, a key or a prototype. */
export function replaceIn(holder: object, change: (inner: object) => object): void {
  const tag = format.tagOf(holder);
  if (tag === format.MAP || tag === format.SET) {
    replaceInCollection(holder as Collection, tag === format.MAP, change);
  } else if (tag !== format.DATE && !ArrayBuffer.isView(holder)) {
    // Instances of classes are included, as a proxy in one would outlive its call.
    replaceInProperties(holder as Fields, change);
    if (tag === undefined && format.inheritsData(holder)) {
      Reflect.setPrototypeOf(holder, change(Object.getPrototypeOf(holder)));
    }
  }
}

/** A deep copy without proxies, for `structuredClone`, which refuses them. */
export function copyOf(value: unknown): unknown {
  const copies = new Map<object, object>();
  const copy = (given: object): object => {
    const real = realOf(given);
    const made = copies.get(real) ?? containerLike(real);
    if (made !== undefined) copies.set(real, made);
    return made ?? real;
  };
  const root = isEntered(value) ? copy(value) : value;
  // The loop also visits the copies that it adds.
  for (const made of copies.values()) replaceIn(made, copy);
  return root;
}

function containerLike(real: object): object | undefined {
  const tag = format.tagOf(real);
  if (tag === format.MAP) return new Map(Map.prototype.entries.call(real));
  if (tag === format.SET) return new Set(Set.prototype.values.call(real));
  return isRecord(real) ? shallowCopy(real) : undefined;
}

function replaceInProperties(holder: Fields, change: (inner: object) => object): void {
  const isRegular = isRegularArray(holder);
  for (const name of isRegular ? holder.keys() : Object.keys(holder)) {
    // A getter isn't called, as it could make new objects without end.
    const value = isRegular ? holder[name] : Object.getOwnPropertyDescriptor(holder, name)?.value;
    const changed = isEntered(value) ? change(value) : realOf(value);
    if (!Object.is(changed, value)) Reflect.set(holder, name, changed);
  }
}

/** Whether it is an array without holes or named properties. Its indexes needn't become text. */
function isRegularArray(object: object): object is unknown[] {
  if (!Array.isArray(object) || Object.getPrototypeOf(object) !== Array.prototype) return false;
  return Object.values(object).length === object.length && !INCLUDES.call(object, undefined);
}

function replaceInCollection(
  collection: Collection,
  isMap: boolean,
  change: (inner: object) => object,
): void {
  const native = (isMap ? Map.prototype : Set.prototype) as Collection;
  const put = (isMap ? native.set : native.add) as (key: unknown, value: unknown) => unknown;
  let hasChanged = false;
  const changed = (item: unknown): unknown => {
    const other = isEntered(item) ? change(item) : realOf(item);
    hasChanged ||= !Object.is(other, item);
    return other;
  };
  const entries = Array.from(native.entries.call(collection), (entry) => entry.map(changed));
  if (!hasChanged) return;
  // A key can't be replaced in its place.
  native.clear.call(collection);
  for (const [key, value] of entries) put.call(collection, key, value);
}
