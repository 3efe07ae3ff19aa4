/** Collects the rows that `schedules.history` has shown, and checks them against the calls. */

import { isDeepStrictEqual } from "node:util";
import type { PastRun } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Schedule } from "../runs/schedule.ts";
import type { Job } from "./job.ts";

const TELLS = "history: tells what the task did";
const COMPLETE = "history: has each due time once";
/** A schedule has this many slots for failures. */
const FAILURES_MAX = 40;

export class SeenHistory {
  /** Oldest first. Stretches are here as they were last seen, since the newest may still change. */
  rows: PastRun[] = [];
  /** The last answer. */
  newest: readonly PastRun[] = [];
  /** The `keyOf` each failure that the operator has dismissed. */
  readonly dismissed: Set<string> = new Set();
  readonly #schedule: Schedule;
  readonly #job: Job;
  #reading: Promise<unknown> = Promise.resolve();

  constructor(schedule: Schedule, job: Job) {
    this.#schedule = schedule;
    this.#job = job;
  }

  /** One after the other, so that each answer is at least as new as the one before. */
  read(): Promise<readonly PastRun[]> {
    const { schedules } = this.#schedule.operator.cluster;
    const reading = this.#reading.then(async () => {
      const calls = this.#job.calls.length;
      this.#take(await schedules.history(this.#job.name, PATIENT));
      this.#job.callsRead = calls;
      return this.newest;
    });
    this.#reading = reading;
    return reading;
  }

  /** The runs that were seen for a time, oldest first. */
  runsFor(dueAt: number): PastRun[] {
    return this.rows.filter((row) => row.dueAt === dueAt && row.outcome !== "skipped");
  }

  /** Whether a row is the newest of its time, and a failure that wasn't canceled or dismissed. */
  isOpen(row: PastRun): boolean {
    return this.#needsRetry(row) && row.stoppedBy !== "cancel";
  }

  /** The open failures that must still be stored, oldest first. */
  openFailures(): PastRun[] {
    return this.#storedFailures().filter((row) => this.isOpen(row));
  }

  /** Call it when no run is in progress, after a last `read`. */
  checkWhole(): void {
    const { cluster } = this.#schedule;
    const { calls, everyMs, missed } = this.#job;
    const unlisted = calls.filter(({ dueAt }) => this.runsFor(dueAt).length === 0);
    cluster.equal(
      COMPLETE,
      unlisted.map(({ dueAt }) => dueAt),
      [],
    );

    const ofRule = this.rows.filter((row) => !row.isRetry && row.dueAt % everyMs === 0);
    let next = ofRule[0]?.dueAt;
    for (const row of ofRule) {
      if (row.dueAt !== next && mayBeExtra(row)) continue;
      cluster.equal(COMPLETE, row.dueAt, next);
      next = (row.lastDueAt ?? row.dueAt) + everyMs;
    }
    const skipped = ofRule.filter(({ outcome }) => outcome === "skipped");
    if (missed === "all") cluster.equal("pause: missed decides at resume", skipped, []);

    const newestFirst = this.rows.toReversed();
    const stored = this.#storedFailures();
    const failures = newestFirst.slice(30).filter((row) => stored.includes(row));
    // Those that can still be retried are preferred, and the sort keeps the order otherwise.
    const rank = (row: PastRun): number => Number(!this.#needsRetry(row));
    const ten = failures.toSorted((one, other) => rank(one) - rank(other)).slice(0, 10);
    const older = failures.filter((row) => ten.includes(row) || this.isOpen(row));
    const kept = [...newestFirst.slice(0, 30), ...older];
    cluster.equal(
      "history: keeps 30 rows, 10 failures and all open ones",
      this.newest.map(keyOf),
      kept.map(keyOf),
    );
  }

  #storedFailures(): PastRun[] {
    return this.rows.filter(({ outcome }) => outcome === "failed").slice(-FAILURES_MAX);
  }

  #needsRetry(row: PastRun): boolean {
    const isNewest = this.runsFor(row.dueAt).at(-1) === row;
    return row.outcome === "failed" && isNewest && !this.dismissed.has(keyOf(row));
  }

  #take(newest: readonly PastRun[]): void {
    const known = new Set(this.rows.map(keyOf));
    for (const row of newest) {
      if (row.outcome !== "skipped" && !known.has(keyOf(row))) this.#checkRun(row);
    }
    // The newest rows replace what was known of them. They must reach back to a known run.
    const front = newest.slice(0, 30).toReversed();
    const start = front.findIndex(({ outcome }) => outcome !== "skipped");
    const at = this.rows.findIndex(
      (row) => start >= 0 && keyOf(row) === keyOf(front[start] ?? row),
    );
    const runs = (rows: readonly PastRun[]): string[] =>
      rows.filter(({ outcome }) => outcome !== "skipped").map(keyOf);
    const before = runs(this.rows);
    this.rows =
      at < 0 || newest.length < 30 ? front : [...this.rows.slice(0, at), ...front.slice(start)];
    this.#schedule.cluster.equal(COMPLETE, runs(this.rows).slice(0, before.length), before);
    this.newest = newest;
    for (const row of newest) if (row.outcome === "failed") this.#checkSuccess(row);
  }

  #checkRun(row: PastRun): void {
    const { cluster } = this.#schedule;
    const calls = this.#job.calls.filter(
      ({ dueAt, beganAt }) =>
        dueAt === row.dueAt &&
        beganAt >= (row.beganAt ?? Number.NaN) &&
        beganAt <= (row.endedAt ?? 0),
    );
    const own = calls.filter(({ holder }) => holder === row.holder);
    const isOwnError = ({ error }: { error?: string }): boolean => error === row.error;
    const isTrue =
      row.outcome === "ok"
        ? own.some((one) => one.hasReturned) && (row.error === null || calls.some(isOwnError))
        : row.stoppedBy === "cancel" ||
          own.some((one) => isOwnError(one) && one.run.attempt === row.attempts);
    const isCounted = calls.every(({ run }) => run.attempt <= row.attempts);
    const seen = calls.map(({ run, host, ...call }) => ({ ...call, attempt: run.attempt }));
    cluster.expect(TELLS, isTrue && isCounted, { row, seen });
  }

  /** The row of a good retry may be too old to be shown, while its failure still is. */
  #checkSuccess(row: PastRun): void {
    const last = this.runsFor(row.dueAt).at(-1);
    const wanted = last?.outcome === "ok" ? last.endedAt : undefined;
    const isRight = isDeepStrictEqual(row.succeededAt, wanted);
    this.#schedule.cluster.expect("history: a failure shows its later success", isRight, row);
  }
}

/** The time of an extra run is the moment at which it begins, which may be a time of the rule. */
export function mayBeExtra({ dueAt, beganAt }: PastRun): boolean {
  return beganAt !== null && beganAt <= dueAt;
}

export function keyOf({ dueAt, outcome, endedAt }: PastRun): string {
  return `${dueAt} ${outcome} ${endedAt}`;
}
