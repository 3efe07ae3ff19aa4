/**
 * Random values for tests of the codec, in which objects may be referenced several times, and a
 * text form that shows every difference between values.
 */

import fc from "fast-check";

const NAMES = [
  "__proto__",
  "constructor",
  "toString",
  "length",
  "then",
  "",
  "0",
  "7",
  "10",
  "07",
  "4294967295",
  "-1",
  "a",
  "b",
  "first name",
  "nul\0",
  "\u00e9",
  "\u6f22",
  "\ud800",
];

const text: fc.Arbitrary<string> = fc.oneof(
  fc.constantFrom(...NAMES),
  fc.string({ unit: "binary" }),
  // Includes lone surrogates.
  fc.array(fc.nat(0xffff), { maxLength: 5 }).map((units) => String.fromCharCode(...units)),
);

export const leaf: fc.Arbitrary<unknown> = fc.oneof(
  text,
  fc.integer(),
  fc.double(),
  fc.constantFrom(-0, 2 ** 31 - 1, 2 ** 31, -(2 ** 31) + 1, -(2 ** 31), 2 ** 53, 2 ** 53 + 2),
  fc.bigInt(),
  fc.boolean(),
  fc.constantFrom(null, undefined),
);

/** An item of a container: a leaf, or a reference to an earlier object. */
type Part = { readonly leaf: unknown } | { readonly object: number };

const part: fc.Arbitrary<Part> = fc.oneof(
  leaf.map((one) => ({ leaf: one })),
  fc.nat(1000).map((object) => ({ object })),
);

/** Mostly one of a few names, so that objects often share some or all of them. */
const name = fc.oneof({ weight: 4, arbitrary: fc.constantFrom("a", "b", "c", "d") }, text);

const KINDS = ["array", "object", "bare", "map", "set", "date", "bytes"] as const;

const container = fc.record({
  kind: fc.constantFrom(...KINDS),
  parts: fc.array(fc.tuple(name, part, part), { maxLength: 6 }),
  time: fc.oneof(fc.integer(), fc.constant(Number.NaN)),
  bytes: fc.uint8Array({ maxLength: 10 }),
});

/** Containers are created one by one. Later ones contain earlier ones, once or several times. */
export const value: fc.Arbitrary<unknown> = fc.array(container, { maxLength: 12 }).map((drawn) => {
  const objects: unknown[] = [];
  const partOf = (one: Part): unknown =>
    "leaf" in one ? one.leaf : objects[objects.length - 1 - (one.object % objects.length)];
  for (const { kind, parts, time, bytes } of drawn) {
    objects.push(make(kind, parts, partOf, time, bytes));
  }
  return objects.at(-1);
});

function make(
  kind: (typeof KINDS)[number],
  parts: readonly (readonly [string, Part, Part])[],
  partOf: (one: Part) => unknown,
  time: number,
  bytes: Uint8Array,
): object {
  switch (kind) {
    case "array":
      return parts.map(([, one]) => partOf(one));
    case "object":
    case "bare": {
      const object = kind === "bare" ? Object.create(null) : {};
      for (const [name, one] of parts) setOwn(object, name, partOf(one));
      return object;
    }
    case "map":
      return new Map(parts.map(([, key, one]) => [partOf(key), partOf(one)]));
    case "set":
      return new Set(parts.map(([, one]) => partOf(one)));
    case "date":
      return new Date(time);
    case "bytes":
      return Uint8Array.from(bytes);
  }
}

export function setOwn(object: object, name: string, one: unknown): void {
  const property = { value: one, writable: true, enumerable: true, configurable: true };
  Object.defineProperty(object, name, property);
}

/**
 * Describes a value completely: types and classes, order, the sign of zero, and which references
 * are to the same object. Adds every object to `found`.
 */
export function describe(one: unknown, found: object[] = []): string {
  if (typeof one === "string") return JSON.stringify(one);
  if (typeof one === "bigint") return `${one}n`;
  if (typeof one !== "object" || one === null) return Object.is(one, -0) ? "-0" : String(one);
  const nth = found.indexOf(one);
  if (nth >= 0) return `#${nth}`;
  found.push(one);
  const inside = (item: unknown): string => describe(item, found);
  if (Array.isArray(one)) return `[${one.map(inside).join()}]`;
  if (one instanceof Map) {
    return `Map(${[...one].map(([key, item]) => `${inside(key)}=>${inside(item)}`).join()})`;
  }
  if (one instanceof Set) return `Set(${[...one].map(inside).join()})`;
  if (one instanceof Date) return `Date(${one.getTime()})`;
  if (one instanceof Uint8Array) return `${one.constructor.name}(${one.join()})`;
  const made = Object.getPrototypeOf(one) === null ? "bare " : "";
  const names = Object.getOwnPropertyNames(one);
  const read = (name: string): unknown => Object.getOwnPropertyDescriptor(one, name)?.value;
  return `${made}{${names.map((name) => `${inside(name)}:${inside(read(name))}`).join()}}`;
}
