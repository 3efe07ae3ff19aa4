/**
 * Gives a command or an `upgrade` the same clock and random numbers on every member, also where it
 * doesn't use `at` (application-25).
 *
 * `Date` and `Math.random` are replaced instead of forbidden, because a logger inside a command
 * uses them harmlessly. The functions of the global `crypto` fail the command: their callers expect
 * values that nobody can predict. The globals are swapped for each call, so outside of it the
 * program and the fake timers of its tests see what they have installed.
 */

import { ATOMIC_FORMAT, hasFormat8, isStrict, type Occasion } from "./command-context.ts";
import { fractionOf, type Words, wordsAt } from "./random.ts";
import { withTemporal } from "./temporal.ts";

type AnyFunction = (...all: unknown[]) => unknown;
type MapGet = (key: unknown) => unknown;
interface Secrets {
  randomUUID?: AnyFunction;
  getRandomValues?: AnyFunction;
}

/** A loop that waits for the clock would never end, on any member and in any replay. */
const READS_MAX = 100_000_000;

// biome-ignore lint/style/noRestrictedGlobals: This file keeps the platform out of commands.
const HOST = globalThis as { Date: DateConstructor; Math: Math; crypto?: Secrets };

/**
 * Makes the function that stands in for a global one, again only if that has changed. A library may
 * keep the stand-in and call it after the command, so each then calls the real function.
 */
class Replacement<F> {
  readonly #make: (real: F) => F;
  #last: { readonly real: F; readonly made: F } | undefined;

  constructor(make: (real: F) => F) {
    this.#make = make;
  }

  for(real: F): F {
    if (this.#last?.real !== real) this.#last = { real, made: this.#make(real) };
    return this.#last.made;
  }
}

let running: Occasion | undefined;
let words: Words | undefined;
let reads = 0;

const DATE = new Replacement(fixedDate);
const RANDOM = new Replacement((real: () => number) => () => (running ? draw(running) : real()));
const OPEN_MATH = new Replacement(
  (real: Math): Math => Object.create(real, { random: { value: real.random, writable: true } }),
);
const LOOK_UP = new Replacement(findingDate);
const UUID = new Replacement(refusing("randomUUID", () => false));
/** Libraries fill their pools with it, and some don't survive an error in the middle of that. */
const VALUES = new Replacement(refusing("getRandomValues", isStrict));

/** Calls `run` with the date and the random numbers of its entry, from format 7 on. */
export function withAmbient<T>(occasion: Occasion, run: () => T): T {
  if ((occasion.agreed?.format ?? 0) < ATOMIC_FORMAT) return run();
  const { Date: date, Math: realMath } = HOST;
  const { prototype } = date;
  // Node's flag `--frozen-intrinsics` leaves only the global variables open.
  const isFrozen = !Object.isExtensible(realMath);
  const math = isFrozen ? OPEN_MATH.for(realMath) : realMath;
  const dateClass = Object.isExtensible(prototype) ? prototype.constructor : undefined;
  const { random } = math;
  const { get } = Map.prototype;
  const secrets = secretsOf(HOST.crypto);
  const { randomUUID, getRandomValues } = secrets;
  const [outer, outerWords, outerReads] = [running, words, reads];
  running = occasion;
  words = undefined;
  reads = 0;
  try {
    HOST.Date = DATE.for(date);
    // Libraries test `value.constructor === Date`.
    if (dateClass === date) setDateClass(HOST.Date, LOOK_UP.for(get));
    if (isFrozen) HOST.Math = math;
    math.random = RANDOM.for(random);
    if (randomUUID) secrets.randomUUID = UUID.for(randomUUID);
    if (getRandomValues) secrets.getRandomValues = VALUES.for(getRandomValues);
    return hasFormat8(occasion) ? withTemporal(run) : run();
  } finally {
    running = outer;
    words = outerWords;
    reads = outerReads;
    HOST.Date = date;
    if (dateClass === date) setDateClass(date, get);
    if (isFrozen) HOST.Math = realMath;
    math.random = random;
    if (randomUUID) secrets.randomUUID = randomUUID;
    if (getRandomValues) secrets.getRandomValues = getRandomValues;
  }
}

/** Sets the `constructor` of all dates, and the function with which a map looks it up. */
function setDateClass(date: DateConstructor, get: MapGet): void {
  Object(date.prototype).constructor = date;
  if (Object.isExtensible(Map.prototype)) Map.prototype.get = get;
}

/** The object that has the functions: their class, unless a runtime or a test has its own way. */
function secretsOf(crypto: Secrets = {}): Secrets {
  return Object.hasOwn(crypto, "getRandomValues") ? crypto : Object.getPrototypeOf(crypto);
}

function fixedDate(real: DateConstructor): DateConstructor {
  const now = (): number => {
    if (running === undefined) return real.now();
    if (++reads <= READS_MAX) return running.date;
    throw new Error("The clock stands still while a command runs: use at.schedule to wait");
  };
  function Fixed(...given: unknown[]): unknown {
    if (new.target === undefined) return new real(now()).toString();
    const target = new.target === Fixed ? real : new.target;
    return Reflect.construct(real, given.length === 0 ? [now()] : given, target);
  }
  // The codec knows a date by the name of its class.
  const own = { name: { value: real.name }, prototype: { value: real.prototype } };
  Object.defineProperties(Fixed, { ...own, now: { value: now, writable: true } });
  return Object.setPrototypeOf(Fixed, real);
}

/**
 * Copiers such as rfdc look a value's `constructor` up in a map that they have filled outside of
 * the command. There the stand-in for `Date` must find the entry of the real class, or they would
 * copy a date as an empty object.
 */
function findingDate(real: MapGet): MapGet {
  return function get(this: unknown, key) {
    const found = real.call(this, key);
    if (found !== undefined || key !== HOST.Date) return found;
    return real.call(this, Object.getPrototypeOf(key));
  };
}

/** The sequence isn't that of `at.random`, which a logger on one member must not advance. */
function draw({ moment, date, nth }: Occasion): number {
  words ??= wordsAt(moment.index, date, ~nth);
  return fractionOf(words);
}

/** If `failsLater`, the function does its work, and the command fails only at its end. */
function refusing(
  name: string,
  failsLater: (at: Occasion) => boolean,
): (real: AnyFunction) => AnyFunction {
  return (real) =>
    function (this: unknown, ...given) {
      if (running === undefined) return real.apply(this, given);
      const remedy = "use at.uuid(), or pass a secret as input";
      const error = new Error(`crypto.${name}() would give each member another value: ${remedy}`);
      if (!failsLater(running)) throw error;
      running.mistake ??= error;
      return real.apply(this, given);
    };
}
