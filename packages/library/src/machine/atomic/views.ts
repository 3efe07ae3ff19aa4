/**
 * The proxies through which a call sees the plain objects and arrays of the state.
 *
 * The target of each proxy is an empty shell, and not the real object. A proxy must return exactly
 * what a frozen target has, so it couldn't return the faces of a frozen object's values.
 */

import { isPlain } from "../../values/properties.ts";
import { ARRAY_METHODS, keepTail } from "./array-methods.ts";
import type { Keyed } from "./key-orders.ts";
import {
  AS_PROTOTYPE,
  faceOf,
  ORIGINAL,
  type Original,
  realOf,
  running,
  storedOf,
} from "./running.ts";

type Fields = Record<PropertyKey, unknown>;

/** `console.log` looks at the target of a proxy, and calls this method if the target has it. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom");
const PLAIN = { writable: true, configurable: true };

const PROPERTIES: Keyed<Fields> = {
  keys: (object) => Reflect.ownKeys(object).filter(hasOrder),
  moveToEnd(object, key) {
    const property = Reflect.getOwnPropertyDescriptor(object, key as string);
    if (property && Reflect.deleteProperty(object, key as string)) {
      Reflect.defineProperty(object, key as string, property);
    }
  },
};

class Shell {}
class ArrayShell extends Array {}
for (const { prototype } of [Shell, ArrayShell]) {
  (prototype as Fields)[INSPECT] = function (this: object) {
    return realOf(this);
  };
}

/** Makes a proxy for a plain object or an array. */
export function viewOf(real: object): object {
  return new View(real as Fields).proxy;
}

class View implements ProxyHandler<object>, Original {
  readonly real: Fields;
  readonly proxy: object;
  /** The call has frozen or sealed the proxy. Its shell then has the same properties. */
  isLocked = false;
  readonly #isArray: boolean;

  constructor(real: Fields) {
    this.real = real;
    this.#isArray = Array.isArray(real);
    this.proxy = new Proxy(this.#isArray ? new ArrayShell() : new Shell(), this);
  }

  get(shell: object, key: PropertyKey, receiver: unknown): unknown {
    if (key === ORIGINAL) return receiver === this.proxy ? this : undefined;
    if (this.isLocked) return Reflect.get(shell, key);
    const value = this.real[key];
    if (!this.#isArray) return faceOf(value, this.real);
    if (typeof value === "function") return ARRAY_METHODS.get(value) ?? value;
    if (key !== "length") running?.reading(this.real["length"] as number, 1);
    return faceOf(value, this.real);
  }

  set(shell: object, key: PropertyKey, given: unknown, receiver: object): boolean {
    const { real } = this;
    // The proxy is only the prototype of the object that gets the property.
    if (receiver !== this.proxy) return Reflect.set(real, key, given, receiver);
    if (this.isLocked && !Reflect.set(shell, key, given)) return false;
    const isOwn = Object.hasOwn(real, key);
    if (isOwn && Object.is(real[key], realOf(given))) return true;
    if (!isOwn && key === "__proto__" && key in real) {
      return typeof given !== "object" || this.setPrototypeOf(shell, given);
    }
    this.#writing(key, isOwn, given);
    return Reflect.set(real, key, storedOf(given, real, key));
  }

  defineProperty(shell: object, key: PropertyKey, property: PropertyDescriptor): boolean {
    const { real } = this;
    if (this.isLocked) {
      if (!Reflect.defineProperty(shell, key, property)) return false;
      if (!("value" in property)) return true;
    } else if (property.configurable === false) {
      // Such a property couldn't be taken back. The proxy throws a `TypeError`.
      return false;
    }
    const old = Reflect.getOwnPropertyDescriptor(real, key);
    this.#writing(key, old !== undefined, property.value);
    if (this.#isArray && key === "length") return Reflect.set(real, key, property.value);
    if (old !== undefined) running?.changing(() => Reflect.defineProperty(real, key, old));
    const isAccessor = "get" in property || "set" in property;
    const own =
      "value" in property ? { ...property, value: storedOf(property.value, real, key) } : property;
    const open = isAccessor ? { configurable: true } : PLAIN;
    const isDefined = Reflect.defineProperty(real, key, { ...own, ...open });
    if (!isPlain(Reflect.getOwnPropertyDescriptor(real, key))) running?.suspect(real);
    return isDefined;
  }

  deleteProperty(shell: object, key: PropertyKey): boolean {
    const { real } = this;
    if (this.isLocked && !Reflect.deleteProperty(shell, key)) return false;
    const old = Reflect.getOwnPropertyDescriptor(real, key);
    if (running && old?.configurable) {
      if (hasOrder(key)) running.deleting(real, PROPERTIES);
      running.changing(() => Reflect.defineProperty(real, key, old));
    }
    return Reflect.deleteProperty(real, key);
  }

  has(_shell: object, key: PropertyKey): boolean {
    return key in this.real;
  }

  ownKeys(): (string | symbol)[] {
    const keys = Reflect.ownKeys(this.real);
    running?.reading(keys.length, keys.length);
    return keys;
  }

  getOwnPropertyDescriptor(shell: object, key: PropertyKey): PropertyDescriptor | undefined {
    if (this.isLocked) return Reflect.getOwnPropertyDescriptor(shell, key);
    const property = Reflect.getOwnPropertyDescriptor(this.real, key);
    if (property === undefined) return undefined;
    if ("value" in property) {
      property.value = faceOf(property.value, this.real);
      property.writable = true;
    }
    // It must fit the shell, which has no property but the length of an array.
    property.configurable = !this.#isArray || key !== "length";
    return property;
  }

  getPrototypeOf(): object | null {
    return faceOf(Reflect.getPrototypeOf(this.real), this.real);
  }

  setPrototypeOf(_shell: object, prototype: object | null): boolean {
    const old = Reflect.getPrototypeOf(this.real);
    running?.changing(() => Reflect.setPrototypeOf(this.real, old));
    running?.suspect(this.real);
    const own = storedOf(prototype, this.real, AS_PROTOTYPE) as object | null;
    return Reflect.setPrototypeOf(this.real, own);
  }

  /** This lasts only for the call. It couldn't be undone, and wouldn't outlast a snapshot. */
  preventExtensions(shell: object): boolean {
    if (this.isLocked) return true;
    running?.freezing();
    Object.defineProperties(shell, Object.getOwnPropertyDescriptors(this.proxy));
    Object.setPrototypeOf(shell, this.getPrototypeOf());
    this.isLocked = true;
    return Reflect.preventExtensions(shell);
  }

  /** Tells the journal that `key` is about to get `value`. */
  #writing(key: PropertyKey, isOwn: boolean, value: unknown): void {
    const { real } = this;
    if (running === undefined) return;
    if (typeof key === "symbol") running.suspect(real);
    if (this.#isArray && key === "length") {
      const array = real as unknown as unknown[];
      keepTail(array, Math.min(array.length, Math.max(0, Math.trunc(Number(value)) || 0)));
    } else if (isOwn) {
      const old = real[key];
      running.changing(() => Reflect.set(real, key, old));
    } else {
      const { length } = real;
      if (hasOrder(key)) running.adding(real, key);
      if (this.#isArray) running.changing(() => Reflect.set(real, "length", length));
      running.changing(() => Reflect.deleteProperty(real, key));
    }
  }
}

/** Whether the place of a key depends on when it was added. Indexes are always sorted. */
function hasOrder(key: PropertyKey): boolean {
  return typeof key !== "string" || !/^(0|[1-9]\d{0,8})$/.test(key);
}
