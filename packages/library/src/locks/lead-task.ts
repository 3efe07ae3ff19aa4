/** `lead` with a task: runs it in each term, and outlives the end of a term. */

import type { Signal } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import { pause } from "../waiting/signals.ts";
import type { HeldLease, Lease } from "./lease.ts";
import { errorText, isAbort, isOutage } from "./task-errors.ts";
import type { WorkLog } from "./work-log.ts";

/** A task that ends at once must not fill the log with terms. */
const TERM_MS_MIN = 1000;
/** After this many such terms it is probably a mistake, such as a task that only sets a timer. */
const SHORT_TERMS = 3;
const RETURNS =
  "a term ends when its task returns, so keep the task working until its signal fires";
const RETRY_MS = 1000;
const REPEAT_MS = 60_000;
/** The pauses after failures grow up to this. A term that lasts as long starts them over. */
const PAUSE_MS_MAX = 60_000;

/** Ends with `terms`. An error of the task ends only its term. */
export async function runTerms(
  platform: Platform,
  workLog: WorkLog,
  terms: AsyncIterable<HeldLease>,
  task: (term: Lease) => unknown,
  unwanted: Signal,
  retryMs: number = RETRY_MS,
): Promise<void> {
  const { clock } = platform;
  const log = new TermLog(platform, workLog, unwanted);
  // A pause of 0 would never grow.
  const firstMs = Math.max(retryMs, 1);
  const backoff = new Backoff(clock, firstMs, Math.max(PAUSE_MS_MAX, 2 * firstMs));

  /** Resolves with the time at which this process may queue again. */
  const runTerm = async (term: HeldLease): Promise<number> => {
    const beganAt = clock.now();
    try {
      await task(term);
      backoff.reset();
      if (clock.now() < beganAt + TERM_MS_MIN) log.returnedAtOnce(term);
    } catch (error) {
      if (clock.now() >= beganAt + PAUSE_MS_MAX) backoff.reset();
      if (!term.signal.aborted) {
        const pauseMs = backoff.next();
        log.failed(term, pauseMs, error);
        return clock.now() + pauseMs;
      }
      log.interrupted(term, error);
    }
    return beganAt + TERM_MS_MIN;
  };

  for await (const term of terms) {
    const nextAt = await runTerm(term);
    // Before the pause, so that another process can take over at once.
    await term.release();
    if (clock.now() < nextAt) await pause(clock, nextAt - clock.now(), unwanted);
  }
}

/** Logs each error of the task, and other ends of terms at most once a minute. */
class TermLog {
  readonly #platform: Platform;
  readonly #workLog: WorkLog;
  readonly #unwanted: Signal;
  #warnedAt = Number.NEGATIVE_INFINITY;
  #shortTerms = 0;

  constructor(platform: Platform, workLog: WorkLog, unwanted: Signal) {
    this.#workLog = workLog;
    this.#platform = platform;
    this.#unwanted = unwanted;
  }

  returnedAtOnce({ name }: HeldLease): void {
    if (++this.#shortTerms === SHORT_TERMS) this.#warn("short terms", name, RETURNS);
  }

  failed({ name }: HeldLease, pauseMs: number, thrown: unknown): void {
    const what = `failed as leader of ${shown(name)}, and asks for it again in ${pauseMs / 1000} s`;
    this.#write(name, `${what}: ${errorText(thrown)}`, thrown);
  }

  /** The term has ended, or the cluster can't be reached. */
  interrupted({ name, signal, isLost }: HeldLease, thrown: unknown): void {
    const why = errorText(thrown);
    if (!isOutage(thrown) && !isAbort(thrown, signal))
      this.#write(name, `failed at the end of its term as ${shown(name)}: ${why}`, thrown);
    // A lost lease has logged its own cause.
    else if (!isLost) this.#warn("interrupted term", name, why);
  }

  #warn(cause: string, name: string, why: string): void {
    const now = this.#platform.clock.now();
    if (this.#unwanted.aborted || now < this.#warnedAt + REPEAT_MS) return;
    this.#warnedAt = now;
    this.#workLog.warn(
      cause,
      name,
      `has stopped leading ${shown(name)}, and asks for it again: ${why}`,
    );
  }

  #write(name: string, text: string, thrown?: unknown): void {
    this.#platform.observe?.({ kind: "task", subject: name, text, thrown });
  }
}
