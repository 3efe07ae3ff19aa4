/** Waits with a limit. None of them leaves a timer or a listener behind. */

import type { Clock, Signal } from "@holdfast/replica";
import type { CallOptions } from "./deadline.ts";

/**
 * Resolves with true once `promise` has settled, and with false when the call gives up. Default: no
 * time limit. Never rejects.
 */
export function settles(
  clock: Clock,
  promise: Promise<unknown> | undefined,
  { signal, timeoutMs = Number.POSITIVE_INFINITY }: CallOptions,
): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (hasSettled: boolean): void => {
      timer?.cancel();
      signal?.removeEventListener("abort", giveUp);
      resolve(hasSettled);
    };
    const giveUp = (): void => end(false);
    const settle = (): void => end(true);
    const timer = Number.isFinite(timeoutMs) ? clock.setTimer(timeoutMs, giveUp) : undefined;
    signal?.addEventListener("abort", giveUp);
    promise?.then(settle, settle);
    if (signal?.aborted === true) giveUp();
  });
}

/** Resolves after `ms`, or when the signal fires. */
export async function pause(clock: Clock, ms: number, signal: Signal): Promise<void> {
  await settles(clock, undefined, { signal, timeoutMs: ms });
}

/**
 * Resolves with whether `event` has fired within the limits. Default: no time limit. Unlike with a
 * promise, nothing is left of a wait that was given up.
 */
export async function firesWithin(
  clock: Clock,
  event: Signal,
  { signal, timeoutMs = Number.POSITIVE_INFINITY }: CallOptions,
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
