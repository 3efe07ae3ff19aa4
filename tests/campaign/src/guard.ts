/**
 * Keeps the platform out of simulated runs. A run that uses the real clock, randomness, timers or
 * files fails, and the failure names the call.
 */

import { createHook } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";
import { isPumpYielding } from "@holdfast/virtual";
import { type Stub, stubs } from "./platform-stubs.ts";

/** A use of the platform during a run. */
export interface PlatformUse {
  /** The call as written in code, such as `Date.now`. */
  readonly name: string;
  readonly stack: string;
}

/**
 * Simulated code used the platform, so the run would depend on more than its plan. Fix the code:
 * use the ports or the random generator that it is given.
 */
export class PlatformError extends Error {
  readonly code = "SIM_PLATFORM";

  constructor(name: string) {
    super(`Simulated code used ${name}, but a run may depend only on its plan`);
    this.name = "PlatformError";
  }
}

/** Asynchronous resources that belong to the language. All others belong to the platform. */
const LANGUAGE_RESOURCES: ReadonlySet<string> = new Set(["PROMISE", "TickObject", "Microtask"]);

/** Length of stack traces: enough to reach the caller behind the platform's internal calls. */
const FRAMES = 50;

/** The stubs are global, so each thread can guard only one run at a time. */
let current: Guard | undefined;

class Guard {
  platformUse: PlatformUse | undefined;
  isInside = true;

  note(name: string): PlatformError {
    const limit = Error.stackTraceLimit;
    Error.stackTraceLimit = FRAMES;
    const error = new PlatformError(name);
    Error.stackTraceLimit = limit;
    this.platformUse ??= { name, stack: error.stack ?? "" };
    return error;
  }
}

export interface GuardOptions {
  /**
   * Also finds resources that are created without calling a stub. Makes a run about 10 % slower.
   * Default true.
   */
  readonly isWatched?: boolean;
}

export type Guarded<T> = ({ readonly value: T } | { readonly error: unknown }) & {
  readonly platformUse: PlatformUse | undefined;
};

/**
 * Replaces the functions of the platform by stubs while `run` is in progress. The stubs throw
 * {@link PlatformError}. Simulated code may catch it, so the first one is also in the result.
 * Never rejects.
 */
export async function guarded<T>(
  run: () => Promise<T>,
  { isWatched = true }: GuardOptions = {},
): Promise<Guarded<T>> {
  if (current !== undefined) throw new Error("A thread can guard only one run at a time");
  const guard = new Guard();
  current = guard;
  const restore = replaceAll();
  if (isWatched) hook.enable();
  try {
    const value = await run();
    return { value, platformUse: guard.platformUse };
  } catch (error) {
    return { error, platformUse: guard.platformUse };
  } finally {
    hook.disable();
    restore();
    current = undefined;
  }
}

/** Lets an observer of the run use the platform, for example to print. */
export function outsideRun<T>(observe: () => T): T {
  const guard = current;
  if (guard === undefined) return observe();
  guard.isInside = false;
  try {
    return observe();
  } finally {
    guard.isInside = true;
  }
}

/** Called by each stub. Throws during a run. */
function refuse(name: string): void {
  if (current?.isInside === true && !isPumpYielding()) throw current.note(name);
}

/** Called for each new resource. Must not throw, because that would end the process. */
function watch(type: string): void {
  if (LANGUAGE_RESOURCES.has(type) || current?.isInside !== true || isPumpYielding()) return;
  current.note(`a resource of the platform (${type})`);
}

/** Created once and used for all runs. */
let allStubs: readonly Stub[] | undefined;

function replaceAll(): () => void {
  allStubs ??= stubs(refuse);
  const undo = allStubs.map(({ owner, key, value }) => {
    const before = Object.getOwnPropertyDescriptor(owner, key);
    const enumerable = before?.enumerable ?? false;
    Object.defineProperty(owner, key, { value, enumerable, configurable: true, writable: true });
    return (): void => {
      if (before === undefined) Reflect.deleteProperty(owner, key);
      else Object.defineProperty(owner, key, before);
    };
  });
  // Needed for code that imports single names of a built-in module.
  syncBuiltinESMExports();
  return () => {
    for (const step of undo) step();
    syncBuiltinESMExports();
  };
}

// Nearly all resources are promises, which `watch` ignores. Node 20 can't leave them out.
const hookOptions = {
  init: (_id: number, type: string): void => watch(type),
  trackPromises: false,
};
const hook = createHook(hookOptions);
