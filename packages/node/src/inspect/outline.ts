/**
 * The beginning of a value of any size, for people. It reads the live state of an application, so
 * it changes nothing, runs none of the application's code, and does a limited amount of work.
 */

import { types } from "node:util";
import { firstNamesOf, noteNames } from "@holdfast/library";
import { UNPRINTABLE } from "../basics/plain-text.ts";

export interface Outline {
  /** Of a property, or the key in a `Map`. Absent for the items of a list. */
  readonly name?: string;
  /** A primitive as in JavaScript, or the type of an object: `"Ann"`, `7n`, `Map(3)`, `Object`. */
  readonly text: string;
  /** The first properties or items. Absent if the value can't have any. */
  readonly parts?: readonly Outline[];
  /** How many parts were left out; `true` if they weren't counted. */
  readonly more?: number | true;
}

type Draft = { -readonly [Field in keyof Outline]: Outline[Field] };

/** An object whose parts are still to be read. */
interface Open {
  readonly object: object;
  readonly draft: Draft;
  readonly parent: Open | undefined;
  readonly depth: number;
}

type Part = readonly [name: string | undefined, value: unknown];

interface Contents {
  readonly first: readonly Part[];
  /** Undefined if it isn't known. */
  readonly count: number | undefined;
  /** Names that had to be listed. */
  readonly listed?: number;
}

const PARTS_MAX = 50;
const DEPTH_MAX = 12;
const TEXT_LENGTH_MAX = 200;
const BYTES_SHOWN = 16;
/** Printing takes more than linear time. */
const BIGINT_MAX = 10n ** BigInt(TEXT_LENGTH_MAX);
/** About what a part takes in JSON, besides its texts. */
const PART_BYTES = 40;
/** Stands for the value of a property that only its getter knows. */
const GETTER = Symbol("getter");

/**
 * Takes about `bytesMax` as JSON, at most. Goes level by level, so that one large part doesn't hide
 * those next to it.
 */
export function outlineOf(value: unknown, bytesMax: number): Outline {
  const queue: Open[] = [];
  const begin = ([name, part]: Part, parent?: Open): Draft => {
    const isCycle = isWithin(parent, part);
    const draft: Draft = { text: isCycle ? "(circular)" : textOf(part) };
    if (name !== undefined) draft.name = name;
    if (isCycle || !hasParts(part)) return draft;
    queue.push({ object: part, draft, parent, depth: (parent?.depth ?? 0) + 1 });
    return Object.assign(draft, { parts: [], more: true });
  };
  const root = begin([undefined, value]);
  let leftBytes = bytesMax - bytesOf(root);
  for (const open of queue) {
    if (leftBytes <= 0 || open.depth > DEPTH_MAX) break;
    const { first, count, listed = 0 } = contentsOf(open.object);
    const parts: Draft[] = [];
    for (const part of first) {
      if (leftBytes <= 0) break;
      const draft = begin(part, open);
      leftBytes -= bytesOf(draft);
      parts.push(draft);
    }
    // Names that were listed in vain count, too, as that is work.
    leftBytes -= PART_BYTES * Math.floor(Math.max(0, listed - PARTS_MAX) / 20);
    open.draft.parts = parts;
    if (count === parts.length) delete open.draft.more;
    else if (count !== undefined) open.draft.more = count - parts.length;
  }
  return root;
}

/** A text of any length as a short one on one line, without quotes. */
export function shortText(text: string): string {
  const start = text.slice(0, TEXT_LENGTH_MAX).replaceAll(UNPRINTABLE, escapeOf);
  return text.length > TEXT_LENGTH_MAX ? `${start}…` : start;
}

function escapeOf(character: string): string {
  if (character === "\n") return "\\n";
  return `\\u{${character.codePointAt(0)?.toString(16)}}`;
}

function bytesOf({ name = "", text }: Draft): number {
  return PART_BYTES + Buffer.byteLength(JSON.stringify(name + text));
}

