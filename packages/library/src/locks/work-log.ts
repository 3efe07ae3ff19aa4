/**
 * Warns when something that a handle keeps going ends or stalls: a lease, a watch, a map. One
 * outage can hit thousands of them, so those with the same cause share a line of the log.
 * Programs act on events, so each report has its own event.
 */

import type { Timer } from "@holdfast/replica";
import { withDetail } from "../error-detail.ts";
import { NotDone } from "../errors.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import { STOPPED } from "../waiting/retry.ts";
import { NoWorkMemory } from "../waiting/work-memory.ts";

type Host = Pick<Platform, "clock" | "observe" | "whenSettled" | "atExit">;

/** The reports of one cause that haven't been logged yet. */
interface Batch {
  /** The text of the first report. */
  readonly text: string;
  readonly names: string[];
  count: number;
}

const BATCH_MS = 250;
/** After this many reports, a cause stays out of the log until it has paused for `QUIET_MS`. */
const REPORTS_MAX = 10;
const QUIET_MS = 3000;
/** A cause that never pauses is logged again after this time. */
const REPEAT_MS = 60_000;
const FAILURES_MIN = 3;
const PASSING_REASONS: readonly string[] = ["no-answer", "no-leader", "lease-ended", "overloaded"];

export class WorkLog {
  readonly #host: Host;
  readonly #isTestCluster: boolean;
  readonly #batches = new Map<string, Batch>();
  readonly #series = new Map<string, { count: number; firstAt: number; lastAt: number }>();
  #timer: Timer | undefined;
  #isClosed = false;
  #exitHook: Timer | undefined;

  constructor(host: Host) {
    this.#host = host;
    this.#isTestCluster = host.whenSettled !== undefined;
  }

  /** `text` says what has happened, why, and what to do. */
  warn(cause: string, name: string, text: string): void {
    if (this.#isTestCluster) {
      // A test counts its warnings, and reads them without letting more time pass.
      this.#host.observe?.({ kind: "task", subject: name, text });
      return;
    }
    this.#host.observe?.({ kind: "task", subject: name, text, only: "events" });
    const isWanted = this.#count(cause) <= REPORTS_MAX;
    const batch = this.#batches.get(cause);
    if (batch !== undefined) {
      if (batch.count++ < REPORTS_MAX) batch.names.push(name);
    } else if (isWanted && this.#host.observe !== undefined) {
      this.#batches.set(cause, { text, names: [name], count: 1 });
      if (this.#isClosed) this.flush();
      else this.#flushSoon();
    }
  }

  /**
   * Warns an operator of something that correct code can cause. A test cluster leaves it out,
   * because tests provoke such things on purpose, and then assert that there are no warnings.
   */
  advise(cause: string, name: string, text: string): void {
    if (!this.#isTestCluster) this.warn(cause, name, text);
  }

  /**
   * Returns the listener for the failures of a loop that retries. It takes an error and the number
   * of failures in a row, and warns when they last, and again if their reason changes.
   */
  stallOf(name: string, problem: string): (error: Error, failures: number) => void {
    let logged: string | undefined;
    return (error, failures) => {
      const reason = error instanceof NotDone ? error.reason : error.name;
      if (failures < FAILURES_MIN) logged = undefined;
      const isQuiet = isPassing(error) || reason === "aborted" || STOPPED.includes(reason);
      if (failures < FAILURES_MIN || isQuiet || reason === logged) return;
      logged = reason;
      this.advise(`stalled ${reason}`, name, `${problem}, and keeps trying: ${withDetail(error)}`);
    };
  }

  /** Warns if the cluster has ended a watch. Its reader gets the error too, but may swallow it. */
  watchEnded(name: string, error: unknown): void {
    if (!(error instanceof NotDone) || STOPPED.includes(error.reason)) return;
    const remedy = "read the current state, and start a new watch";
    this.advise(
      `watch ${error.reason}`,
      name,
      `has lost its watch of ${shown(name)} (${withDetail(error)}): ${remedy}`,
    );
  }

  /** A closed handle must have no timer, so the reports of late tasks are logged at once. */
  close(): void {
    this.#isClosed = true;
    this.flush();
  }

  /** Logs the waiting reports now. */
  flush(): void {
    this.#timer?.cancel();
    this.#exitHook?.cancel();
    [this.#timer, this.#exitHook] = [undefined, undefined];
    const batches = [...this.#batches.values()];
    this.#batches.clear();
    for (const [cause, { lastAt }] of this.#series)
      if (this.#host.clock.now() >= lastAt + QUIET_MS) this.#series.delete(cause);
    for (const { text, names, count } of batches) {
      const [subject = "", ...others] = names;
      const more = count > names.length ? ` and at least ${count - names.length} more` : "";
      const rest = ` (the same goes for ${others.map((one) => shown(one)).join(", ")}${more})`;
      const line = count === 1 ? text : text + rest;
      this.#host.observe?.({ kind: "task", subject, text: line, only: "log" });
    }
  }

  #flushSoon(): void {
    const flush = (): void => this.flush();
    // A program may exit as soon as the signal of its lease fires.
    this.#exitHook ??= this.#host.atExit?.(flush);
    this.#timer ??= this.#host.clock.setTimer(BATCH_MS, flush);
  }

  #count(cause: string): number {
    const now = this.#host.clock.now();
    const known = this.#series.get(cause);
    const isCurrent = known && now < Math.min(known.lastAt + QUIET_MS, known.firstAt + REPEAT_MS);
    const series = isCurrent ? known : { count: 0, firstAt: now, lastAt: now };
    this.#series.set(cause, series);
    series.lastAt = now;
    return ++series.count;
  }
}

/** Whether a failure passes by itself. The member or the client reports such an outage. */
export function isPassing(error: unknown): boolean {
  if (error instanceof NoWorkMemory) return false;
  return error instanceof NotDone && PASSING_REASONS.includes(error.reason);
}
