/**
 * The histories of the schedules that the page shows. A member reads up to 180 keys for one, so the
 * page asks only when a schedule's status has changed, and only for a few schedules at a time.
 */

import type { PastRun } from "@holdfast/server";
import { askAboutJob } from "./job-actions.ts";
import { barsOf, type Schedule } from "./run-bars.ts";
import type { Bar } from "./table.ts";

/** For each refresh of the table. */
const REQUESTS_MAX = 12;
/** After a request has failed. */
const BACKOFF_MS = 5000;

export interface JobHistory {
  /** Newest first. */
  readonly runs: readonly PastRun[];
  readonly bars: readonly Bar[];
}

export class JobHistories {
  /** Why the last request has failed, as a sentence. Empty if it hasn't. */
  failure = "";
  readonly #known = new Map<string, JobHistory & { readonly version: string }>();
  readonly #askedAt = new Map<string, number>();
  #nextAt = 0;

  get all(): ReadonlyMap<string, JobHistory> {
    return this.#known;
  }

  /**
   * Loads the histories that are new, and those in sight that have changed. The one that is `open`
   * comes first. Resolves with false if there is nothing new to show.
   */
  async update(
    schedules: readonly Schedule[],
    inSight: readonly string[],
    open: string | undefined,
  ): Promise<boolean> {
    const now = performance.now();
    if (now < this.#nextAt) return false;
    const versions = new Map<string, string | undefined>(
      schedules.map((one) => [one.name, versionOf(one)]),
    );
    // If the open schedule has left the table, nothing reports its changes, so it is always read.
    if (open !== undefined && !versions.has(open)) versions.set(open, undefined);
    for (const map of [this.#known, this.#askedAt])
      for (const name of map.keys()) if (!versions.has(name)) map.delete(name);
    const isWatched = (name: string): boolean => name === open || inSight.includes(name);
    // Those in sight go first. Among them the longest wait does, so that neither busy schedules nor
    // a failing request starve others.
    const rankOf = (name: string): number =>
      name === open ? -1 : (this.#askedAt.get(name) ?? 0) + (isWatched(name) ? 0 : now);
    const stale = [...versions]
      .filter(([name]) => isWatched(name) || !this.#known.has(name))
      .filter(([name, version]) => !version || this.#known.get(name)?.version !== version)
      .sort(([one], [other]) => rankOf(one) - rankOf(other));
    if (stale.length === 0) return false;
    this.#nextAt = Number.POSITIVE_INFINITY;
    try {
      for (const one of stale.slice(0, REQUESTS_MAX)) if (!(await this.#load(...one))) break;
    } finally {
      this.#nextAt = this.failure === "" ? 0 : performance.now() + BACKOFF_MS;
    }
    return true;
  }

  /** The read is linearizable, so the history is at least as new as the status. */
  async #load(name: string, version = ""): Promise<boolean> {
    this.#askedAt.set(name, performance.now());
    const answer = await askAboutJob<{ readonly runs: PastRun[] }>("history", { name });
    this.failure = typeof answer === "string" ? answer : "";
    if (typeof answer === "string") return false;
    const { runs } = answer;
    this.#known.set(name, { runs, bars: barsOf(runs), version });
    return true;
  }
}

/** A stretch of skipped times grows when the next time moves on. */
function versionOf({ runs, last, skips, nextAt, openFailures }: Schedule): string {
  return [runs, last?.endedAt, skips, nextAt, openFailures].join();
}
