/** Decodes values. Format: docs/reference/value-format.md. */

import { joined, latin1Text, wideText } from "./value-bytes.ts";
import { ValueBytesError } from "./value-errors.ts";
import * as format from "./value-format.ts";

/**
 * Up to this length, a slice of a string is a copy. Longer slices would keep the whole string in
 * memory.
 */
const SLICE_MAX = 12;
/** Bytes that become text at once. Not all, because most of a large value may be binary. */
const WINDOW = 1024;

const EMPTY = new Map<number, () => object>([
  [format.ARRAY, () => []],
  [format.SET, () => new Set()],
  [format.MAP, () => new Map()],
  [format.OBJECT, () => ({})],
  [format.BARE_OBJECT, () => Object.create(null)],
  [format.IRREGULAR, () => ({})],
]);

const NONE = new Uint8Array();

/** Gets a chunk at each `yield`, then undefined after the last one. */
type Reading<T> = Generator<void, T, Uint8Array | undefined>;

/** An object whose values are being read. */
interface Open {
  object: object;
  readonly tag: number;
  /** Values that it still gets, keys included. */
  left: number;
  key: unknown;
  /** Only with `IRREGULAR`: its length and its prototype, as far as they have been read. */
  readonly first: unknown[] | undefined;
}

export class ValueReader {
  #bytes: Uint8Array;
  /** Created lazily: creating them takes longer than reading a small value. */
  #madeView: DataView | undefined;
  #window = "";
  #windowAt = 0;
  #at = 0;
  /** True once there are no more chunks. */
  #isEnd: boolean;
  readonly #objects: object[] = [];
  readonly #names: string[] = [];
  /** The objects that contain the next value, outermost first. */
  readonly #open: Open[] = [];
  readonly #takesStates: boolean;
  #isState = false;

  /**
   * With `isEnd`, `bytes` is the whole input, and `read` never yields. Without `takesStates`, it
   * must have version 1.
   */
  constructor(bytes: Uint8Array, isEnd: boolean, takesStates = false) {
    this.#bytes = bytes;
    this.#isEnd = isEnd;
    this.#takesStates = takesStates;
  }

