/** Reads a value part by part, and refuses what the format can't hold. */

import { isPlain, notPlain, symbolIn } from "./properties.ts";
import { describe, type Purpose, pathOf, ValueError } from "./value-errors.ts";
import * as format from "./value-format.ts";
import { noteNames } from "./wide-objects.ts";

const REMEDIES: ReadonlyMap<string, string> = new Map([
  ["a Buffer", "use new Uint8Array(buffer)"],
  ["an ArrayBuffer", "use new Uint8Array(buffer)"],
  ["a Promise", "await it first"],
]);

/** Up to this depth, a cycle is found by comparing with each open object, and below it in a set. */
const SHALLOW = 16;
/** A collection with this many values probably holds records: small objects of a few shapes. */
const RECORDS_MIN = 64;
const PREFETCHED = 256;

/** What follows the tag of an object: its count or its time, its names, or its bytes. */
export type Content = number | readonly string[] | Uint8Array;

/** Gets the parts of a value in the order of their bytes. */
export interface Sink {
  /** Other work is due a turn. */
  readonly isFull: boolean;
  /** It gets the enumerable properties of plain objects, and looks for flaws in them itself. */
  readonly checksProperties?: boolean;
  /** Grows with what it gets, in a unit of its choice. */
  readonly size: number;
  /** A primitive, or one of `BUILT_INS`. */
  leaf(value: unknown): void;
  /** Takes all of a small object at once. False, having taken nothing, if it must be walked. */
  record?(object: unknown): boolean;
  /** Of the property whose value follows. */
  name(name: string): void;
  /** False if it refers to the object. Otherwise `head`, the values and `leave` follow. */
  enter(object: object): boolean;
  head(tag: number, content: Content): void;
  /** `start` was the size before the head. */
  leave(object: object, start: number): void;
}

/** An object that is being read. It has names, or iterators, or is an array. */
interface Open {
  readonly object: object;
  /** The object that contains it. */
  readonly outer: Open | undefined;
  readonly depth: number;
  /** The size of the sink before its head. */
  readonly start: number;
  names: readonly string[] | undefined;
  /** The sink checks its properties, or they need no check. */
  isUnchecked: boolean;
  /** Of a map. */
  keys: Iterator<unknown> | undefined;
  /** Of a map or a set, or those that come before the properties. */
  values: Iterator<unknown> | undefined;
  /** The next of its values; negative before the properties. The keys of a map count as values. */
  at: number;
  length: number;
}

/** Doesn't recurse, so that depth is not limited by the stack, and it can stop at any value. */
export class ValueWalker {
  readonly #value: unknown;
  readonly #purpose: Purpose;
  readonly #sink: Sink;
  /** The innermost open object, the innermost shallow one, and those that are not shallow. */
  #top: Open | undefined;
  #shallow: Open | undefined;
  #deep: Set<object> | undefined;
  #hasBegun = false;

  constructor(value: unknown, purpose: Purpose, sink: Sink) {
    this.#value = value;
    this.#purpose = purpose;
    this.#sink = sink;
  }

