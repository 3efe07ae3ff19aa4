/**
 * Tells a runner that is busy from one that is gone (schedules-4). If a thousand schedules are due
 * together, their runner needs longer to begin them all than the other processes stand by. Stepping
 * in would only add reads and writes for everyone. So the others wait while the records show that
 * the runner begins or ends runs of that due time.
 */

import type { Clock } from "@holdfast/replica";
import type { ScheduleRecord } from "./record.ts";

/** A runner without progress for this long is replaced. It may be dead, or have slow tasks. */
const SILENT_MS = 450;
/** A run waits no longer for a busy runner, as other processes may have time for it. */
const LATE_MS_MAX = 3000;
const ENTRIES_MAX = 1024;

export class RunnerProgress {
  readonly #clock: Clock;
  /** By runner and due time: when this process has last seen progress, by the steady clock. */
  readonly #seenAt = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it with each new state of any record. */
  see({ runner, run, last }: ScheduleRecord): void {
    const dueAt = (run ?? last)?.dueAt;
    if (runner === undefined || dueAt === undefined) return;
    if (this.#seenAt.size >= ENTRIES_MAX) this.#seenAt.clear();
    this.#seenAt.set(`${runner} ${dueAt}`, this.#clock.now());
  }

  /** How much longer to leave the record's next run to its runner, in ms. `now` is the date. */
  waitMs({ runner, run, next }: ScheduleRecord, now: number): number {
    const seenAt = run === undefined ? this.#seenAt.get(`${runner} ${next}`) : undefined;
    if (seenAt === undefined || next === null) return 0;
    return Math.max(0, Math.min(seenAt + SILENT_MS - this.#clock.now(), next + LATE_MS_MAX - now));
  }
}
