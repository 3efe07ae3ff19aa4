/** JSON texts that a service doesn't expect. Texts, as `JSON.stringify` can't make all of them. */

import type { Random } from "@holdfast/virtual";

const KEYS = [
  "seat",
  "guest",
  "hold",
  "forMs",
  "wish",
  "__proto__",
  "constructor",
  "toJSON",
  "then",
  "length",
  "",
  "0",
];
const SCALARS = [
  ...["null", "true", "false", "0", "-0", "-1", "1", "2.5", "1e999", "9007199254740993"],
  ...['""', '"1"', '"__proto__"', '"\\u0000"', '"\\ud800"', '"ü😀"', `"${"x".repeat(300)}"`],
];
/** Around the usual limits of codecs, and of the call stack. */
const DEPTHS = [10, 63, 100, 128, 255, 500, 1000, 2000, 5000, 20_000];

export function arbitraryJson(random: Random, depth = 3): string {
  const several = (one: () => string): string =>
    Array.from({ length: random.below(5) }, one).join();
  const inner = (): string => arbitraryJson(random, depth - 1);
  const kind = depth === 0 ? 0 : random.below(20);
  if (kind < 7) return pick(random, SCALARS);
  if (kind < 10) return `[${several(inner)}]`;
  if (kind < 19) return `{${several(() => `"${pick(random, KEYS)}":${inner()}`)}}`;
  const levels = pick(random, DEPTHS) + random.below(3) - 1;
  const [open, close] = random.chance(1, 2) ? ["[", "]"] : [`{"${pick(random, KEYS)}":`, "}"];
  return `${open.repeat(levels)}${pick(random, SCALARS)}${close.repeat(levels)}`;
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}