  /** Goes on until the sink is full. Returns whether that was all. Throws `ValueError`. */
  walk(): boolean {
    try {
      if (!this.#hasBegun) this.#start();
      for (let top = this.#top; top !== undefined; top = this.#top) {
        const hasNames = top.names !== undefined && top.at >= 0;
        const inner = hasNames ? this.#passProperties(top) : this.#passItems(top);
        if (inner !== undefined) this.#visit(inner);
        else if (top.at >= top.length) this.#end(top);
        else if (this.#sink.isFull) return false;
      }
      return true;
    } catch (error) {
      if (error instanceof ValueError) throw error;
      // A proxy, or an object that only has the prototype of a supported class.
      this.#refuse("an object that can't be read");
    }
  }

  #start(): void {
    this.#hasBegun = true;
    if (isPrimitive(this.#value)) this.#sink.leaf(this.#value);
    else this.#visit(this.#value);
  }

  /** Passes primitives and records on while the sink takes them. Returns the first other value. */
  #passItems(top: Open): unknown {
    const sink = this.#sink;
    const end = top.at < 0 ? 0 : top.length;
    while (top.at < end && !sink.isFull) {
      const item = this.#nextItem(top);
      if (!this.#pass(top, item)) return item;
    }
    return undefined;
  }

  #nextItem(top: Open): unknown {
    const { object, keys, values } = top;
    const at = top.at++;
    if (keys !== undefined && (at & 1) === 0) return keys.next().value;
    if (values !== undefined) return values.next().value;
    const item: unknown = (object as readonly unknown[])[at];
    if (item === undefined && !(at in object)) {
      this.#refuse("a hole in an array", "use null", `[${at}]`);
    }
    return item;
  }

  /** Like `passItems`. */
  #passProperties(top: Open): unknown {
    const sink = this.#sink;
    const { object } = top;
    const names = top.names as readonly string[];
    while (top.at < names.length && !sink.isFull) {
      if (top.isUnchecked && (top.at + 1) % PREFETCHED === 0) prefetch(object, names, top.at);
      const name = names[top.at++] as string;
      const value = top.isUnchecked ? Reflect.get(object, name) : this.#plainValue(object, name);
      sink.name(name);
      if (!this.#pass(top, value)) return value;
    }
    return undefined;
  }

  /** False if the value must be walked. */
  #pass(top: Open, value: unknown): boolean {
    const sink = this.#sink;
    if (!isPrimitive(value)) return top.length >= RECORDS_MIN && sink.record?.(value) === true;
    sink.leaf(value);
    return true;
  }

  #plainValue(object: object, name: string): unknown {
    const property = Object.getOwnPropertyDescriptor(object, name);
    return isPlain(property) ? property.value : this.#refuse(...notPlain(name));
  }

