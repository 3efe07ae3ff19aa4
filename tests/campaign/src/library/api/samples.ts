/** Values of every kind in docs/internals/value-format.md, and values that it can't hold. */

import { Dice } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";

const NUMBERS = [0, -0, 1, -1, 300, 0.1, 2 ** 53, Number.NaN, 0n, -(10n ** 30n)];
const LEAVES = [...NUMBERS, undefined, null, true, false, "", "ann", "żółć 🐢", "\ud800"];
const NAMES = ["id", "name", "", "7", "first name", "__proto__", "constructor", "length"];

export function listOf<T>(length: number, make: (nth: number) => T): T[] {
  return Array.from({ length }, (_, nth) => make(nth));
}

/** `made` collects the finished objects, which later ones may share. */
export function drawValue(dice: Dice, depth: number, made: object[] = []): unknown {
  if (depth === 0) return dice.pick(LEAVES);
  if (made.length > 0 && dice.chance(10)) return dice.pick(made);
  const inner = (): unknown => drawValue(dice, dice.chance(60) ? depth - 1 : 0, made);
  const some = <T>(make: () => T): T[] => listOf(dice.between(0, 4), make);
  const record = (): object => Object.fromEntries(some(() => [dice.pick(NAMES), inner()]));
  const value = dice.weighted<() => object>([
    [6, record],
    [4, () => some(inner)],
    [1, () => Object.setPrototypeOf(record(), null)],
    [1, () => new Set(some(inner))],
    [1, () => new Map(some(() => [inner(), inner()]))],
    [1, () => new Date(dice.pick([0, -1, 1.8e12, Number.NaN]))],
    [1, () => Uint8Array.from(some(() => dice.between(0, 255)))],
  ])();
  made.push(value);
  return value;
}

/** A table of records, among them what `object[name] = value` can make of a name from an input. */
export function drawStored(seed: string): unknown[] {
  const dice = new Dice(new Random(seed));
  const made: object[] = [];
  const wide = (length: number): object => Object.fromEntries(listOf(length, (n) => [`k${n}`, n]));
  const odd = [
    () => Object.create({ role: "guest" }),
    () => Object.assign([], { 2: "after holes" }),
    () => Object.assign([], { 1: "after a hole", note: 1 }),
    () => Object.setPrototypeOf([1], dice.pick([null, { role: "guest" }])),
    () => ({ found: Reflect.get(dice.pick([{}, []]), dice.pick(NAMES)) }),
    () => wide(dice.between(30, 130)),
    () => listOf(dice.between(100, 140), (n) => n),
  ];
  const rows = listOf(dice.between(100, 400), () =>
    dice.chance(8) ? dice.pick(odd)() : drawValue(dice, dice.between(1, 5), made),
  );
  if (dice.chance(15)) rows.push(wide(10_001));
  if (dice.chance(15)) rows.push(dice.chance(50) ? "x".repeat(1.3e6) : new Uint8Array(1.3e6));
  return rows;
}

/** Changes each row of a table in place. Doing so twice has another result than doing it once. */
export function touch(rows: unknown): void {
  for (const row of rows as unknown[]) {
    if (row instanceof Date) row.setTime(row.getTime() + 1);
    else if (row instanceof Uint8Array) row.fill((row[0] ?? 0) + 1);
    else if (row instanceof Set) row.add(row.size);
    else if (row instanceof Map) row.set(row.size, 1);
    else if (row instanceof Object) Reflect.set(row, "id", [Reflect.get(row, "id")]);
  }
}

/** Unlike a deep comparison, this text also shows order, sharing, and prototypes that are data. */
export function render(value: unknown, seen: Map<unknown, number> = new Map()): string {
  if (value === Object.prototype || value === Array.prototype) return value.constructor.name;
  if (typeof value !== "object" || value === null)
    return Object.is(value, -0) ? "-0" : `${typeof value} ${value}`;
  if (seen.has(value)) return `#${seen.get(value)}`;
  seen.set(value, seen.size);
  const all = (parts: unknown[]): string => parts.map((part) => render(part, seen)).join();
  if (value instanceof Date) return `Date ${value.getTime()}`;
  if (value instanceof Uint8Array) return `bytes ${Buffer.from(value).toString("base64")}`;
  if (value instanceof Set) return `Set(${all([...value])})`;
  if (value instanceof Map) return `Map(${all([...value].flat())})`;
  const length = Array.isArray(value) ? value.length : undefined;
  return `{${all([length, Object.getPrototypeOf(value), ...Object.entries(value).flat()])}}`;
}

export function cycle(depth: number): object {
  const inner = {};
  return listOf(depth, String).reduce<object>((next) => [next], Object.assign(inner, { inner }));
}

/** Each has a part of the message that refuses it, with `$` for the root of the path. */
export const BAD_VALUES: readonly (readonly [value: unknown, message: string])[] = [
  [{ "first name": Symbol.iterator }, '$["first name"]: a symbol'],
  [new Set([1, cycle]), "[...$][1]: a function"],
  [new Map([["ann", /a/]]), '$.get("ann"): a RegExp'],
  [new Map([[7, new ArrayBuffer(1)]]), "$.get(7): an ArrayBuffer"],
  [new Map([[new (class {})(), 1]]), "[...$.keys()][0]: an instance of an unnamed class"],
  [Object.assign(new Map(), { ann: 1 }), "$: a Map with named properties"],
  [Object.assign([1], { note: 1 }), "$: an array with named properties"],
  [Object.assign([], { 1: 1 }), "$[0]: a hole in an array"],
  [Object.defineProperty({}, "total", { get: () => 1 }), "$.total: a getter"],
  [{ [Symbol.iterator]: 1 }, "$: a property named by a symbol"],
  [new Proxy(new Map(), {}), "$: an object that can't be read"],
  [cycle(1), "$[0].inner: an object that refers to itself"],
  [cycle(30), "[0].inner: an object that refers to itself"],
  [cycle(600), "an object nested in"],
];
