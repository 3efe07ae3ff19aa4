/**
 * Gives the maps and sets of the state their own methods, which report to the running journal.
 * These aren't enumerable, and outside of a call they do what the built-in methods do.
 */

import { withFaces } from "./iterators.ts";
import type { Keyed } from "./key-orders.ts";
import { faceOf, ORIGINAL, running, soughtOf, storedOf } from "./running.ts";

/** A set counts as a map whose values are its keys. */
type Collection = Map<unknown, unknown>;
type Methods = Record<PropertyKey, (this: Collection, ...all: never[]) => unknown>;
type Visit = (value: unknown, key: unknown, collection: Collection) => void;

/** These read the items of a set without its other methods. Node has them from version 22 on. */
const SET_ALGEBRA = `union intersection difference symmetricDifference isSubsetOf isSupersetOf
  isDisjointFrom`.split(/\s+/);

const OF_MAPS = described(Map.prototype, { ...methodsOf(Map.prototype, true), ...upserts() });
const OF_SETS = described(Set.prototype, { ...methodsOf(Set.prototype, false), ...algebra() });

/** Returns the face of a map or a set. That is the collection itself, unless it is frozen. */
export function watchCollection(collection: object, isMap: boolean): object {
  const methods = isMap ? OF_MAPS : OF_SETS;
  if ((collection as Collection).keys === methods["keys"]?.value) return collection;
  if (Object.isExtensible(collection)) return Object.defineProperties(collection, methods);
  // A frozen collection takes no methods, but its items can still be changed.
  return new Proxy(collection, {
    get(real, key) {
      if (key === ORIGINAL) return { real };
      const isOurs = Object.hasOwn(methods, key) && !Object.hasOwn(real, key);
      return isOurs ? methods[key]?.value.bind(real) : Reflect.get(real, key);
    },
  });
}

function methodsOf(prototype: object, isMap: boolean): Methods {
  const native = prototype as Collection;
  const { has, get, keys, values, entries, forEach } = native;
  const iterating = <T>(make: () => Iterator<T>, face: (item: T) => T) =>
    function (this: Collection) {
      return running ? withFaces(make.call(this), this.size, face) : make.call(this);
    };
  const ownValues = iterating(values, faceOf);
  const ownEntries = iterating(entries, facesOf);
  return {
    ...writesOf(native, isMap),
    has(key: unknown) {
      return has.call(this, soughtOf(key));
    },
    get(key: unknown) {
      return faceOf(get.call(this, soughtOf(key)));
    },
    forEach(visit: Visit, self?: unknown) {
      if (running === undefined) return forEach.call(this, visit, self);
      running.reading(this.size, this.size);
      return forEach.call(this, (value, key) => visit.call(self, faceOf(value), faceOf(key), this));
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
      const key = storedOf(givenKey, this);
      const value = isMap ? storedOf(given, this) : key;
      if (running === undefined) return put.call(this, key, value);
      const old = get.call(this, key);
      if ((!isMap || old === undefined) && !has.call(this, key)) {
        running.adding(this, key);
        running.changing(() => remove.call(this, key));
      } else if (!Object.is(old, value)) running.changing(() => put.call(this, key, old));
      return put.call(this, key, value);
    },
    delete(given: unknown) {
      const key = soughtOf(given);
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
      if (!this.has(key)) this.set(key, value);
      return this.get(key);
    },
    getOrInsertComputed(key: unknown, compute: (key: unknown) => unknown) {
      if (!this.has(key)) this.set(key, compute(key));
      return this.get(key);
    },
  };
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

function facesOf([key, value]: [unknown, unknown]): [unknown, unknown] {
  return [faceOf(key), faceOf(value)];
}
