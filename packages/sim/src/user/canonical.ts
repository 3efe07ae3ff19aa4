/** Turns any plain value into text. Equal values give equal text, however they were built. */

import { latin } from "../clients/requests.ts";

/** Longer texts are cut and get a hash. */
const LENGTH_MAX = 2000;
const DEPTH_MAX = 200;

/**
 * JSON where possible, and a similar notation for everything else. The entries of objects, maps and
 * sets are sorted. Undefined properties are left out, and -0 counts as 0.
 */
export function canonical(value: unknown): string {
  return shortened(textOf(value, []));
}

/** Printable ASCII as text, anything else in hexadecimal. */
export function canonicalBytes(bytes: Uint8Array): string {
  const isReadable = bytes.every((byte) => byte >= 0x20 && byte < 0x7f);
  return shortened(isReadable ? latin(bytes) : `bytes(${hex(bytes)})`);
}

function shortened(text: string): string {
  if (text.length <= LENGTH_MAX) return text;
  return `${text.slice(0, LENGTH_MAX)}... (${text.length} characters, hash ${hashOf(text)})`;
}

function hashOf(text: string): string {
  let low = 0x811c9dc5;
  let high = 0x9e3779b9;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    low = Math.imul(low ^ code, 0x01000193);
    high = Math.imul(high + code, 0x85ebca6b) ^ (low >>> 15);
  }
  return [high, low].map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
}

function textOf(value: unknown, ancestors: readonly object[]): string {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "bigint":
      return `${value}n`;
    case "function":
      return `[function ${value.name}]`;
    case "object":
      return value === null ? "null" : textOfObject(value, ancestors);
    case "number":
      return value === 0 ? "0" : String(value);
    default:
      return String(value);
  }
}

function textOfObject(value: object, ancestors: readonly object[]): string {
  if (ancestors.includes(value)) return "[circular]";
  if (ancestors.length > DEPTH_MAX) return "[deeper]";
  const inside = [...ancestors, value];
  const text = (item: unknown): string => textOf(item, inside);
  if (Array.isArray(value)) return `[${value.map(text).join(",")}]`;
  if (value instanceof Uint8Array) return `bytes(${hex(value)})`;
  if (value instanceof ArrayBuffer) return `bytes(${hex(new Uint8Array(value))})`;
  if (ArrayBuffer.isView(value)) return textByFields(value, text);
  // Under Jest, `structuredClone` returns objects of another realm, for which `instanceof` fails.
  const tag = tagOf(value);
  if (tag === "Map") {
    const pairs = [...(value as Map<unknown, unknown>)].map(
      ([key, item]) => `${text(key)} => ${text(item)}`,
    );
    return `Map{${pairs.sort().join(", ")}}`;
  }
  if (tag === "Set") return `Set{${[...(value as Set<unknown>)].map(text).sort().join(", ")}}`;
  if (value instanceof Error) return `${value.name}(${JSON.stringify(value.message)})`;
  return textByFields(value, text);
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

function textByFields(value: object, text: (item: unknown) => string): string {
  const tag = tagOf(value);
  // Naming the class `Date` would break the rule against the platform's clock.
  if (tag === "Date") return `Date(${Number(value)})`;
  if (tag === "RegExp") return String(value);
  const fields = Object.entries(value)
    .filter(([, item]) => item !== undefined)
    .map(([name, item]) => `${JSON.stringify(name)}:${text(item)}`);
  const { constructor: made } = value;
  const isPlain = typeof made !== "function" || made.name === "Object";
  return `${isPlain ? "" : `${made.name} `}{${fields.sort().join(",")}}`;
}

function hex(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += byte.toString(16).padStart(2, "0");
  return text;
}
