/**
 * A task may fail in one process only, so the next attempt should go to another (schedules-5). No
 * process knows which others have the schedule. So after a failure, the record names no runner, and
 * all processes stand by. The more recently a process has failed, the longer it stands by.
 */

import type { Run, ScheduleRecord } from "./record.ts";

/** With the default of five attempts, each can go to a different process. */
const RANK_MAX = 4;
/** If no other process has stepped in, this one doesn't wait for them again within this time. */
const ALONE_MS = 2000;
const DECLINED_MAX = 32;

export class Rotation {
  /** `RANK_MAX` after a failure in this process, and one less for each later attempt, down to 0. */
  rank = 0;
  /**
   * For how many more attempts this worker declines the host's offers. If the task fails only here,
   * the host would otherwise hand each run back. It doubles with each run that fails here in a row.
   */
  declined = 0;
  #nextDeclined = 0;
  /** The token of the newest attempt that was seen. */
  #token: number | undefined;
  /** That attempt has begun in this process. */
  #isOwn = false;
  /** This process has failed and given up being the runner, and no attempt has begun since. */
  #hasYielded = false;
  /** When the first attempt after that began, if it began here. In ms since 1970. */
  #aloneAt = Number.NEGATIVE_INFINITY;

  /** Call it with each new state of the record, and the id of this process. */
  see({ run, runner, last }: ScheduleRecord, id: string): void {
    // A run that an operator has canceled has failed, too, but without a call of `failed`.
    if (run === undefined && this.#isOwn && last?.hasFailed === true) this.rank = RANK_MAX;
    if (run === undefined || run.token === this.#token) return;
    this.#isOwn = runner === id;
    if (!this.#isOwn) this.#aloneAt = Number.NEGATIVE_INFINITY;
    else if (this.#hasYielded) this.#aloneAt = run.beganAt;
    this.#token = run.token;
    this.#hasYielded = false;
    this.rank = Math.max(0, this.rank - 1);
    this.declined = Math.max(0, this.declined - 1);
  }

  /** Call it once after each attempt in this process. */
  attempted({ failures }: Run, hasFailed: boolean): void {
    if (!hasFailed) [this.declined, this.#nextDeclined] = [0, 0];
    if (!hasFailed || failures > 0) return;
    this.declined = this.#nextDeclined;
    this.#nextDeclined = Math.min(DECLINED_MAX, 2 * this.#nextDeclined + 2);
  }

  /** Takes the record with a failure of this process, and returns the record to store. */
  failed(record: ScheduleRecord, now: number): ScheduleRecord {
    const nextAt = Math.max(now, record.run?.retryAt ?? record.next ?? now);
    this.rank = RANK_MAX;
    this.#hasYielded = Math.abs(nextAt - this.#aloneAt) > ALONE_MS;
    return this.#hasYielded ? { ...record, runner: undefined } : record;
  }
}
