/**
 * Works out which failures are open, from the calls of the task and the operator's dismissals, and
 * compares that with what the history and the list of schedules say.
 */

import { type PastRun, Refused } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Schedule } from "../runs/schedule.ts";
import type { Job } from "./job.ts";
import { keyOf, type SeenHistory } from "./seen-history.ts";

const COUNTED = "open failures: are those that the tasks have left";
const CLOSES = "dismiss: closes the open failures that it names, and no other";

export class OpenFailures {
  readonly #schedule: Schedule;
  readonly #job: Job;
  readonly #seen: SeenHistory;

  constructor(schedule: Schedule, job: Job, seen: SeenHistory) {
    this.#schedule = schedule;
    this.#job = job;
    this.#seen = seen;
  }

  /** Dismisses all open failures, or one time, whatever has become of it. No retry may wait. */
  async dismiss(): Promise<void> {
    const { cluster, operator } = this.#schedule;
    const failed = (await this.#seen.read()).filter(({ outcome }) => outcome === "failed");
    const dueAt = cluster.dice.chance(30)
      ? undefined
      : failed[cluster.dice.between(0, failed.length)]?.dueAt;
    const isWanted = (row: PastRun): boolean => dueAt === undefined || row.dueAt === dueAt;
    const before = this.#seen.openFailures().filter(isWanted);
    const dueTimes = await operator.cluster.schedules
      .dismiss(this.#job.name, { ...PATIENT, dueAt })
      .catch((error: unknown): number[] => {
        if (error instanceof Refused) return [];
        throw error;
      });
    await this.#seen.read();
    // More runs may have failed while the call was on its way, and old failures may have left.
    const after = this.#seen.openFailures().filter(isWanted);
    const missed = before.filter((row) => !dueTimes.includes(row.dueAt) && has(after, row));
    cluster.equal(CLOSES, missed, []);
    for (const time of dueTimes) {
      const row = this.#seen.runsFor(time).at(-1);
      const wasOpen = row !== undefined && isWanted(row) && this.#seen.isOpen(row);
      cluster.expect(CLOSES, wasOpen, { time, row });
      if (row !== undefined) this.#seen.dismissed.add(keyOf(row));
    }
    await this.check();
  }

  /** No dismissal may be on its way. */
  async check(): Promise<void> {
    const { cluster } = this.#schedule;
    const keys = (await this.#seen.read()).map(keyOf).join();
    const { openFailures = 0 } = (await this.#schedule.status()) ?? {};
    const shown = await this.#seen.read();
    const open = this.#seen.openFailures();
    for (const row of shown) {
      const isNewest = keyOf(this.#seen.runsFor(row.dueAt).at(-1) ?? row) === keyOf(row);
      const isRight = (row.dismissedAt !== undefined) === this.#seen.dismissed.has(keyOf(row));
      cluster.expect(CLOSES, isRight || !isNewest, row);
    }
    for (const row of open) {
      const hasThrown = this.#job.calls.some(
        ({ dueAt, error }) => dueAt === row.dueAt && error === row.error,
      );
      cluster.expect(COUNTED, hasThrown && has(shown, row), row);
    }
    // The count can be compared only if no run has ended between the two reads of the history.
    if (shown.map(keyOf).join() === keys) cluster.equal(COUNTED, openFailures, open.length);
  }
}

function has(rows: readonly PastRun[], row: PastRun): boolean {
  return rows.some((one) => keyOf(one) === keyOf(row));
}
