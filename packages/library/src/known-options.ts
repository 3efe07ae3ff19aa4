/** Refuses options and arguments that would have no effect. All checks throw `ConfigError`. */

import { ConfigError } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";

/** `options` must be an object with no other fields than `names`. */
export function checkNames(options: object, names: readonly string[]): void {
  if (!isRecord(options)) {
    const rule = `must be an object with any of ${names.join(", ")}`;
    throw new ConfigError("options", `${rule}, got ${shown(options)}`);
  }
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  throw new ConfigError(unknown, `unknown option; valid options are ${names.join(", ")}`);
}

/** Null counts as no signal, as it does for `fetch`. */
export function checkSignal(signal: Signal | null | undefined): void {
  if (signal === undefined || signal === null) return;
  if (typeof signal.aborted === "boolean" && typeof signal.addEventListener === "function") return;
  throw new ConfigError("signal", `must be an AbortSignal, got ${shown(signal)}`);
}

/** A time in ms without an upper limit. It may be absent. */
export function checkDuration(field: string, ms: number | undefined): void {
  if (ms === undefined || (typeof ms === "number" && ms >= 0)) return;
  throw new ConfigError(field, `must be a number, 0 or more, got ${shown(ms)}`);
}

/**
 * The arguments of a call that takes at most `max`. If the call is the callback of `map` or
 * `forEach`, that is the element alone, without its index and its collection.
 */
export function knownArguments<A extends readonly unknown[]>(
  call: string,
  args: A,
  max: number,
): A {
  if (args.length === 3 && isElementOf(args[0], args[1], args[2])) {
    return args.slice(0, 1) as unknown as A;
  }
  if (args.length <= max || args.slice(max).every((extra) => extra === undefined)) return args;
  const rule = max === 1 ? "one argument" : `${max} arguments`;
  throw new ConfigError(call, `takes at most ${rule}, got ${args.length}`);
}

/** Whether it is an object of fields, also from another realm, and not an array, signal or such. */
export function isRecord(value: unknown): value is object {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** A wrong value, for a message. Never throws. */
export function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  return kind === "Object" ? "an object" : `an object of type ${kind}`;
}

function isElementOf(value: unknown, key: unknown, all: unknown): boolean {
  if (typeof all !== "object" || all === null) return false;
  if ("has" in all && typeof all.has === "function") return all.has(key) === true;
  return typeof key === "number" && key in all && Object.is(Reflect.get(all, key), value);
}
