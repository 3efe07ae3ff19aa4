/** Copies objects of the state, and replaces the objects inside of others. */

import * as format from "../../values/value-format.ts";
import { isEntered, isPrimitive } from "../../values/value-walker.ts";
import { realOf } from "./running.ts";

type Fields = Record<PropertyKey, unknown>;
type Collection = Map<unknown, unknown> & Set<unknown>;
/** Gets an object, a function or a symbol, and returns what takes its place. */
export type Change = (inner: unknown) => unknown;

/** An input may have given an array a property that hides this. */
const { includes: INCLUDES } = Array.prototype;

/** Whether it is a plain object or an array, whose face is a proxy. */
export function isRecord(object: object): boolean {
  const tag = format.tagOf(object);
  if (tag === undefined) return format.inheritsData(object);
  return tag === format.OBJECT || tag === format.ARRAY || tag === format.BARE_OBJECT;
}

/** Whether it is a map or a set. */
export function isCollection(object: object): boolean {
  const tag = format.tagOf(object);
  return tag === format.MAP || tag === format.SET;
}

/** Whether it is an array without holes or named properties. Its indexes needn't become text. */
export function isRegularArray(object: object): object is unknown[] {
  if (!Array.isArray(object) || Object.getPrototypeOf(object) !== Array.prototype) return false;
  return Object.values(object).length === object.length && !INCLUDES.call(object, undefined);
}

/** Copies an object of any class that the codec knows, but not the objects in it. */
export function shallowCopy(object: object): object {
  const prototype: object | null = Object.getPrototypeOf(object);
  if (isRegularArray(object)) return [...object];
  if (Array.isArray(object)) {
    const copy = Object.defineProperties([], Object.getOwnPropertyDescriptors({ ...object }));
    return Object.setPrototypeOf(Object.assign(copy, { length: object.length }), prototype);
  }
  if (prototype === Object.prototype) return { ...object };
  const tag = format.tagOf(object);
  if (tag === format.MAP) return new Map(Map.prototype.entries.call(object));
  if (tag === format.SET) return new Set(Set.prototype.values.call(object));
  if (tag === format.DATE) return format.dateOf(format.timeOf(object));
  if (tag === format.BYTES) return new Uint8Array(object as Uint8Array);
  return Object.setPrototypeOf({ ...object }, prototype);
}

/** Replaces all but the primitives that `holder` has as a value, a key or a prototype. */
export function replaceIn(holder: object, change: Change): void {
  const tag = format.tagOf(holder);
  if (tag === format.MAP || tag === format.SET) {
    replaceInCollection(holder as Collection, tag === format.MAP, change);
  } else if (tag !== format.DATE && !ArrayBuffer.isView(holder)) {
    // Instances of classes are included, as a proxy in one would outlive its call.
    replaceInProperties(holder as Fields, change);
    if (tag === undefined && format.inheritsData(holder)) {
      Reflect.setPrototypeOf(holder, change(Object.getPrototypeOf(holder)) as object);
    }
  }
}

/** A deep copy without proxies, for `structuredClone`, which refuses them. */
export function copyOf(value: unknown): unknown {
  const copies = new Map<object, object>();
  const copy: Change = (given) => {
    const real = realOf(given);
    if (!isEntered(real) || !(isRecord(real) || isCollection(real))) return real;
    if (!copies.has(real)) copies.set(real, shallowCopy(real));
    return copies.get(real);
  };
  const root = copy(value);
  // The loop also visits the copies that it adds.
  for (const made of copies.values()) replaceIn(made, copy);
  return root;
}

function replaceInProperties(holder: Fields, change: Change): void {
  const replace = (name: PropertyKey, value: unknown): void => {
    const changed = isPrimitive(value) ? value : change(value);
    if (!Object.is(changed, value)) Reflect.set(holder, name, changed);
  };
  if (isRegularArray(holder)) {
    for (let at = 0; at < holder.length; at++) replace(at, holder[at]);
    return;
  }
  // V8 reads properties fastest in this kind of loop.
  for (const name in holder) {
    if (isPrimitive(holder[name])) continue;
    // The value of a getter isn't followed, as it could make new objects without end.
    replace(name, Object.getOwnPropertyDescriptor(holder, name)?.value);
  }
}

function replaceInCollection(collection: Collection, isMap: boolean, change: Change): void {
  const native = (isMap ? Map.prototype : Set.prototype) as Collection;
  const put = (isMap ? native.set : native.add) as (key: unknown, value: unknown) => unknown;
  let newKeys: Map<unknown, unknown> | undefined;
  native.forEach.call(collection, (value: unknown, key: unknown) => {
    const own = isPrimitive(key) ? key : change(key);
    if (!Object.is(own, key)) newKeys = (newKeys ?? new Map()).set(key, own);
    if (!isMap || isPrimitive(value)) return;
    const changed = change(value);
    if (changed !== value) put.call(collection, key, changed);
  });
  if (newKeys === undefined) return;
  // A key can't be replaced in its place.
  const entries = [...native.entries.call(collection)];
  native.clear.call(collection);
  for (const [key, value] of entries) put.call(collection, newKeys.get(key) ?? key, value);
}
