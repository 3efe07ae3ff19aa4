/**
 * Gives the maps and sets of the state their own methods, which report to the running journal.
 * These aren't enumerable, and outside of a call they do what the built-in methods do.
 */

import { isEntered } from "../../values/value-walker.ts";
import { withFaces } from "./iterators.ts";
import type { Keyed } from "./key-orders.ts";
import { AS_KEY, faceOf, ORIGINAL, realOf, running, storedOf } from "./running.ts";

/** A set counts as a map whose values are its keys. */
type Collection = Map<unknown, unknown>;
type Methods = Record<PropertyKey, (this: Collection, ...all: never[]) => unknown>;
type Visit = (value: unknown, key: unknown, collection: Collection) => void;

/** These read the items of a set without its other methods. Node has them from version 22 on. */
const SET_ALGEBRA = `union intersection difference symmetricDifference isSubsetOf isSupersetOf
  isDisjointFrom`.split(/\s+/);

const OF_MAPS = described(Map.prototype, { ...methodsOf(Map.prototype, true), ...upserts() });
const OF_SETS = described(Set.prototype, { ...methodsOf(Set.prototype, false), ...algebra() });
/**
 * Once any set has an iterator of its own, V8 copies all sets of the process ten times more slowly.
 * Primitives need no faces, so a set gets our iterator only with its first object.
 */
const { [Symbol.iterator]: SET_ITERATOR = {}, ...OF_FLAT_SETS } = OF_SETS;
/** The built-in methods that change a collection, and ours. */
const WRITES: ReadonlySet<unknown> = new Set(
  ["set", "add", "delete", "clear"].flatMap((name) => [
    ...[Map.prototype, Set.prototype].map((prototype) => Reflect.get(prototype, name)),
    ...[OF_MAPS, OF_SETS].map((methods) => methods[name]?.value),
  ]),
);

/** Returns the face of a map or a set. That is the collection itself, unless it is frozen. */
export function watchCollection(collection: object, isMap: boolean): object {
  const methods = isMap ? OF_MAPS : OF_SETS;
  if ((collection as Collection).keys === methods["keys"]?.value) return collection;
  if (Object.isExtensible(collection)) {
    const isFlat = !isMap && !hasObjects(collection as Set<unknown>);
    return Object.defineProperties(collection, isFlat ? OF_FLAT_SETS : methods);
  }
  return standInFor(collection, isMap, (key) => Object.hasOwn(collection, key));
}

/**
 * The face of a frozen map or set, which can take no methods. It has ours, except for those that
 * `isKept`. It is frozen too, so immer doesn't walk through its items again.
 */
export function standInFor(
  real: object,
  isMap: boolean,
  isKept?: (key: PropertyKey) => boolean,
): object {
  const methods = isMap ? OF_MAPS : OF_SETS;
  const shell = Object.freeze(Object.create(Object.getPrototypeOf(real)));
  const face: object = new Proxy(shell, {
    get(_shell, key) {
      if (key === ORIGINAL) return { real };
      if (!Object.hasOwn(methods, key) || isKept?.(key)) return Reflect.get(real, key);
      const method = methods[key]?.value;
      return (...all: unknown[]) => {
        const result = method.apply(real, all);
        return result === real && (key === "set" || key === "add") ? face : result;
      };
    },
  });
  return face;
}

/**
 * Whether a map or a set has been frozen, or has got properties. No journal sees that happen. immer
 * does both: it replaces the methods of each map in its result with ones that throw.
 */
export function isAltered(collection: object): boolean {
  const { set, add, delete: remove, clear } = collection as Collection & Set<unknown>;
  const hasWrites = WRITES.has(set ?? add) && WRITES.has(remove) && WRITES.has(clear);
  return !hasWrites || !Object.isExtensible(collection) || Object.keys(collection).length > 0;
}

function hasObjects(set: Set<unknown>): boolean {
  for (const item of set) if (isEntered(item)) return true;
  return false;
}

