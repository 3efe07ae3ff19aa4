/**
 * The time for which `close` waits for the cluster. Its steps share it, because each of them would
 * wait in vain if the majority is gone. It passes once the cluster has been silent for a while, but
 * not before a minimum time since the call, which outlasts a failover or a member's restart. With
 * the default grace period of tasks, it fits into the ten seconds that Docker gives a process.
 */

import type { Clock } from "@holdfast/replica";
import { type CallOptions, Deadline } from "./deadline.ts";
import { settles } from "./signals.ts";

const SILENCE_MS = 3000;
const WAIT_MS_MIN = 8000;
/** The wait is cut into slices, because only a late timer reveals that the process was blocked. */
const SLICE_MS = 500;

export class CloseDeadline extends Deadline {
  readonly #calledAt: number;

  /** The silence counts from now, and the minimum from `calledAt`. */
  constructor(clock: Clock, calledAt: number = clock.now()) {
    super(clock, {}, SILENCE_MS);
    this.#calledAt = calledAt;
  }

  /** What is left of the minimum. It is negative once that has passed. */
  get minimumMs(): number {
    return this.#calledAt + WAIT_MS_MIN - this.clock.now();
  }

  override get timeoutMs(): number {
    return Math.max(super.timeoutMs, this.minimumMs);
  }

  /** The cluster has answered, so it is worth waiting for. */
  readonly restart = (): void => {
    this.endsAt = this.clock.now() + SILENCE_MS;
  };

  /**
   * Resolves when `promise` settles or `limits` end the wait. Unless `isPatient` is set, it also
   * resolves when this deadline passes.
   */
  async wait(
    promise: Promise<unknown>,
    limits: CallOptions,
    { isPatient = false }: { readonly isPatient?: boolean } = {},
  ): Promise<void> {
    const { clock } = this;
    const own = new Deadline(clock, limits);
    const { signal } = own;
    const restMs = (): number => Math.min(own.timeoutMs, isPatient ? SLICE_MS : this.timeoutMs);
    for (let hasSettled = false; !hasSettled && restMs() >= 1 && signal?.aborted !== true; ) {
      const timeoutMs = Math.min(restMs(), SLICE_MS);
      const dueAt = clock.now() + timeoutMs;
      hasSettled = await settles(clock, promise, { signal, timeoutMs });
      // A blocked process can't hear the cluster, so that time doesn't count as silence.
      const blockedMs = Math.max(0, clock.now() - dueAt);
      this.endsAt = Math.min(this.endsAt + blockedMs, clock.now() + SILENCE_MS);
    }
  }
}
