/** The application of the recipe `api`: it keeps any value, and makes any mistake on request. */

import { type At, type Machine, Refused } from "@holdfast/library";
import { BAD_VALUES, drawStored, touch } from "./samples.ts";

export interface Shelf {
  readonly items: Map<string, unknown>;
}

type Mistake = readonly [make: (at: At) => unknown, error: RegExp];

export function fail(thrown: unknown): never {
  throw thrown;
}

/** Like `(prefs[user] ??= {})[key] = 1`, with names that came from a form. */
function prefer(user: string, key: string): void {
  Reflect.get({}, user)[key] = 1;
}

/** What a command does wrong, and the error of its call. None changes the state. */
export const MISTAKES: Readonly<Record<string, Mistake>> = {
  promise: [async () => 1, /^COMMAND_FAILED .*returned a promise/],
  bare: [() => fail(Object.create(null)), /^COMMAND_FAILED .*not an error/],
  "to __proto__": [() => prefer("__proto__", "theme"), /^COMMAND_FAILED .*built-in/],
  "to constructor": [() => prefer("constructor", "seal"), /^COMMAND_FAILED .*built-in/],
  past: [(at) => at.schedule("t", { afterMs: -1, command: "put" }), /^COMMAND_FAILED .*afterMs/],
  typo: [(at) => at.schedule("t", { afterMs: 1, command: "pt" }), /^COMMAND_FAILED .*got pt/],
  number: [(at) => at.cancel(7 as never), /^COMMAND_FAILED .*must be text/],
  field: [() => fail(Object.assign(new Refused("Sold out"), { retry: fail })), /^REFUSED Sold out/],
  huge: [() => new Uint8Array(1 << 21), /^COMMAND_FAILED .*1 MiB/],
};

/** If records share this list, commands change it. So each run resets it. */
export const DEFAULTS: { roles: string[] } = { roles: ["member"] };

type Call<I> = (state: Shelf, input: I, at: At) => unknown;

export interface Commands {
  readonly put: Call<readonly [key: string, value: unknown]>;
  /** Stores what only a state can hold. The key is the seed. */
  readonly build: Call<string>;
  readonly touch: Call<string>;
  readonly err: Call<string>;
  readonly returnBad: Call<number>;
  readonly storeBad: Call<number>;
  /** Stores a value behind the back of the journal. */
  readonly smuggle: Call<"function" | "getter">;
  /** `enroll` stores a constant of the program, and `promote` changes what it has stored. */
  readonly enroll: Call<string>;
  readonly promote: Call<string>;
  readonly remind: Call<readonly [key: string, afterMs: number]>;
  readonly ring: Call<string>;
}

export type Queries = Record<"get" | "refuse" | "wait" | "change", Query<string>> & {
  readonly echo: Query<unknown>;
};
type Query<I> = (state: Shelf, input: I) => unknown;

export const SHELF: Machine<Shelf, Commands, Queries> = {
  state: () => ({ items: new Map() }),
  commands: {
    put: ({ items }, [key, value]) => void items.set(key, value),
    build: ({ items }, key) => void items.set(key, drawStored(key)),
    touch: ({ items }, key) => touch(items.get(key)),
    err: (_, name, at) => MISTAKES[name]?.[0](at),
    returnBad: ({ items }, nth) => items.set("bad", nth) && BAD_VALUES[nth]?.[0],
    storeBad: ({ items }, nth) => void items.set("bad", BAD_VALUES[nth]?.[0]),
    enroll: ({ items }, key) => void items.set(key, { ...DEFAULTS }),
    promote: ({ items }, key) => (items.get(key) as typeof DEFAULTS).roles.push(key),
    smuggle: ({ items }, kind) => {
      const property = kind === "getter" ? { get: () => 1 } : { value: fail };
      const value = Object.defineProperty({}, "total", { enumerable: true, ...property });
      Map.prototype.set.call(items, "kept", value);
    },
    remind: (_, [key, afterMs], at) => at.schedule(key, { afterMs, command: "ring", input: key }),
    ring: ({ items }, key) => void items.set(key, "rung"),
  },
  queries: {
    get: ({ items }, key) => items.get(key),
    echo: (_, value) => value,
    refuse: (_, why) => fail(new Refused(why)),
    wait: () => Promise.resolve(1),
    change: ({ items }, key) => void items.set(key, 1),
  },
  inputs: { remind: { "~standard": { validate: validReminder } } },
};

/** Like a careless validator, it throws for null. */
function validReminder(value: unknown): object {
  const isValid = typeof (value as unknown[])[1] === "number";
  return isValid ? { value } : { issues: [{ message: "not a number", path: [{ key: 1 }] }] };
}
