/** Encodes values in chunks. Format: docs/reference/value-format.md. */

import { describe, type Purpose, pathOf, propertyPath, ValueError } from "./value-errors.ts";
import * as format from "./value-format.ts";

/** Takes one or two milliseconds to encode. */
const CHUNK_BYTES = 64 << 10;
const BUFFER_BYTES = 80 << 10;
/**
 * Growing a map of a million objects blocks the process for 100 ms, so several smaller maps are
 * used.
 */
const MAP_SIZE_MAX = 1 << 19;
/** NaN has many bit patterns, but equal values must have equal bytes. */
const NAN_BYTES = Uint8Array.of(0, 0, 0, 0, 0, 0, 0xf8, 0x7f);

/** Converts a number to its 8 bytes. */
const double = new DataView(new ArrayBuffer(8));
const doubleBytes = new Uint8Array(double.buffer);

/** Memory that the next writer uses, as allocating costs more than writing a small value. */
let spare: Uint8Array | undefined;

const REMEDIES: ReadonlyMap<string, string> = new Map([
  ["a Buffer", "use new Uint8Array(buffer)"],
  ["an ArrayBuffer", "use new Uint8Array(buffer)"],
  ["a Promise", "await it first"],
]);

/** The number of an object that hasn't ended yet. */
const OPEN = -1;
const NOTHING: Iterator<never> = [][Symbol.iterator]();

/** Writes the content of an object, and yields each value in it that isn't written at once. */
type Content = Iterator<unknown, void>;

type Flat = string | number | boolean | null | undefined;

/** For a tag with its number, at most. */
const HEAD_BYTES = 16;

/** Whether it is the wrapper of a call or an answer that needs no checks and fits a chunk. */
export function isFlat(value: unknown, { isWrapped }: Purpose): value is readonly Flat[] {
  if (isWrapped !== true) return false;
  let bytes = HEAD_BYTES;
  for (const item of value as readonly unknown[]) {
    if (typeof item === "string") bytes += 2 * item.length;
    else if (typeof item !== "number" && !format.CONSTANTS.includes(item)) return false;
    bytes += HEAD_BYTES;
  }
  return bytes < CHUNK_BYTES;
}

export class ValueWriter {
  readonly #purpose: Purpose;
  #buffer: Uint8Array;
  #at = 0;
  /** The value being written and the objects that contain it, outermost first. */
  readonly #path: unknown[] = [];
  /** What is left to write of these objects. */
  readonly #open: Content[] = [];
  /** Numbers of all objects written so far, newest map first. */
  readonly #objects = [new Map<object, number>()];
  #objectCount = 0;
  readonly #names = new Map<string, number>();

  constructor(purpose: Purpose) {
    this.#purpose = purpose;
    this.#buffer = spare ?? new Uint8Array(BUFFER_BYTES);
    spare = undefined;
  }