function isWithin(open: Open | undefined, value: unknown): boolean {
  return open !== undefined && (open.object === value || isWithin(open.parent, value));
}

function hasParts(value: unknown): value is object {
  if (typeof value !== "object" || value === null || types.isProxy(value)) return false;
  return !types.isDate(value) && !ArrayBuffer.isView(value) && !types.isBoxedPrimitive(value);
}

function textOf(value: unknown): string {
  if (value === GETTER) return "(getter)";
  switch (typeof value) {
    case "string":
      return `"${shortText(value)}"`;
    case "bigint":
      return -BIGINT_MAX < value && value < BIGINT_MAX ? `${value}n` : "(a very large bigint)";
    case "function":
      return "(function)";
    case "object":
      return value === null ? "null" : objectText(value);
    default:
      return Object.is(value, -0) ? "-0" : shortText(String(value));
  }
}

/** Uses the methods of the built-in classes, which a subclass may have replaced. */
function objectText(object: object): string {
  if (types.isProxy(object)) return "(proxy)";
  if (Array.isArray(object)) return `Array(${object.length})`;
  if (types.isMap(object)) return `Map(${sizeOf(object)})`;
  if (types.isSet(object)) return `Set(${sizeOf(object)})`;
  if (types.isDate(object)) {
    const date = new Date(Date.prototype.getTime.call(object));
    return date.toJSON() ?? "Invalid Date";
  }
  if (!types.isUint8Array(object)) return classOf(object);
  const length: number = Reflect.get(Uint8Array.prototype, "length", object);
  const start = Array.from({ length: Math.min(length, BYTES_SHOWN) }, (_, at) => object[at] ?? 0);
  const digits = start.map((byte) => ` ${byte.toString(16).padStart(2, "0")}`).join("");
  return `Uint8Array(${length})${digits}${length > BYTES_SHOWN ? " …" : ""}`;
}

function sizeOf(collection: object): number {
  return Reflect.get(types.isMap(collection) ? Map.prototype : Set.prototype, "size", collection);
}

function classOf(object: object): string {
  const name = propertyOf(propertyOf(Object.getPrototypeOf(object), "constructor"), "name");
  return typeof name === "string" && name !== "" ? shortText(name) : "Object";
}

function propertyOf(object: unknown, name: string | number): unknown {
  if (Object(object) !== object || types.isProxy(object)) return undefined;
  const property = Object.getOwnPropertyDescriptor(object, name);
  return property === undefined || "value" in property ? property?.value : GETTER;
}

function contentsOf(object: object): Contents {
  if (Array.isArray(object)) {
    const length = Math.min(object.length, PARTS_MAX);
    const first = Array.from({ length }, (_, at): Part => [undefined, propertyOf(object, at)]);
    return { first, count: object.length };
  }
  if (types.isMap(object)) {
    const entries = firstOf(Map.prototype.entries.call(object));
    return { first: entries.map(([key, value]) => [textOf(key), value]), count: sizeOf(object) };
  }
  if (types.isSet(object)) {
    const items = firstOf(Set.prototype.values.call(object));
    return { first: items.map((item) => [undefined, item]), count: sizeOf(object) };
  }
  const partOf = (name: string): Part => [shortText(name), propertyOf(object, name)];
  const known = firstNamesOf(object)?.filter((name) => Object.hasOwn(object, name));
  if (known !== undefined) return { first: known.map(partOf), count: undefined };
  const names = Object.keys(object);
  noteNames(object, names);
  const count = firstNamesOf(object) === undefined ? names.length : undefined;
  return { first: names.slice(0, PARTS_MAX).map(partOf), count, listed: names.length };
}

function firstOf<T>(items: Iterable<T>): T[] {
  const first: T[] = [];
  for (const item of items) if (first.push(item) === PARTS_MAX) break;
  return first;
}
