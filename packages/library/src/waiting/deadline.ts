/** The signal and the time limit of a call, and what is left of that limit. */

import type { Clock, Signal } from "@holdfast/replica";
import { TIMEOUT_MS } from "@holdfast/replica";
import { NotDone } from "../errors.ts";

export interface CallOptions {
  /** Ends the wait, and the attempts if the command was not sent yet. */
  readonly signal?: Signal | undefined;
  /** For all attempts together, in ms. Infinity: until the signal fires. */
  readonly timeoutMs?: number | undefined;
  /**
   * A client without an answer after this time also asks other members, in ms. The call may then
   * overtake earlier ones. Default: never.
   */
  readonly hedgeMs?: number | undefined;
}

/**
 * Options whose `timeoutMs` counts down, so that one limit covers all steps of a call. Pass it on
 * as it is: a spread would lose the getter.
 */
export class Deadline implements CallOptions {
  readonly signal?: Signal;
  readonly hedgeMs: number | undefined;
  protected readonly clock: Clock;
  protected endsAt: number;

  constructor(clock: Clock, options: CallOptions, defaultMs: number = TIMEOUT_MS) {
    const { signal, timeoutMs, hedgeMs } = options;
    this.hedgeMs = hedgeMs;
    if (signal !== undefined) this.signal = signal;
    this.clock = clock;
    this.endsAt = clock.now() + (timeoutMs ?? defaultMs);
  }

  /** What is left; 0 once the deadline has passed. */
  get timeoutMs(): number {
    return Math.max(0, this.endsAt - this.clock.now());
  }
}

/** Options for a call that waits until the signal fires. */
export function noTimeout(signal: Signal | undefined): CallOptions {
  return { signal, timeoutMs: Number.POSITIVE_INFINITY };
}

/** For a call that has stopped waiting before it had an effect. `message` is for a timeout. */
export function gaveUp({ signal }: CallOptions, message: string): NotDone {
  if (signal?.aborted === true) return new NotDone("aborted", "Aborted before it began");
  return new NotDone("no-answer", message);
}
