/** Commands that do random things to a state, with everything that JavaScript offers for that. */

import { Random } from "@holdfast/virtual";

// biome-ignore lint/suspicious/noExplicitAny: The steps take any part of any state.
type Any = any;
type Step = (target: Any, dice: Dice) => unknown;

const NAMES = ["a", "b", "c", "d", "e", "0", "7", "length", "constructor", "10000000000"];

/** What a program keeps outside of the state. The steps store these, but never change them. */
export const CONSTANTS: readonly object[] = [
  { roles: ["member"], since: new Date(7), bits: Uint8Array.of(7) },
  Object.freeze({ limits: Object.freeze([1, 2]), tags: Object.freeze(new Set(["a", {}])) }),
  new Map([[{ key: 1 }, [2]]]),
];
const IN_CONSTANTS = new Set<object>(CONSTANTS);
for (const one of IN_CONSTANTS) for (const inner of childrenOf(one)) IN_CONSTANTS.add(inner);

/** Draws from a seed, and finds its way through a state as a command would. */
class Dice {
  readonly #random: Random;
  readonly #state: object;
  readonly #outside: readonly unknown[];

  constructor(seed: number, state: object, outside: readonly unknown[]) {
    this.#outside = outside;
    this.#random = new Random(seed);
    this.#state = state;
  }

  below(count: number): number {
    return this.#random.below(count);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(Math.max(1, items.length))] as T;
  }

  index(array: unknown[]): number {
    return this.below(array.length + 4) - 2;
  }

  /** Many keys make the journal keep its lists from one command to the next. */
  name(): string {
    return this.below(2) === 0 ? this.pick(NAMES) : `key ${this.below(80)}`;
  }

  key(collection: Map<unknown, unknown> | Set<unknown>): unknown {
    const choice = this.below(8);
    if (choice < 4) return this.pick([...collection.keys()]);
    return choice === 4 ? this.leaf() : this.name();
  }

  /** Any object of the state. */
  target(): object {
    let target = this.#state;
    for (let depth = this.below(4); depth > 0; depth--) {
      target = this.pick(childrenOf(target)) ?? target;
    }
    return target;
  }

  /** A date or bytes of the state, or a number. */
  leaf(): unknown {
    const target = this.target();
    return target instanceof Date || target instanceof Uint8Array ? target : this.below(5);
  }