  /** Throws `ValueBytesError`. */
  *read(): Reading<unknown> {
    try {
      if (!this.#has(1)) yield* this.#need(1);
      const first = this.#byte();
      this.#isState = this.#takesStates && first === format.STATE_FORMAT_BYTE;
      if (!this.#isState) checkFormat(first);
      const value = yield* this.#read();
      if (!this.#has(1)) yield* this.#need(1);
      if (this.#at < this.#bytes.length) throw damaged("there are more after the end");
      return value;
    } catch (cause) {
      if (cause instanceof ValueBytesError) throw cause;
      // Invalid digits in a bigint, or a string that is too long.
      throw damaged("they are not a valid value", { cause });
    }
  }

  /** Doesn't recurse, so that depth is not limited by the stack. */
  *#read(): Reading<unknown> {
    const whole: unknown[] = [];
    this.#open.push({ object: whole, tag: format.ARRAY, left: 1, key: 0, first: undefined });
    while (whole.length === 0) {
      if (!this.#has(format.HEAD_BYTES)) yield* this.#need(format.HEAD_BYTES);
      const tag = this.#byte();
      const count = tag < format.WHOLE ? 0 : this.#count();
      const hasBytes = tag > format.WHOLE && tag < format.ARRAY;
      if (hasBytes && !this.#has(count)) yield* this.#need(count);
      this.#take(tag, count);
    }
    return whole[0];
  }

  #take(tag: number, count: number): void {
    if (tag > format.REFERENCE && !this.#isState) known(undefined);
    if (tag < format.ARRAY) this.#add(this.#leafAt(tag, count));
    else if (tag === format.REFERENCE) this.#add(known(this.#objects[count]));
    else if (tag === format.BUILT_IN) this.#add(known(format.BUILT_INS[count]));
    else this.#begin(tag, count);
  }

  #begin(tag: number, count: number): void {
    const isTooDeep = this.#open.length > format.ANSWER_DEPTH_MAX && !this.#isState;
    if (isTooDeep) throw damaged("too many objects are nested");
    const object = known(EMPTY.get(tag))();
    const first = tag === format.IRREGULAR ? [] : undefined;
    const left = (tag >= format.MAP ? 2 * count : count) + (first === undefined ? 0 : 2);
    if (left === 0) this.#add(this.#keep(object));
    else this.#open.push({ object, tag, left, key: undefined, first });
  }

  /** Adds a value to the innermost object, and each object that this completes to the next. */
  #add(last: unknown): void {
    for (let value = last; ; ) {
      const open = known(this.#open.at(-1));
      if (open.first !== undefined && open.first.length < 2) addFirst(open, open.first, value);
      else if (open.tag >= format.MAP && open.left % 2 === 0) {
        open.key = this.#keyOf(open.tag, value);
      } else add(open, value);
      if (--open.left > 0 || this.#open.length === 1) return;
      this.#open.pop();
      value = this.#keep(completed(open));
    }
  }

  #leafAt(tag: number, count: number): unknown {
    if (tag < format.CONSTANTS.length) return format.CONSTANTS[tag];
    if (tag === format.WHOLE) return count;
    const start = this.#at;
    this.#at += tag < format.WHOLE ? 8 : count;
    if (this.#at > this.#bytes.length) throw damaged("they end too early");
    switch (tag) {
      case format.DOUBLE:
        return this.#view.getFloat64(start, true);
      case format.DATE:
        return this.#keep(format.dateOf(this.#view.getFloat64(start, true)));
      case format.BIGINT:
        return BigInt(latin1Text(this.#bytes, start, this.#at));
      case format.TEXT:
        if (count <= SLICE_MAX) return this.#shortText(start, this.#at);
        return latin1Text(this.#bytes, start, this.#at);
      case format.WIDE_TEXT:
        return wideText(this.#view, start, this.#at);
      default:
        // Copy, so that the application can't change the log through a command.
        return this.#keep(new Uint8Array(this.#bytes.subarray(start, this.#at)));
    }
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
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.#byte();
      count += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
    }
    if (!Number.isSafeInteger(count)) throw damaged("a number is out of range");
    return count;
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw damaged("they end too early");
    return byte;
  }

  /** Whether `length` bytes are available, or no more will come. */
  #has(length: number): boolean {
    return this.#isEnd || this.#at + length <= this.#bytes.length;
  }

  /**
   * Waits for `length` bytes. Allocates memory only for bytes that have arrived, whatever length
   * was announced.
   */
  *#need(length: number): Reading<void> {
    const chunks: Uint8Array[] = [this.#bytes.subarray(this.#at)];
    let missing = this.#at + length - this.#bytes.length;
    while (missing > 0 && !this.#isEnd) {
      const chunk = yield;
      this.#isEnd = chunk === undefined;
      chunks.push(chunk ?? NONE);
      missing -= chunk?.length ?? 0;
    }
    this.#bytes = joined(chunks);
    this.#madeView = undefined;
    this.#window = "";
    this.#at = 0;
  }

  get #view(): DataView {
    this.#madeView ??= viewOf(this.#bytes);
    return this.#madeView;
  }

  /** Slicing one longer string is the fastest way to read short ones. */
  #shortText(start: number, end: number): string {
    if (start < this.#windowAt || end > this.#windowAt + this.#window.length) {
      this.#windowAt = start;
      this.#window = latin1Text(this.#bytes, start, Math.min(start + WINDOW, this.#bytes.length));
    }
    return this.#window.slice(start - this.#windowAt, end - this.#windowAt);
  }
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

function addFirst(open: Open, first: unknown[], value: unknown): void {
  if (first.push(value) === 1 && typeof value === "number") open.object = new Array(value);
}

/** The prototype comes last, as its properties must not affect the assignments. */
function completed({ object, first }: Open): object {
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

function checkFormat(first: number): void {
  if (first === format.FORMAT_BYTE) return;
  const message =
    first < 0x80
      ? "The bytes of a value were written by another codec: did the machine use its own?"
      : `The bytes of a value have version ${first & 0x7f}, which this release can't read here`;
  throw new ValueBytesError("HOLDFAST_VALUE_FORMAT", message);
}

function damaged(reason: string, options?: { readonly cause: unknown }): ValueBytesError {
  const message = `The bytes of a value are damaged: ${reason}`;
  return new ValueBytesError("HOLDFAST_VALUE_DAMAGED", message, options);
}
