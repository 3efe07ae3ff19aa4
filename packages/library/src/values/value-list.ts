/** Encodes the short lists that calls, results and packets are, without walking them. */

import { encodeUpTo } from "./value-codec.ts";
import type { Purpose } from "./value-errors.ts";
import { ARRAY, BYTES, OBJECT } from "./value-format.ts";
import { ValueWriter } from "./value-writer.ts";

/** What is longer or deeper goes through the walker, which finds cycles and can stop at a limit. */
const LENGTH_MAX = 4096;
const ITEMS_MAX = 64;
const SIZE_MAX = 32 << 10;
const PLAIN_LEVELS = 8;

/** The bytes of `encodeValue`, for a list that has neither holes nor named properties. */
export function encodeList(list: readonly unknown[], purpose: Purpose): Uint8Array {
  return encodeListUpTo(Number.POSITIVE_INFINITY, list, purpose) as Uint8Array;
}

/** Undefined beyond `bytesMax`. */
export function encodeListUpTo(
  bytesMax: number,
  list: readonly unknown[],
  purpose: Purpose,
): Uint8Array | undefined {
  const writer = new ValueWriter(purpose);
  try {
    // Only the walker looks for getters and the like, so it gets all objects of a program.
    if (writeItems(writer, list, purpose.isPlain ? PLAIN_LEVELS : 0))
      return writer.size > bytesMax ? undefined : writer.takePooled();
  } catch {
    // An item only pretends to be bytes. The walker throws the proper `ValueError`.
  } finally {
    writer.release();
  }
  return encodeUpTo(bytesMax, list, purpose);
}

/** These functions return false if they give up. Arrays and objects may nest `levels` deep. */
function writeItems(writer: ValueWriter, list: readonly unknown[], levels: number): boolean {
  if (list.length > ITEMS_MAX) return false;
  writer.head(ARRAY, list.length);
  for (let at = 0; at < list.length; at++) {
    if (!(at in list && writeValue(writer, list[at], levels))) return false;
  }
  return true;
}

function writeValue(writer: ValueWriter, value: unknown, levels: number): boolean {
  if (writer.size > SIZE_MAX) return false;
  if (typeof value === "object" && value !== null) {
    if (!writer.enter(value)) return true;
    const isWritten = writeObject(writer, value, levels);
    writer.leave(value);
    return isWritten;
  }
  if (typeof value === "function" || typeof value === "symbol") return false;
  if (typeof value === "string" && value.length > LENGTH_MAX) return false;
  writer.leaf(value);
  return true;
}

function writeObject(writer: ValueWriter, object: object, levels: number): boolean {
  const prototype: unknown = Object.getPrototypeOf(object);
  if (prototype === Uint8Array.prototype && (object as Uint8Array).length <= LENGTH_MAX) {
    writer.head(BYTES, object as Uint8Array);
    return true;
  }
  if (levels === 0) return false;
  if (prototype === Array.prototype) return writeItems(writer, object as unknown[], levels - 1);
  if (prototype !== Object.prototype) return false;
  const names = Object.keys(object);
  writer.head(OBJECT, names);
  for (const name of names) {
    writer.name(name);
    if (!writeValue(writer, Reflect.get(object, name), levels - 1)) return false;
  }
  return true;
}
