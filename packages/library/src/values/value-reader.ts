/** Decodes values. Format: docs/internals/value-format.md. */

import { concatBytes } from "@holdfast/replica";
import { latin1Name, latin1Text, wideText } from "./value-bytes.ts";
import { ValueBytesError } from "./value-errors.ts";
import * as format from "./value-format.ts";

/** Converts 8 bytes to their number. */
const double = new DataView(new ArrayBuffer(8));

/** An object whose values are being read. */
interface Open {
  object: object;
  readonly tag: number;
  /** Values that it still gets, keys included. */
  left: number;
  key: unknown;
  /** Only with `IRREGULAR`: its length and its prototype, as far as they have been read. */
  readonly first: unknown[] | undefined;
  /** The object that contains it. */
  readonly outer: Open | undefined;
}

/** Doesn't recurse, so that depth is not limited by the stack. Throws `ValueBytesError`. */
export class ValueReader {
  #bytes: Uint8Array;
  #at = 0;
  /** Chunks that follow `#bytes`, and how many more bytes the next value needs. */
  #waiting: Uint8Array[] | undefined;
  #missing = 0;
  readonly #objects: object[] = [];
  readonly #names: string[] = [];
  /** The innermost object that contains the next value. */
  #open: Open | undefined;
  #depth = 0;
  readonly #takesStates: boolean;
  /** Undefined before the first byte. */
  #isState: boolean | undefined;
  #isWhole = false;
  #value: unknown;

  /** Without `takesStates`, the bytes must have version 1. */
  constructor(bytes: Uint8Array, takesStates: boolean) {
    this.#bytes = bytes;
    this.#takesStates = takesStates;
  }

  /** Allocates memory only for bytes that have arrived, whatever length was announced. */
  push(chunk: Uint8Array): void {
    this.#waiting ??= [];
    this.#waiting.push(chunk);
    this.#missing -= chunk.length;
    if (this.#missing <= 0) this.#read(false);
  }

  /** There are no more bytes. Returns the value. */
  end(): unknown {
    this.#read(true);
    return this.#value;
  }

  #read(isEnd: boolean): void {
    if (this.#waiting !== undefined) {
      this.#bytes = concatBytes([this.#bytes.subarray(this.#at), ...this.#waiting]);
      this.#at = 0;
      this.#waiting = undefined;
    }
    try {
      if (this.#isState === undefined && (isEnd || this.#has(1))) this.#start();
      while (!this.#isWhole) if (!this.#readNext(isEnd)) return;
      if (this.#at < this.#bytes.length) throw damaged("there are more after the end");
    } catch (cause) {
      if (cause instanceof ValueBytesError) throw cause;
      // Invalid digits in a bigint, or a string that is too long.
      throw damaged("they are not a valid value", { cause });
    }
  }

  #start(): void {
    const first = this.#bytes[this.#at++] ?? endsEarly();
    this.#isState = this.#takesStates && first === format.STATE_FORMAT_BYTE;
    if (!this.#isState && first !== format.FORMAT_BYTE) throw otherFormat(first);
  }

  /** Reads a value, or the start of an object. False if its bytes are still to come. */
  #readNext(isEnd: boolean): boolean {
    if (!isEnd && !this.#has(format.HEAD_BYTES)) return false;
    const start = this.#at;
    const tag = this.#bytes[this.#at++] ?? endsEarly();
    const count = tag < format.WHOLE ? 0 : this.#count();
    if (!isEnd && tag > format.WHOLE && tag < format.ARRAY && !this.#has(count)) {
      this.#at = start;
      return false;
    }
    if (tag < format.ARRAY) this.#add(this.#leafAt(tag, count));
    else if (tag > format.REFERENCE && !this.#isState) known(undefined);
    else if (tag === format.REFERENCE) this.#add(known(this.#objects[count]));
    else if (tag === format.BUILT_IN) this.#add(known(format.BUILT_INS[count]));
    else this.#begin(tag, count);
    return true;
  }

  #begin(tag: number, count: number): void {
    const isTooDeep = this.#depth >= format.ANSWER_DEPTH_MAX && !this.#isState;
    if (isTooDeep) throw damaged("too many objects are nested");
    const object = emptyOf(tag);
    const first = tag === format.IRREGULAR ? [] : undefined;
    const left = (tag >= format.MAP ? 2 * count : count) + (first === undefined ? 0 : 2);
    if (left === 0) this.#add(this.#keep(object));
    else {
      this.#open = { object, tag, left, key: undefined, first, outer: this.#open };
      this.#depth++;
    }
  }

  /** Adds a value to the innermost object, and each object that this completes to the next. */
  #add(last: unknown): void {
    let value = last;
    for (let open = this.#open; open !== undefined; open = open.outer) {
      if (open.first !== undefined && open.first.length < 2) addFirst(open, open.first, value);
      else if (open.tag >= format.MAP && (open.left & 1) === 0) {
        open.key = this.#keyOf(open.tag, value);
      } else add(open, value);
      if (--open.left > 0) return;
      this.#open = open.outer;
      this.#depth--;
      value = this.#keep(completed(open));
    }
    this.#value = value;
    this.#isWhole = true;
  }

  #leafAt(tag: number, count: number): unknown {
    if (tag === format.WHOLE) return count;
    if (tag < format.DOUBLE) return format.CONSTANTS[tag];
    const bytes = this.#bytes;
    const start = this.#at;
    const end = start + (tag < format.WHOLE ? 8 : count);
    if (end > bytes.length) endsEarly();
    this.#at = end;
    switch (tag) {
      case format.TEXT:
        return this.#isAtName ? latin1Name(bytes, start, end) : latin1Text(bytes, start, end);
      case format.DOUBLE:
        return doubleAt(bytes, start);
      case format.DATE:
        return this.#keep(format.dateOf(doubleAt(bytes, start)));
      case format.BIGINT:
        return BigInt(latin1Text(bytes, start, end));
      case format.WIDE_TEXT:
        if (count % 2 === 1) throw damaged("a string ends within a character");
        return wideText(bytes, start, end);
      default:
        // Copy, so that the application can't change the log through a command.
        return this.#keep(new Uint8Array(bytes.subarray(start, end)));
    }
  }

  /** Also in the outermost list, which in calls and packets has names of commands. */
  get #isAtName(): boolean {
    const open = this.#open;
    if (open?.tag === format.ARRAY) return this.#depth === 1;
    return open !== undefined && open.tag >= format.OBJECT && (open.left & 1) === 0;
  }

