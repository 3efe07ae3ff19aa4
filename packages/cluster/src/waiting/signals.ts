/** Waits with a limit. None of them leaves a timer or a listener behind. */

import type { Clock, Signal } from "@holdfast/replica";
import type { StoreCallOptions } from "../store-port.ts";

/** The cluster gets this long to answer, even if the caller waits less for other holders. */
const ANSWER_MS_MIN = 1000;

/**
 * The time that a call has for all of its requests together. It starts again after the call has
 * waited for another holder, as that may take any time.
 */
export class Deadline {
  /** False if the call must not enter a queue. */
  readonly canWait: boolean;
  readonly #clock: Clock;
  readonly #defaultMs: () => number;
  readonly #waitEndsAt: number;
  #endsAt = 0;

  constructor(clock: Clock, defaultMs: () => number, waitMs: number = Number.POSITIVE_INFINITY) {
    this.canWait = waitMs > 0;
    this.#clock = clock;
    this.#defaultMs = defaultMs;
    this.#waitEndsAt = clock.now() + waitMs;
    this.restart();
  }

  /** What is left for answers of the cluster. */
  get timeoutMs(): number {
    return Math.max(0, this.#endsAt - this.#clock.now());
  }

  /** What is left for other holders. */
  get waitMs(): number {
    return Math.max(0, this.#waitEndsAt - this.#clock.now());
  }

  /** Counts the time for answers from `at`, as far as `waitMs` allows. */
  extend(at: number): void {
    const limit = this.canWait ? this.#waitEndsAt : Number.POSITIVE_INFINITY;
    this.#endsAt = Math.max(this.#endsAt, Math.min(at + this.#defaultMs(), limit));
  }

  restart(): void {
    const limitMs = this.canWait ? Math.max(this.waitMs, ANSWER_MS_MIN) : Number.POSITIVE_INFINITY;
    this.#endsAt = this.#clock.now() + Math.min(this.#defaultMs(), limitMs);
  }
}

export interface WaitLimits {
  /** Default: no limit. */
  readonly ms?: number;
  readonly signal?: Signal;
}

/** Resolves with true once `promise` has settled, and with false at a limit. Never rejects. */
export function settles(
  clock: Clock,
  promise: Promise<unknown> | undefined,
  { ms = Number.POSITIVE_INFINITY, signal }: WaitLimits,
): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (hasSettled: boolean): void => {
      timer?.cancel();
      signal?.removeEventListener("abort", giveUp);
      resolve(hasSettled);
    };
    const giveUp = (): void => end(false);
    const settle = (): void => end(true);
    const timer = Number.isFinite(ms) ? clock.setTimer(ms, giveUp) : undefined;
    signal?.addEventListener("abort", giveUp);
    promise?.then(settle, settle);
    if (signal?.aborted === true) giveUp();
  });
}

/** Resolves after `ms`, or when the signal fires. */
export async function pause(clock: Clock, ms: number, signal: Signal): Promise<void> {
  await settles(clock, undefined, { ms, signal });
}

/**
 * Resolves with whether `event` has fired within the limits. Default: no time limit. Unlike with a
 * promise, nothing is left of a wait that was given up.
 */
export async function firesWithin(
  clock: Clock,
  event: Signal,
  { signal, timeoutMs = Number.POSITIVE_INFINITY }: StoreCallOptions,
): Promise<boolean> {
  const either = new JoinedSignal(event, signal);
  await pause(clock, timeoutMs, either);
  either.fire();
  return event.aborted;
}

/** Fires with the first of several signals, or by `fire`. Then it no longer listens to them. */
export class JoinedSignal implements Signal {
  aborted = false;
  readonly #sources: readonly (Signal | undefined)[];
  /** Each call has a signal, and most have one listener at most. So the set is for the others. */
  #first: (() => void) | undefined;
  #others: Set<() => void> | undefined;

  constructor(...sources: readonly (Signal | undefined)[]) {
    this.#sources = sources;
    if (sources.some((source) => source?.aborted === true)) this.aborted = true;
    else for (const source of sources) source?.addEventListener("abort", this.fire);
  }

  readonly fire = (): void => {
    if (this.aborted) return;
    this.aborted = true;
    for (const source of this.#sources) source?.removeEventListener("abort", this.fire);
    this.#first?.();
    if (this.#others !== undefined) for (const listener of this.#others) listener();
    this.#first = undefined;
    this.#others = undefined;
  };

  addEventListener(_type: "abort", listener: () => void): void {
    if (this.#first === listener) return;
    if (this.#first === undefined && this.#others === undefined && !this.aborted) {
      this.#first = listener;
    } else {
      this.#others ??= new Set();
      this.#others.add(listener);
    }
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    if (this.#first === listener) this.#first = undefined;
    else this.#others?.delete(listener);
  }
}

export interface Latch {
  readonly opened: Promise<void>;
  /** With `after`, it opens when that has settled, and ends like it. */
  readonly open: (after?: Promise<void>) => void;
}

/** A promise that is resolved from outside. */
export function latch(): Latch {
  let open: Latch["open"] = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open };
}