  #visit(value: unknown): void {
    const { isState } = this.#purpose;
    if (isEntered(value) || (value === Array.prototype && !isState)) this.#begin(value as object);
    else if (isState && format.BUILT_INS.includes(value)) this.#sink.leaf(value);
    else {
      // Only for the path.
      this.#push(value as object);
      this.#refuse(describe(value));
    }
  }

  #begin(object: object): void {
    if (!this.#sink.enter(object)) return;
    const isCircular = this.#isOpen(object);
    const top = this.#push(object);
    if (isCircular) this.#refuse("an object that refers to itself", "store an id instead");
    if (top.depth > SHALLOW) this.#descend(top);
    else this.#shallow = top;
    const tag = format.tagOf(object);
    if (tag === format.OBJECT) this.#beginProperties(top, tag);
    else if (this.#purpose.isState && isIrregular(object, tag)) this.#beginIrregular(top, tag);
    else this.#beginRegular(top, tag);
  }

  #push(object: object): Open {
    const outer = this.#top;
    this.#top = {
      object,
      outer,
      depth: (outer?.depth ?? 0) + 1,
      start: this.#sink.size,
      names: undefined,
      isUnchecked: false,
      keys: undefined,
      values: undefined,
      at: 0,
      length: 0,
    };
    return this.#top;
  }

  #isOpen(object: object): boolean {
    for (let open = this.#shallow; open !== undefined; open = open.outer) {
      if (open.object === object) return true;
    }
    return this.#top !== this.#shallow && this.#deep?.has(object) === true;
  }

  #descend({ object, depth }: Open): void {
    const { depthMax = format.DEPTH_MAX, isState } = this.#purpose;
    if (depth > depthMax && !isState) {
      this.#refuse(`an object nested in ${depthMax} others`, "use a flat list with ids");
    }
    this.#deep ??= new Set();
    this.#deep.add(object);
  }

  #end({ object, outer, depth, start }: Open): void {
    if (depth > SHALLOW) this.#deep?.delete(object);
    else this.#shallow = outer;
    this.#top = outer;
    this.#sink.leave(object, start);
  }

  #beginRegular(top: Open, tag: number | undefined): void {
    const { object } = top;
    if (tag === format.ARRAY) this.#beginArray(top);
    else if (tag === format.MAP || tag === format.SET) this.#beginCollection(top, tag);
    else if (tag === format.BARE_OBJECT) this.#beginProperties(top, tag);
    else if (tag === format.DATE) this.#sink.head(tag, format.timeOf(object));
    else if (tag === format.BYTES || (this.#purpose.takesBuffers && isBuffer(object))) {
      this.#sink.head(format.BYTES, object as Uint8Array);
    } else this.#refuse(describe(object), REMEDIES.get(describe(object)));
  }

  #beginIrregular(top: Open, tag: number | undefined): void {
    const { object } = top;
    const length = Array.isArray(object) ? object.length : undefined;
    const prototype: unknown = tag === format.ARRAY ? undefined : Object.getPrototypeOf(object);
    top.values = [length, prototype].values();
    top.at = -2;
    this.#beginProperties(top, format.IRREGULAR);
  }

  #beginProperties(top: Open, tag: number): void {
    const { object } = top;
    const needsNoCheck = this.#sink.checksProperties === true || this.#purpose.isPlain === true;
    top.isUnchecked = tag === format.OBJECT && needsNoCheck;
    const flaw = top.isUnchecked ? undefined : symbolIn(object);
    if (flaw !== undefined) this.#refuse(...flaw);
    const hasLength = tag === format.IRREGULAR && Array.isArray(object);
    const isEnumerated = hasLength || top.isUnchecked;
    top.names = isEnumerated ? Object.keys(object) : Object.getOwnPropertyNames(object);
    if (this.#purpose.isSorted) top.names = top.names.toSorted();
    top.length = top.names.length;
    if (this.#purpose.isState) noteNames(object, top.names);
    this.#sink.head(tag, top.names);
  }

  #beginArray(top: Open): void {
    const array = top.object as readonly unknown[];
    const { isState, isWrapped } = this.#purpose;
    const isKnownPlain = isState || this.#purpose.isPlain || (isWrapped && top.depth === 1);
    if (!isKnownPlain && Object.values(array).length > array.length) {
      this.#refuse("an array with named properties", "use an object");
    }
    top.length = array.length;
    this.#sink.head(format.ARRAY, top.length);
  }

  #beginCollection(top: Open, tag: number): void {
    const collection = top.object as ReadonlyMap<unknown, unknown>;
    // `map[key] = value` is an easy mistake. Allow functions, which some libraries add to forbid
    // changes.
    if (Object.values(collection).some((value) => typeof value !== "function")) {
      const remedy = tag === format.MAP ? "use set(key, value)" : "use add(value)";
      this.#refuse(`${describe(collection)} with named properties`, remedy);
    }
    const { size } = collection;
    if (tag === format.MAP) top.keys = collection.keys();
    top.values = collection.values();
    top.length = tag === format.MAP ? 2 * size : size;
    this.#sink.head(tag, size);
  }

  /** Throws for the innermost open object, or for `place` in it. */
  #refuse(what: string, remedy: string = this.#purpose.remedy, place = ""): never {
    const { root, refusal, isWrapped = false } = this.#purpose;
    const objects: object[] = [];
    for (let open = this.#top; open !== undefined; open = open.outer) objects.push(open.object);
    if (isWrapped) objects.pop();
    objects.reverse();
    throw new ValueError(pathOf(root, objects) + place, `${what} ${refusal}; ${remedy}`);
  }
}

/** Whether a value in a state goes to `enter`, not to `leaf`. */
export function isEntered(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  return value !== Object.prototype && value !== Array.prototype;
}

/** Except symbols. */
export function isPrimitive(value: unknown): boolean {
  if (typeof value === "string" || typeof value === "number") return true;
  if (typeof value === "object") return value === null;
  return typeof value !== "function" && typeof value !== "symbol";
}

/**
 * Each look-up in a very wide object misses the processor's cache several times. In a loop that
 * does nothing else, those misses overlap, and the walk then finds the properties in the cache.
 */
function prefetch(object: object, names: readonly string[], from: number): void {
  const end = Math.min(from + PREFETCHED, names.length);
  for (let at = from; at < end; at++) Reflect.get(object, names[at] as string);
}

function isBuffer(object: object): boolean {
  return format.classOf(object)?.name === "Buffer";
}

/** What `object[name] = value` can make of an object or array, with a name from an input. */
function isIrregular(object: object, tag: number | undefined): boolean {
  if (!Array.isArray(object)) return tag === undefined && format.inheritsData(object);
  if (tag !== format.ARRAY) return tag === format.BARE_OBJECT || format.inheritsData(object);
  if (Object.values(object).length !== object.length) return true;
  // As many named properties as holes.
  for (let at = 0; at < object.length; at++) if (!(at in object)) return true;
  return false;
}
