/**
 * Retries a backlog of open failures, for `holdfast jobs retry --all` and the live page.
 *
 * The cause of the failures is often a database that has only just come back. So few retries are in
 * flight, and the next is asked for when one has ended. All state is in the records of the
 * schedules. A caller can therefore stop at any time, and a later one goes on with what is left.
 */

import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { JoinedSignal, pause } from "../waiting/signals.ts";
import type { Backlog, DueTime, OpenFailure } from "./backlog.ts";
import { followRetry, type RetryOutcome, retryOnce } from "./followed-retry.ts";

/** Of the `count` failures, how many have had each `RetryOutcome` so far. */
export interface RetryProgress extends Readonly<Record<RetryOutcome, number>> {
  readonly count: number;
  /** Retries that are waiting or running. */
  readonly inFlight: number;
  readonly skippedSchedules: readonly string[];
  readonly isDone: boolean;
}

type Parts = Pick<Platform, "store" | "date" | "clock">;

const IN_FLIGHT_MAX = 20;
const REPORT_MS = 1000;

/**
 * Reports each second, and once more at the end. It asks for no more retries once the caller leaves
 * the loop or the signal fires. `timeoutMs` is for each call of the store, whose errors it throws.
 */
export async function* retryAll(
  platform: Parts,
  backlog: Backlog,
  { signal, timeoutMs }: CallOptions,
): AsyncGenerator<RetryProgress> {
  const over = new JoinedSignal(signal);
  const queue = new RetryQueue(platform, backlog, { signal: over, timeoutMs });
  const lanes = Promise.all(Array.from({ length: IN_FLIGHT_MAX }, () => queue.work()));
  lanes.then(over.fire, over.fire);
  try {
    while (!over.aborted) {
      yield queue.progress(false);
      await pause(platform.clock, REPORT_MS, over);
    }
    await lanes;
    yield queue.progress(true);
  } finally {
    over.fire();
  }
}

class RetryQueue {
  readonly #platform: Parts;
  readonly #limits: CallOptions;
  readonly #count: number;
  /** Retries that were in flight at the start. They come first, as they count against the limit. */
  readonly #earlier: (DueTime | OpenFailure)[];
  readonly #asked: ReadonlySet<DueTime>;
  /** The other failures, oldest first. */
  readonly #waiting: OpenFailure[];
  /** The name of the schedule of each retry in flight. */
  readonly #busy: string[] = [];
  readonly #skipped = new Set<string>();
  readonly #outcomes = { succeeded: 0, failed: 0, closed: 0, skipped: 0 };

  constructor(platform: Parts, { failures, retries }: Backlog, limits: CallOptions) {
    const keyOf = ({ name, dueAt }: DueTime): string => `${dueAt} ${name}`;
    const times = new Set(retries.map(({ dueAt }) => dueAt));
    const candidates = failures.filter(({ dueAt }) => times.has(dueAt));
    const byKey = new Map(candidates.map((failure) => [keyOf(failure), failure]));
    this.#platform = platform;
    this.#limits = limits;
    this.#count = failures.length;
    this.#earlier = retries.map((retry) => byKey.get(keyOf(retry)) ?? retry);
    this.#asked = new Set(this.#earlier);
    this.#waiting = failures.filter((failure) => !this.#asked.has(failure));
  }

  progress(isDone: boolean): RetryProgress {
    const skippedSchedules = isDone ? [...this.#skipped].sort() : [];
    const inFlight = this.#busy.length;
    return { count: this.#count, ...this.#outcomes, inFlight, skippedSchedules, isDone };
  }

  /**
   * Follows one retry after the other. Each call is one of the concurrent lanes, and ends when all
   * remaining failures belong to schedules that other lanes are retrying.
   */
  async work(): Promise<void> {
    for (let next = this.#take(); next !== undefined; next = this.#take()) {
      this.#busy.push(next.name);
      if ("endedAt" in next) await this.#retry(next);
      else await followRetry(this.#platform, next, this.#limits);
      this.#busy.splice(this.#busy.indexOf(next.name), 1);
    }
  }

  /** A schedule has one run at a time, so a second retry of it would only keep others waiting. */
  #take(): DueTime | OpenFailure | undefined {
    if (this.#earlier.length > 0) return this.#earlier.shift();
    const at = this.#waiting.findIndex(({ name }) => !this.#busy.includes(name));
    return at < 0 ? undefined : this.#waiting.splice(at, 1)[0];
  }

  async #retry(failure: OpenFailure): Promise<void> {
    const outcome =
      this.#skipped.has(failure.name) && !this.#asked.has(failure)
        ? "skipped"
        : await retryOnce(this.#platform, failure, this.#limits);
    if (outcome === "skipped") this.#skipped.add(failure.name);
    this.#outcomes[outcome]++;
  }
}
