/**
 * The time for which `close` waits for the cluster. Its steps share it, because each of them would
 * wait in vain if the majority is gone. With the grace period of tasks, it fits into the ten
 * seconds that Docker gives a process to stop.
 */

import type { Clock } from "@holdfast/replica";
import { type CallOptions, Deadline } from "./deadline.ts";
import { settles } from "./signals.ts";

const SILENCE_MS = 3000;

export class CloseDeadline extends Deadline {
  constructor(clock: Clock) {
    super(clock, {}, SILENCE_MS);
  }

  /** The cluster has answered, so it is worth waiting for. */
  readonly restart = (): void => {
    this.endsAt = this.clock.now() + SILENCE_MS;
  };

  /** Resolves when `promise` settles, this deadline passes, or `limits` end the wait. */
  async wait(promise: Promise<unknown>, limits: CallOptions): Promise<void> {
    const own = new Deadline(this.clock, limits);
    const { signal } = own;
    const restMs = (): number => Math.min(own.timeoutMs, this.timeoutMs);
    while (restMs() >= 1 && signal?.aborted !== true) {
      if (await settles(this.clock, promise, { signal, timeoutMs: restMs() })) return;
    }
  }
}
