/** Decides when a run of one schedule has kept the next run waiting long enough for a warning. */

import type { Run, ScheduleRecord } from "./record.ts";

const OVERRUN_MS = 300_000;
const NEVER = Number.POSITIVE_INFINITY;

export class Overrun {
  /** It grows with each slow task that returns, so a schedule that is always slow warns once. */
  #limitMs = OVERRUN_MS;
  /** The attempt that was last looked at, and how late the next run was then. */
  #token: number | undefined;
  #lateMs = 0;

  /** Whether the attempt has passed the limit since the last call. `now` is the date. */
  isNew(record: ScheduleRecord | undefined, { token, beganAt }: Run, now: number): boolean {
    const lateBefore = token === this.#token ? this.#lateMs : 0;
    const nextAt = record?.pausedAt === undefined ? (record?.next ?? NEVER) : NEVER;
    this.#token = token;
    this.#lateMs = now - Math.max(nextAt, record?.resumedAt ?? 0, beganAt);
    return lateBefore < this.#limitMs && this.#lateMs >= this.#limitMs;
  }

  /** Call it when the task of the attempt has returned. */
  returned({ token }: Run): void {
    if (token === this.#token) this.#limitMs = Math.max(this.#limitMs, 2 * this.#lateMs);
  }
}