  /** Throws `ValueError`. Doesn't recurse, so that depth is not limited by the stack. */
  *write(value: unknown): Generator<Uint8Array, void, void> {
    this.#head(this.#purpose.isState ? format.STATE_FORMAT_BYTE : format.FORMAT_BYTE);
    try {
      this.#begin(value);
      for (let content = this.#open.at(-1); content !== undefined; content = this.#open.at(-1)) {
        const next = content.next();
        if (next.done) this.#end();
        else {
          if (this.#at >= CHUNK_BYTES) yield this.#take();
          this.#begin(next.value);
        }
      }
    } catch (error) {
      if (error instanceof ValueError) throw error;
      // A proxy, or an object that only has the prototype of a supported class.
      this.#refuse("an object that can't be read");
    }
    yield this.#finish();
  }

  /** The same bytes as from `write`, in a fraction of the time. */
  writeFlat(values: readonly Flat[]): Uint8Array {
    this.#head(format.FORMAT_BYTE);
    this.#head(format.ARRAY, values.length);
    for (const value of values) this.#writeLeaf(value);
    return this.#finish();
  }

  #finish(): Uint8Array {
    const last = this.#take();
    if (this.#buffer.length === BUFFER_BYTES) spare = this.#buffer;
    return last;
  }

  #begin(value: unknown): void {
    if (this.#writeLeaf(value)) return;
    const object = value as object;
    const number = this.#numberOf(object);
    if (number !== undefined && number !== OPEN) {
      this.#head(format.REFERENCE, number);
      return;
    }
    this.#path.push(object);
    if (number === OPEN) this.#refuse("an object that refers to itself", "store an id instead");
    const { depthMax = format.DEPTH_MAX, isState } = this.#purpose;
    if (this.#path.length > depthMax && !isState) {
      this.#refuse(`an object nested in ${depthMax} others`, "use a flat list with ids");
    }
    if (this.#objects[0]?.size === MAP_SIZE_MAX) this.#objects.unshift(new Map());
    this.#objects[0]?.set(object, OPEN);
    this.#open.push(this.#writeObject(object));
  }

  #end(): void {
    this.#open.pop();
    if (this.#objects[0]?.size === MAP_SIZE_MAX) this.#objects.unshift(new Map());
    this.#objects[0]?.set(this.#path.pop() as object, this.#objectCount++);
  }

  /**
   * Writes a value without nested values, avoiding the cost of a generator. Returns false if it has
   * nested values, or if a chunk must be read first.
   */
  #writeLeaf(value: unknown): boolean {
    if (this.#at >= CHUNK_BYTES) return false;
    if (typeof value === "string") this.#string(value);
    else if (typeof value === "number") this.#number(value);
    else if (typeof value === "bigint") this.#text(format.BIGINT, String(value));
    else if (format.CONSTANTS.includes(value)) this.#head(format.CONSTANTS.indexOf(value));
    else if (typeof value === "object" && !this.#isPrototype(value)) return false;
    else if (this.#purpose.isState && format.BUILT_INS.includes(value)) {
      this.#head(format.BUILT_IN, format.BUILT_INS.indexOf(value));
    } else {
      this.#path.push(value);
      this.#refuse(describe(value));
    }
    return true;
  }

  #isPrototype(value: unknown): boolean {
    if (value === Object.prototype) return true;
    return value === Array.prototype && this.#purpose.isState === true;
  }

  #writeObject(object: object): Content {
    const tag = format.tagOf(object);
    const { isState, takesBuffers } = this.#purpose;
    if (isState && isIrregular(object, tag)) return this.#writeIrregular(object, tag);
    switch (tag) {
      case format.OBJECT:
      case format.BARE_OBJECT:
        return this.#writeProperties(tag, object);
      case format.ARRAY:
        return this.#writeArray(object as readonly unknown[]);
      case format.MAP:
      case format.SET:
        return this.#writeCollection(tag, object as ReadonlyMap<unknown, unknown>);
      case format.DATE:
        this.#double(format.DATE, format.timeOf(object));
        return NOTHING;
      case format.BYTES:
        this.#bytes(format.BYTES, object as Uint8Array);
        return NOTHING;
      default:
        if (!takesBuffers || describe(object) !== "a Buffer") {
          this.#refuse(describe(object), REMEDIES.get(describe(object)));
        }
        this.#bytes(format.BYTES, object as Uint8Array);
        return NOTHING;
    }
  }

  #writeIrregular(object: object, tag: number | undefined): Content {
    const length = Array.isArray(object) ? object.length : undefined;
    const prototype: unknown = tag === format.ARRAY ? undefined : Object.getPrototypeOf(object);
    return this.#writeProperties(format.IRREGULAR, object, [length, prototype]);
  }

  /** `first` are values that come before the properties. */
  *#writeProperties(tag: number, object: object, first?: readonly unknown[]): Content {
    if (Object.getOwnPropertySymbols(object).length > 0) {
      this.#refuse("a property named by a symbol", "use a string as its name");
    }
    const hasLength = first !== undefined && Array.isArray(object);
    const names = hasLength ? Object.keys(object) : Object.getOwnPropertyNames(object);
    this.#head(tag, names.length);
    if (first !== undefined) yield* first;
    for (const name of names) {
      const property = Object.getOwnPropertyDescriptor(object, name);
      if (property?.enumerable !== true || !("value" in property)) {
        const remedy = "use a plain property";
        this.#refuse("a getter, setter or hidden property", remedy, propertyPath(name));
      }
      this.#name(name);
      if (!this.#writeLeaf(property.value)) yield property.value;
    }
  }

