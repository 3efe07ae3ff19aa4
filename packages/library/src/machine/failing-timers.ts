/**
 * Keeps a timer whose command has failed, and lets it fire again (application-32). A bad release
 * would otherwise end every subscription that was due while it ran.
 */

import { shown } from "../known-options.ts";
import { textOf } from "./answer-bytes.ts";
import { decodeCall } from "./call-bytes.ts";
import { comparable, type Scheduled, type Timers } from "./timers.ts";

/** The pause doubles with each failure, within these bounds. */
const RETRY_MS = 1000;
const RETRY_MS_MAX = 3_600_000;
/** Calls wait for the timers that are due. So only this many retries fail in each such time. */
const BATCH_FAILURES = 50;
const BATCH_MS = 100;
/** A million timers may keep the same message. */
const MESSAGE_MAX = 200;
/** The timers that a report names. */
const NAMED_MAX = 3;

/** The retries at one entry. */
export class Retries {
  readonly #timers: Timers;
  readonly #time: number;
  #failures = 0;
  #postponed = 0;

  constructor(timers: Timers, time: number) {
    this.#timers = timers;
    this.#time = time;
  }

  /** Call it before a timer fires. Returns true if it has set that timer again for later. */
  postpones(timer: Scheduled): boolean {
    if (timer.failure === undefined || this.#failures < BATCH_FAILURES) return false;
    const batch = 1 + Math.floor(this.#postponed++ / BATCH_FAILURES);
    this.#timers.set(comparable({ ...timer, dueAt: this.#time + batch * BATCH_MS }));
    return true;
  }

  /** Sets the timer again, after its command has thrown. */
  failed(timer: Scheduled, thrown: unknown): void {
    const { count = 0 } = timer.failure ?? {};
    if (count > 0) this.#failures++;
    const dueAt = this.#time + Math.min(RETRY_MS * 2 ** count, RETRY_MS_MAX);
    const failure = { count: count + 1, message: textOf(thrown).slice(0, MESSAGE_MAX) };
    this.#timers.set(comparable({ ...timer, dueAt, failure }));
  }
}

/** A new version may have corrected the command, so no timer waits long for its next try. */
export function retrySoon(timers: Timers, time: number): void {
  const dueAt = time + RETRY_MS;
  for (const timer of [...timers.failing.values()])
    if (timer.dueAt > dueAt) timers.set(comparable({ ...timer, dueAt }));
}

/** Names the failing timers, as the predicate of a sentence. Undefined if there are none. */
export function failingTimersText({ failing }: Timers): string | undefined {
  if (failing.size === 0) return undefined;
  const named: string[] = [];
  for (const { key, call, failure } of failing.values()) {
    const attempts = failure?.count === 1 ? "once" : `${failure?.count} times`;
    const what = `${shown(decodeCall(call)?.name)} has thrown ${attempts}: ${failure?.message}`;
    if (named.push(`${shown(key)} (${what})`) === NAMED_MAX) break;
  }
  const count = failing.size === 1 ? "a timer" : `${failing.size} timers`;
  const more = failing.size > NAMED_MAX ? ", and others" : "";
  return `keeps trying ${count} whose command fails: ${named.join(", ")}${more}`;
}
