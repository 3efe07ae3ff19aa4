/**
 * Counts the calls of a handle that fail, and gives their errors the stack of the caller. Such an
 * error is made in a timer or for a packet, so its own stack says nothing about the program.
 */

import { ConfigError } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { NotDone, REASONS, Refused, Unknown } from "./errors.ts";
import { OVERLOADED } from "./waiting/retry.ts";

/** In an outage thousands of calls fail at once, and their stacks would block the event loop. */
const STACKS_PER_SECOND = 500;

/** Failed calls by the reason of their `NotDone`. Those that end with `Unknown` have "unknown". */
export class FailureCounts {
  /** Prometheus sees no increase in a series that starts at 1, so each reason starts at 0. */
  readonly byReason: Map<string, number> = new Map([...REASONS, "unknown"].map((one) => [one, 0]));

  /** Ignores other reasons, because a program can throw a `NotDone` with any text. */
  add(reason: string, count = 1): void {
    const before = this.byReason.get(reason);
    if (before !== undefined) this.byReason.set(reason, before + count);
  }
}

export class FailedCalls {
  readonly #clock: Clock;
  readonly #counts: FailureCounts | undefined;
  readonly #spared = new WeakSet<Error>();
  #stacksLeft = 0;
  #refillAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, counts: FailureCounts | undefined) {
    this.#clock = clock;
    this.#counts = counts;
  }

  /** A task has thrown this, so it keeps its stack, and the call around that task doesn't count. */
  spare(error: unknown): void {
    if (error instanceof Error) this.#spared.add(error);
  }

  /**
   * Returns the error. Call it in the `catch` of the async function whose promise the program
   * awaits, because only there can the engine list the functions that wait.
   */
  note(error: unknown): unknown {
    if (!(error instanceof Error) || this.#spared.delete(error)) return error;
    if (error instanceof NotDone) this.#counts?.add(error.reason);
    else if (error instanceof Unknown) this.#counts?.add("unknown");
    else if (!(error instanceof Refused || error instanceof ConfigError)) return error;
    // Refusing a call must stay cheaper than serving it (overload-2).
    if (error instanceof NotDone && error.reason === OVERLOADED) return error;
    const now = this.#clock.now();
    if (now >= this.#refillAt) [this.#stacksLeft, this.#refillAt] = [STACKS_PER_SECOND, now + 1000];
    if (this.#stacksLeft-- <= 0 || !Object.isExtensible(error)) return error;
    // The new stack lacks a caller that doesn't await the call. The error for a wrong argument was
    // made during the call, so its original stack has that caller, and is kept too.
    const own = error instanceof ConfigError ? error.stack : undefined;
    Object(Error).captureStackTrace?.(error, this.note);
    // With `Error.prepareStackTrace`, a program can turn stacks into any value.
    if (typeof own === "string") error.stack = own + (/\n +at .*/s.exec(error.stack ?? "") ?? "");
    return error;
  }
}