  /** Names are strings the first time, then numbers. */
  #keyOf(tag: number, value: unknown): unknown {
    if (tag === format.MAP) return value;
    if (typeof value === "number") return known(this.#names[value]);
    if (typeof value !== "string") throw damaged("a property name is not a string");
    if (this.#names.length < format.NAMES_MAX) this.#names.push(value);
    return value;
  }

  #keep(object: object): object {
    this.#objects.push(object);
    return object;
  }

  #count(): number {
    let count = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
      byte = this.#bytes[this.#at++] ?? endsEarly();
      count += (byte & 0x7f) * scale;
    }
    if (!Number.isSafeInteger(count)) throw damaged("a number is out of range");
    return count;
  }

  #has(length: number): boolean {
    this.#missing = this.#at + length - this.#bytes.length;
    return this.#missing <= 0;
  }
}

function doubleAt(bytes: Uint8Array, start: number): number {
  for (let nth = 0; nth < 8; nth++) double.setUint8(nth, bytes[start + nth] as number);
  return double.getFloat64(0, true);
}

function emptyOf(tag: number): object {
  if (tag === format.OBJECT || tag === format.IRREGULAR) return {};
  if (tag === format.ARRAY) return [];
  if (tag === format.MAP) return new Map();
  if (tag === format.SET) return new Set();
  return known(tag === format.BARE_OBJECT ? Object.create(null) : undefined);
}

function addFirst(open: Open, first: unknown[], value: unknown): void {
  if (first.push(value) === 1 && typeof value === "number") open.object = new Array(value);
}

function completed({ object, tag, first }: Open): object {
  // An array that has grown has space for 17 more items, which would double the heap of a state.
  if (tag === format.ARRAY) return (object as unknown[]).slice();
  // The prototype comes last, as its properties must not affect the assignments.
  const prototype = first?.[1];
  return prototype === undefined ? object : Object.setPrototypeOf(object, prototype);
}

function add({ object, tag, key }: Open, value: unknown): void {
  if (tag === format.ARRAY) (object as unknown[]).push(value);
  else if (tag === format.SET) (object as Set<unknown>).add(value);
  else if (tag === format.MAP) (object as Map<unknown, unknown>).set(key, value);
  else if (key !== "__proto__") (object as Record<string, unknown>)[key as string] = value;
  else {
    // Assigning to it would change the prototype.
    const property = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(object, key, property);
  }
}

function known<T>(found: T | undefined): T {
  if (found === undefined) throw damaged("they have an unknown tag, object or name");
  return found;
}

function otherFormat(first: number): ValueBytesError {
  const message =
    first < 0x80
      ? "The bytes of a value were written by another codec: did the machine use its own?"
      : `The bytes of a value have version ${first & 0x7f}, which this release can't read here`;
  return new ValueBytesError("HOLDFAST_VALUE_FORMAT", message);
}

function endsEarly(): never {
  throw damaged("they end too early");
}

function damaged(reason: string, options?: { readonly cause: unknown }): ValueBytesError {
  const message = `The bytes of a value are damaged: ${reason}`;
  return new ValueBytesError("HOLDFAST_VALUE_DAMAGED", message, options);
}
