/** JSON for scripts, also of values that `JSON.stringify` would lose or refuse. */

/**
 * One line that is safe to show on a terminal. A `Map` becomes an object if its keys are text, or
 * else a list of pairs; a `Set` a list; bytes base64; a bigint, NaN and the infinities text.
 */
export function jsonOf(value: unknown): string {
  const escaped = (unit: string): string =>
    `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const json = JSON.stringify(value ?? null, (_name, part: unknown) => plain(part));
  return json.replaceAll(/\p{C}/gu, (character) => character.split("").map(escaped).join(""));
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