  value(depth = 0): unknown {
    const items = (): unknown[] =>
      Array.from({ length: depth > 1 ? 0 : this.below(4) }, () => this.value(depth + 1));
    const entries = (): Any[] => items().map((item) => [this.name(), item]);
    return this.pick<() => unknown>([
      () => this.below(10),
      () => this.pick([undefined, null, Number.NaN, -0, "text", 5n]),
      () => this.leaf(),
      () => (depth === 0 || this.below(2) ? this.target() : 0),
      items,
      () => Object.fromEntries(entries()),
      () => Object.assign(Object.create(null), Object.fromEntries(entries())),
      () => new Map([...entries(), [this.value(2), 1]]),
      () => new Set(items()),
      () => new Date(this.below(1000)),
      () => Uint8Array.of(1, 2, 3),
      () => this.pick(this.#outside),
      () => ({ ...Object(this.pick(this.#outside)) }),
      () => (this.#outside.length > 0 ? Object.freeze(items()) : 0),
    ])();
  }
}

const rank = (item: unknown): number =>
  typeof item === "number" ? item || 0 : childrenOf(item).length;
const isEven = (item: unknown): boolean => rank(item) % 2 === 0;
const values = (dice: Dice): unknown[] => Array.from({ length: dice.below(3) }, () => dice.value());

const OF_ARRAYS: Step[] = [
  (array, dice) => array.push(...values(dice)),
  (array, dice) => array.unshift(...values(dice)),
  (array) => array.pop(),
  (array) => array.shift(),
  (array, dice) => array.splice(dice.index(array)),
  (array, dice) => array.splice(dice.index(array), dice.below(4) - 1, ...values(dice)),
  (array) => array.splice(),
  (array) => array.sort((one: unknown, other: unknown) => rank(one) - rank(other)),
  (array) => array.reverse(),
  (array, dice) => array.fill(dice.below(3), dice.index(array)),
  (array, dice) => array.copyWithin(0, dice.index(array)),
  (array, dice) => Reflect.set(array, dice.below(array.length + 2), dice.value()),
  (array, dice) => Reflect.set(array, "length", dice.below(array.length + 2)),
  (array, dice) => Reflect.deleteProperty(array, dice.below(array.length + 1)),
  (array, dice) => Reflect.set(array, dice.pick(["a", "b"]), 1),
  (array, dice) => Reflect.deleteProperty(array, dice.pick(["a", "b"])),
  (array, dice) => Array.prototype.push.call(array, dice.value()),
  (array, dice) => Array.prototype.splice.call(array, dice.index(array), 1),
  (array) => [array.filter(isEven), array.find(isEven), array.findLast(isEven), array.map(rank)],
  (array, dice) => [array.slice(dice.index(array)), array.at(-1), array.concat([1]), [...array]],
  (array, dice) => [array.indexOf(dice.pick(array)), array.includes(dice.target())],
  (array) => [array.toReversed(), array.flat(), [...array.entries()], array.some(isEven)],
];

const OF_OBJECTS: Step[] = [
  (object, dice) => Reflect.set(object, dice.name(), dice.value()),
  (object, dice) => Reflect.set(object, dice.name(), dice.value()),
  (object, dice) => Reflect.deleteProperty(object, dice.pick(Object.keys(object))),
  (object, dice) => Object.assign(object, { [dice.name()]: dice.value(), b: 1 }),
  (object, dice) => {
    const property = { value: dice.value(), writable: true, enumerable: true, configurable: true };
    return Object.defineProperty(object, dice.name(), property);
  },
  (object, dice) => Reflect.set(object, dice.name(), { ...object }),
  (object, dice) => Reflect.set(object, dice.name(), structuredClone(dice.target())),
  (object, dice) => {
    // The command goes on changing what it has stored.
    const made: Any = { items: [] };
    object.made = made;
    made.items.push(dice.target());
    return object.made === made;
  },
  (object, dice) => [Object.entries(object), dice.name() in object, object === dice.target()],
];

const OF_COLLECTIONS: Step[] = [
  (collection, dice) => collection.delete(dice.key(collection)),
  (collection) => collection.delete(collection.keys().next().value),
  (collection, dice) => dice.below(6) === 0 && collection.clear(),
  (collection, dice) => [collection.has(dice.key(collection)), collection.size, [...collection]],
  (collection) => {
    for (const [key, value] of collection.entries()) if (rank(value) === 1) collection.delete(key);
  },
  (collection) => {
    const seen: unknown[] = [];
    collection.forEach((...all: unknown[]) => void seen.push(all));
    return seen;
  },
];

const OF_MAPS: Step[] = [
  ...OF_COLLECTIONS,
  (map, dice) => map.set(dice.key(map), dice.value()).size,
  (map, dice) => map.set(dice.name(), dice.value()).set(dice.target(), 0).size,
  (map, dice) => [map.get(dice.key(map)), new Map(map), Array.from(map.values())],
  (map, dice) => map.getOrInsert?.(dice.key(map), dice.value()),
  (map, dice) => map.getOrInsertComputed?.(dice.key(map), () => dice.value()),
];

const OF_SETS: Step[] = [
  ...OF_COLLECTIONS,
  (set, dice) => set.add(dice.name()).add(dice.value()).size,
  (set, dice) => set.add(dice.key(set)).size,
  (set, dice) => set.union?.(new Set([dice.target()])),
  (set, dice) => new Set<Any>([dice.target()])["isSubsetOf" as "has"]?.(set),
  (set, dice) => set.difference?.(new Set([dice.key(set)])),
];

/** A state with each kind of container, small and large. */
export function randomState(): object {
  const many = Array.from({ length: 50 }, (_, nth): [string, unknown] => [`key ${nth}`, { nth }]);
  const copy = (): [string, unknown][] => structuredClone(many);
  const small = { list: [3, 1, { a: 2 }], when: new Date(5), bytes: new Uint8Array(4) };
  const large = { map: new Map(copy()), set: new Set(copy().flat()), array: copy().flat() };
  return { small, large, object: Object.fromEntries(copy()) };
}

/**
 * Takes `count` steps that follow from `seed`, and may store `outside`. Returns what each has seen.
 */
export function takeSteps(
  state: object,
  seed: number,
  count: number,
  outside: readonly unknown[] = [],
): unknown[] {
  const dice = new Dice(seed, state, outside);
  return Array.from({ length: count }, () => {
    const target = dice.target();
    if (IN_CONSTANTS.has(target) || (Array.isArray(target) && Object.isFrozen(target))) return "";
    return describe(dice.pick(stepsFor(target))(target, dice));
  });
}

/** Text that shows all that a program can see of a value: order, holes and shared objects too. */
export function describe(value: unknown, seen = new Map<unknown, number>()): string {
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : `${value}`;
  if (seen.has(value)) return `#${seen.get(value)}`;
  seen.set(value, seen.size);
  if (value instanceof Date) return `date ${value.getTime()}`;
  if (value instanceof Uint8Array) return `bytes ${value.join()}`;
  const isCollection = value instanceof Map || value instanceof Set;
  const entries: unknown[][] = isCollection ? [...value.entries()] : Object.entries(value);
  const parts = entries.map((entry) => entry.map((one) => describe(one, seen)).join(":"));
  const length = Array.isArray(value) ? value.length : "";
  return `${Object.getPrototypeOf(value)?.constructor.name}${length}(${parts.join()})`;
}

function stepsFor(target: object): Step[] {
  if (Array.isArray(target)) return OF_ARRAYS;
  if (target instanceof Map) return OF_MAPS;
  if (target instanceof Set) return OF_SETS;
  if (target instanceof Date) return [(date, dice) => date.setUTCSeconds(dice.below(60))];
  if (target instanceof Uint8Array) return [(bytes, dice) => bytes.fill(dice.below(9), 1)];
  return OF_OBJECTS;
}

function childrenOf(value: unknown): object[] {
  if (typeof value !== "object" || value === null) return [];
  const isCollection = value instanceof Map || value instanceof Set;
  const all = isCollection ? [...value.entries()].flat() : Object.values(value);
  return all.filter((one) => typeof one === "object" && one !== null);
}
