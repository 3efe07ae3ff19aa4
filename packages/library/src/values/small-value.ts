/**
 * Decodes a small tree of arrays, objects, constants, counts, texts and bytes, which is what most
 * calls, results and packets are. All its bytes are there, and its depth is bounded, so it needs
 * none of the means by which `ValueReader` can pause at any byte.
 */

import { latin1Name, latin1Text } from "./value-bytes.ts";
import * as format from "./value-format.ts";

/** This bounds the work that is lost by giving up, and leaves no space for `NAMES_MAX` names. */
const BYTES_MAX = 4096;
const LEVELS = 12;
const GIVEN_UP = Symbol();

interface Source {
  readonly bytes: Uint8Array;
  at: number;
  readonly names: string[];
  readonly objects: object[];
}

/** Undefined for any other value and for damaged bytes: `ValueReader` judges those. */
export function readSmallValue(bytes: Uint8Array): unknown {
  if (bytes[0] !== format.FORMAT_BYTE || bytes.length > BYTES_MAX) return undefined;
  const source = { bytes, at: 1, names: [], objects: [] };
  const value = readValue(source, LEVELS, false);
  return value !== GIVEN_UP && source.at === bytes.length ? value : undefined;
}

function readValue(source: Source, levels: number, isName: boolean): unknown {
  const { bytes } = source;
  const tag = bytes[source.at++];
  if (tag === undefined || levels === 0) return GIVEN_UP;
  if (tag < format.DOUBLE) return format.CONSTANTS[tag];
  let count = 0;
  for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
    byte = bytes[source.at++] ?? 0;
    count += (byte & 0x7f) * scale;
  }
  if (tag === format.WHOLE && Number.isSafeInteger(count)) return count;
  if (tag === format.REFERENCE) return source.objects[count] ?? GIVEN_UP;
  const start = source.at;
  // Each item takes at least one byte. An overlong count is NaN.
  if (!(start + count <= bytes.length)) return GIVEN_UP;
  switch (tag) {
    case format.ARRAY:
      return readItems(source, count, levels);
    case format.OBJECT:
      return readProperties(source, count, levels);
    case format.TEXT:
      source.at += count;
      return (isName ? latin1Name : latin1Text)(bytes, start, source.at);
    case format.BYTES:
      return readBytes(source, count);
    default:
      return GIVEN_UP;
  }
}

/** Copies them, so that the application can't change the log through a command. */
function readBytes(source: Source, count: number): Uint8Array {
  const copy = new Uint8Array(source.bytes.subarray(source.at, source.at + count));
  source.at += count;
  source.objects.push(copy);
  return copy;
}

function readItems(source: Source, count: number, levels: number): unknown {
  const items: unknown[] = [];
  while (items.length < count) {
    // The outermost list has the names of commands.
    const item = readValue(source, levels - 1, levels === LEVELS);
    if (item === GIVEN_UP) return item;
    items.push(item);
  }
  source.objects.push(items);
  return items;
}

function readProperties(source: Source, count: number, levels: number): unknown {
  const object: Record<string, unknown> = {};
  for (let left = count; left > 0; left--) {
    const key = readValue(source, levels - 1, true);
    const name = typeof key === "number" ? source.names[key] : key;
    // Assigning to an inherited name, such as `__proto__`, may not add a property.
    if (typeof name !== "string" || name in Object.prototype) return GIVEN_UP;
    if (name === key) source.names.push(name);
    const value = readValue(source, levels - 1, false);
    if (value === GIVEN_UP) return value;
    object[name] = value;
  }
  source.objects.push(object);
  return object;
}