function methodsOf(prototype: object, isMap: boolean): Methods {
  const native = prototype as Collection;
  const { has, get, keys, values, entries, forEach } = native;
  const iterating = <T>(make: () => Iterator<T>, face: (item: T, holder: object) => T) =>
    function (this: Collection) {
      const items = make.call(this);
      return running?.watchesItems ? withFaces(items, this, this.size, face) : items;
    };
  const ownValues = iterating(values, faceOf);
  const ownEntries = iterating(entries, facesOf);
  return {
    ...writesOf(native, isMap),
    has(key: unknown) {
      return has.call(this, realOf(key));
    },
    get(key: unknown) {
      return faceOf(get.call(this, realOf(key)), this);
    },
    forEach(visit: Visit, self?: unknown) {
      if (!running?.watchesItems) return forEach.call(this, visit, self);
      running.reading(this.size, this.size);
      return forEach.call(this, (value, key) =>
        visit.call(self, faceOf(value, this), faceOf(key, this), this),
      );
    },
    keys: iterating(keys, faceOf),
    values: ownValues,
    entries: ownEntries,
    [Symbol.iterator]: isMap ? ownEntries : ownValues,
  };
}

/** The methods that change a collection. A call that leaves it as it is counts as no change. */
function writesOf(native: Collection, isMap: boolean): Methods {
  const { has, keys, entries, clear, delete: remove } = native;
  const get = isMap ? native.get : (key: unknown) => key;
  const put = Reflect.get(native, isMap ? "set" : "add") as Collection["set"];
  const kind: Keyed<Collection> = {
    keys: (collection) => [...keys.call(collection)],
    moveToEnd(collection, key) {
      const value = get.call(collection, key);
      if (remove.call(collection, key)) put.call(collection, key, value);
    },
  };
  return {
    [isMap ? "set" : "add"](givenKey: unknown, given: unknown) {
      const key = storedOf(givenKey, this, AS_KEY);
      const value = isMap ? storedOf(given, this, key) : key;
      if (!isMap && isEntered(key) && !Object.hasOwn(this, Symbol.iterator)) {
        Reflect.defineProperty(this, Symbol.iterator, SET_ITERATOR);
      }
      if (running === undefined) return put.call(this, key, value);
      const old = get.call(this, key);
      if ((!isMap || old === undefined) && !has.call(this, key)) {
        running.adding(this, key);
        running.changing(() => remove.call(this, key));
      } else if (!Object.is(old, value)) running.changing(() => put.call(this, key, old));
      return put.call(this, key, value);
    },
    delete(given: unknown) {
      const key = realOf(given);
      if (running && has.call(this, key)) {
        const old = get.call(this, key);
        running.deleting(this, kind);
        running.changing(() => put.call(this, key, old));
      }
      return remove.call(this, key);
    },
    clear() {
      if (running === undefined) return clear.call(this);
      for (const [key, old] of entries.call(this)) {
        running.deleting(this, kind);
        running.changing(() => put.call(this, key, old));
      }
      return clear.call(this);
    },
  };
}

/** Node has these from version 26 on. */
function upserts(): Methods {
  return {
    getOrInsert(key: unknown, value: unknown) {
      if (!this.has(key)) setIn(this, key, value);
      return this.get(key);
    },
    getOrInsertComputed(key: unknown, compute: (key: unknown) => unknown) {
      if (!this.has(key)) setIn(this, key, compute(key));
      return this.get(key);
    },
  };
}

/** The map may have been given a `set` that throws. */
function setIn(map: Collection, key: unknown, value: unknown): void {
  OF_MAPS["set"]?.value.call(map, key, value);
}

function algebra(): Methods {
  const methods: Methods = {};
  for (const name of SET_ALGEBRA) {
    const native = Reflect.get(Set.prototype, name) as (other: unknown) => unknown;
    methods[name] = function (other: unknown) {
      return native.call(running ? new Set(this) : this, other);
    };
  }
  return methods;
}

/** Only the methods that this runtime has, so that a command can't use one that it lacks. */
function described(prototype: object, methods: Methods): PropertyDescriptorMap {
  const names = Reflect.ownKeys(methods).filter((name) => name in prototype);
  const property = (value: unknown) => ({ value, writable: true, configurable: true });
  return Object.fromEntries(names.map((name) => [name, property(methods[name])]));
}

function facesOf([key, value]: [unknown, unknown], holder: object): [unknown, unknown] {
  return [faceOf(key, holder), faceOf(value, holder)];
}