  *#writeArray(array: readonly unknown[]): Content {
    if (Object.values(array).length > array.length) {
      this.#refuse("an array with named properties", "use an object");
    }
    this.#head(format.ARRAY, array.length);
    for (let at = 0; at < array.length; at++) {
      if (!(at in array)) this.#refuse("a hole in an array", "use null", `[${at}]`);
      if (!this.#writeLeaf(array[at])) yield array[at];
    }
  }

  *#writeCollection(
    tag: number,
    collection: ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>,
  ): Content {
    // `map[key] = value` is an easy mistake. Allow functions, which some libraries add to forbid
    // changes.
    if (Object.values(collection).some((value) => typeof value !== "function")) {
      const remedy = tag === format.MAP ? "use set(key, value)" : "use add(value)";
      this.#refuse(`${describe(collection)} with named properties`, remedy);
    }
    this.#head(tag, collection.size);
    for (const [key, value] of collection.entries()) {
      if (!this.#writeLeaf(key)) yield key;
      if (tag === format.MAP && !this.#writeLeaf(value)) yield value;
    }
  }

  /** Throws for the last value in the path, or for `place` in it. */
  #refuse(what: string, remedy: string = this.#purpose.remedy, place = ""): never {
    const { root, refusal, isWrapped = false } = this.#purpose;
    const path = pathOf(root, isWrapped ? this.#path.slice(1) : this.#path) + place;
    throw new ValueError(path, `${what} ${refusal}; ${remedy}`);
  }

  #numberOf(object: object): number | undefined {
    for (const numbers of this.#objects) {
      const number = numbers.get(object);
      if (number !== undefined) return number;
    }
    return undefined;
  }

  /** Writes a name as a string the first time, then as a number. */
  #name(name: string): void {
    const number = this.#names.get(name);
    if (number !== undefined) this.#head(format.WHOLE, number);
    else this.#string(name);
    if (number === undefined && this.#names.size < format.NAMES_MAX) {
      this.#names.set(name, this.#names.size);
    }
  }

  #number(value: number): void {
    const isCount = value >= 0 && Number.isSafeInteger(value) && !Object.is(value, -0);
    if (isCount) this.#head(format.WHOLE, value);
    else this.#double(format.DOUBLE, value);
  }

  #double(tag: number, value: number): void {
    this.#head(tag);
    double.setFloat64(0, value, true);
    this.#buffer.set(Number.isNaN(value) ? NAN_BYTES : doubleBytes, this.#at);
    this.#at += 8;
  }

  /** Writes one byte per UTF-16 unit, or two if one of them doesn't fit. */
  #string(text: string): void {
    const start = this.#at;
    if (this.#text(format.TEXT, text) <= 0xff) return;
    this.#at = start;
    this.#head(format.WIDE_TEXT, 2 * text.length);
    this.#reserve(2 * text.length);
    for (let nth = 0; nth < text.length; nth++) {
      const unit = text.charCodeAt(nth);
      this.#buffer[this.#at++] = unit;
      this.#buffer[this.#at++] = unit >>> 8;
    }
  }

  /** Writes the low byte of each unit. Returns all bits that occur in them. */
  #text(tag: number, text: string): number {
    this.#head(tag, text.length);
    this.#reserve(text.length);
    let bits = 0;
    for (let nth = 0; nth < text.length; nth++) {
      const unit = text.charCodeAt(nth);
      bits |= unit;
      this.#buffer[this.#at++] = unit;
    }
    return bits;
  }

  #bytes(tag: number, bytes: Uint8Array): void {
    this.#head(tag, bytes.length);
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Writes a tag and a count, with 7 bits per byte, low bits first. */
  #head(tag: number, count?: number): void {
    this.#reserve(format.HEAD_BYTES);
    this.#buffer[this.#at++] = tag;
    if (count === undefined) return;
    let rest = count;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) {
      this.#buffer[this.#at++] = (rest % 0x80) | 0x80;
    }
    this.#buffer[this.#at++] = rest;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#buffer.length) return;
    const larger = new Uint8Array(2 * (this.#at + length));
    larger.set(this.#buffer.subarray(0, this.#at));
    this.#buffer = larger;
  }

  /** Returns a copy of what was written, and starts again. */
  #take(): Uint8Array {
    const taken = this.#buffer.slice(0, this.#at);
    this.#at = 0;
    return taken;
  }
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
