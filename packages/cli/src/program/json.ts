/** JSON for scripts, also of values that `JSON.stringify` would lose or refuse. */

import { harmlessJson } from "./output.ts";

/**
 * One line that is safe to show on a terminal. A `Map` becomes an object if its keys are text, or
 * else a list of pairs; a `Set` a list; bytes base64; a bigint, NaN and the infinities text.
 */
export function jsonOf(value: unknown): string {
  return harmlessJson(JSON.stringify(value ?? null, (_name, part: unknown) => plain(part)));
}

function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  if (value instanceof Set) return [...value];
  if (value instanceof Map) {
    const hasNames = [...value.keys()].every((key) => typeof key === "string");
    return hasNames ? Object.fromEntries(value) : [...value];
  }
  const isOddNumber = typeof value === "number" && !Number.isFinite(value);
  return typeof value === "bigint" || isOddNumber ? String(value) : value;
}
