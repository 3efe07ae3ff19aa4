/**
 * Turns a value of any size and depth into JSON, a chunk at a time, without copying the value.
 *
 * Commands may change the value between two chunks. So a chunk ends only between the items of a
 * large collection, which keeps each record in it whole. A collection yields at most as many items
 * as it had at its start, so the text ends however fast the collection grows.
 */

import { types } from "node:util";

/** A value with a shorter text is read in one step, and so shows a single moment. */
const FIRST_CHUNK_LENGTH = 256 << 10;
/** The length of the later chunks. A part with a shorter text is never divided between two. */
const CHUNK_LENGTH = 32 << 10;
/** Long strings and bytes are converted in slices. A multiple of 3 needs no padding in base64. */
const SLICE_LENGTH = 48 << 10;
/** The list of an array's items is copied up to this length, because `shift` moves them all. */
const COPIED_ITEMS_MAX = 1_000_000;
const KEYS_PER_STEP = 100_000;
/** Without a limit, the text of a linked list would grow with the square of its length. */
const INDENTS = Array.from({ length: 40 }, (_, depth) => `\n${"  ".repeat(depth)}`);
/** Ends a chunk after much work that has produced no text. */
const PAUSE = Symbol("pause");

/** Finished text, or a value whose text belongs at this place. */
type Parts = Generator<string | { readonly value: unknown } | typeof PAUSE, void>;

/** What comes before each item of a collection, after each name, and before the closing bracket. */
type Layout = readonly [item: string, colon: string, end: string];

const ONE_LINE: Layout = ["", ":", ""];

/**
 * Yields all chunks except the last, which it returns. A `Map` becomes an object if its keys are
 * text, or else a list of pairs; a `Set` a list; bytes base64; a bigint, NaN and the infinities
 * text.
 */
export function* jsonChunks(root: unknown, isIndented: boolean): Generator<string, string> {
  const open: { readonly value: unknown; readonly parts: Parts; readonly start: number }[] = [];
  // A machine with its own `snapshot` may have cycles in its state.
  const ancestors = new Set<unknown>();
  let [chunk, sent, wanted] = ["", 0, FIRST_CHUNK_LENGTH];
  const begin = (value: unknown): string => {
    const text = ancestors.has(value) ? '"(circular)"' : shortJson(value);
    if (text !== undefined) return text;
    const parts = partsOf(value, isIndented ? layoutAt(open.length) : ONE_LINE);
    open.push({ value, parts, start: sent + chunk.length });
    ancestors.add(value);
    return "";
  };
  chunk = begin(root);
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    const { value: part } = top.parts.next();
    if (part === undefined) ancestors.delete(open.pop()?.value);
    else if (typeof part === "object") chunk += begin(part.value);
    else if (part !== PAUSE) chunk += part;
    // In a very deep value the innermost part is always small, so a chunk can't wait for its end.
    const slack = sent + chunk.length - top.start < CHUNK_LENGTH ? FIRST_CHUNK_LENGTH : 0;
    const isFull = typeof part === "string" && chunk.length >= wanted + slack;
    if (!isFull && part !== PAUSE) continue;
    yield chunk;
    [chunk, sent, wanted] = ["", sent + chunk.length, CHUNK_LENGTH];
  }
  return chunk;
}

/** Reads an own property. A getter isn't called, because it might change the state. */
export function ownValue(object: object, name: string): unknown {
  const property = Object.getOwnPropertyDescriptor(object, name);
  return property?.get === undefined ? property?.value : "(getter)";
}

function layoutAt(depth: number): Layout {
  const item = INDENTS[depth + 1];
  return item === undefined ? ONE_LINE : [item, ": ", INDENTS[depth] ?? ""];
}

/** Undefined for a value that has parts. */
function shortJson(value: unknown): string | undefined {
  switch (typeof value) {
    case "string":
      return value.length > SLICE_LENGTH ? undefined : JSON.stringify(value);
    case "number":
    case "bigint":
      return Number.isFinite(value) ? `${value}` : `"${value}"`;
    case "object":
      return value === null || types.isDate(value) ? JSON.stringify(value) : undefined;
    default:
      return JSON.stringify(value) ?? "null";
  }
}

function partsOf(value: unknown, layout: Layout): Parts {
  if (typeof value === "string" || types.isUint8Array(value)) return slicesOf(value);
  if (Array.isArray(value)) {
    return listOf(value.length > COPIED_ITEMS_MAX ? value : [...value], value.length, layout);
  }
  if (types.isMap(value)) return mapOf(value, layout);
  if (types.isSet(value)) return listOf(value, value.size, layout);
  if (types.isTypedArray(value)) return listOf(value, value.length, layout);
  const names = Object.keys(value as object);
  return objectOf(names, names.length, (name) => ownValue(value as object, name), layout);
}

function* slicesOf(value: string | Uint8Array): Parts {
  yield '"';
  for (let at = 0; at < value.length; at += SLICE_LENGTH) {
    const slice = value.slice(at, at + SLICE_LENGTH);
    if (typeof slice === "string") yield JSON.stringify(slice).slice(1, -1);
    else yield Buffer.from(slice).toString("base64");
  }
  yield '"';
}

function* mapOf(map: ReadonlyMap<unknown, unknown>, layout: Layout): Parts {
  const { size } = map;
  let count = 0;
  for (const key of map.keys()) {
    if (typeof key !== "string") return yield* listOf(map, size, layout);
    if (++count === size) break;
    if (count % KEYS_PER_STEP === 0) yield PAUSE;
  }
  yield* objectOf(map.keys(), size, (key) => map.get(key), layout);
}

function* listOf(items: Iterable<unknown>, countMax: number, [indent, , end]: Layout): Parts {
  let count = 0;
  for (const value of items) {
    yield (count === 0 ? "[" : ",") + indent;
    yield { value };
    if (++count === countMax) break;
  }
  yield count === 0 ? "[]" : `${end}]`;
}

function* objectOf(
  names: Iterable<unknown>,
  countMax: number,
  valueAt: (name: string) => unknown,
  [indent, colon, end]: Layout,
): Parts {
  let [count, isEmpty] = [0, true];
  for (const name of names) {
    // A map may have got a key of another type since its keys were checked.
    const value = typeof name === "string" ? valueAt(name) : undefined;
    if (value !== undefined) {
      yield (isEmpty ? "{" : ",") + indent;
      yield { value: name };
      yield colon;
      yield { value };
      isEmpty = false;
    }
    if (++count === countMax) break;
    if (count % KEYS_PER_STEP === 0) yield PAUSE;
  }
  yield isEmpty ? "{}" : `${end}}`;
}
