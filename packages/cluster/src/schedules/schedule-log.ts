/** The warnings of a process's schedules. They have no caller left to throw to, so they log. */

import { NotDone } from "../errors.ts";
import { shown } from "../known-options.ts";
import { textOf } from "../machine/answer-bytes.ts";
import type { Platform } from "../recipes/lease.ts";
import { errorText } from "../recipes/task-errors.ts";
import { dateOf } from "./dates.ts";
import type { Run } from "./record.ts";
import { STARTING_MAX } from "./start-queue.ts";

/** These pass by themselves, and the member or client reports the outage. */
const QUIET_REASONS: readonly string[] = ["no-answer", "no-leader", "lease-ended", "overloaded"];
const REPEAT_MS = 60_000;
/** A run that has waited longer for others to start is worth a warning. */
const QUEUED_MS = 10_000;

export class ScheduleLog {
  readonly #platform: Platform;
  /** The causes that were logged in this minute. Thousands of schedules may have the same. */
  readonly #causes = new Set<string>();
  #forgetAt = Number.NEGATIVE_INFINITY;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** `pauseMs` is undefined after the last attempt. */
  failed(name: string, run: Run, pauseMs: number | undefined, thrown: unknown): void {
    const sequel = pauseMs === undefined ? "gives up" : `retries in ${pauseMs / 1000} s`;
    this.#warn(name, `failed in ${title(name, run)}, and ${sequel}: ${errorText(thrown)}`, thrown);
  }

  interrupted(name: string, run: Run, thrown: unknown): void {
    const sequel = "which will begin again unless it was canceled";
    this.#warn(name, `has stopped ${title(name, run)}, ${sequel}: ${errorText(thrown)}`);
  }

  /** `reason` is that of the task's signal, if the task may have returned because of it. */
  returned(name: string, run: Run, reason: unknown): void {
    if (reason === undefined) {
      this.#platform.debug?.("run-finished", `has finished ${title(name, run)}`);
      return;
    }
    const sequel = "its task has returned, so the run counts as done; to have it retried, throw";
    this.#warn(name, `has cut short ${title(name, run)}: ${errorText(reason)}, but ${sequel}`);
  }

  canceled(name: string, run: Run): void {
    this.#warn(name, `has stopped ${title(name, run)}, which an operator has canceled`);
  }

  abandoned(name: string, run: Run): void {
    const remedy = "it may overlap with later runs, so make the task obey its signal";
    this.#warn(name, `no longer waits for ${title(name, run)}: ${remedy}`);
  }

  ranElsewhere(name: string, run: Run): void {
    const remedy = "if the task blocks the event loop, raise ttlMs";
    this.#warn(name, `lost its lease in ${title(name, run)}, which ran elsewhere too: ${remedy}`);
  }

  /** The rule has thrown, or the store refuses a request. */
  cannotRun(name: string, error: unknown): void {
    const isQuiet = error instanceof NotDone && QUIET_REASONS.includes(error.reason);
    if (isQuiet || !this.#isNew(textOf(error))) return;
    this.#warn(name, `can't run ${title(name)}: ${textOf(error)}`);
  }

  nameTaken(name: string): void {
    const remedy = "holdfast locks shows the holder; a lock or lead needs a name of its own";
    this.#warn(name, `can't run ${title(name)}, as its name is taken: ${remedy}`);
  }

  duplicate(name: string): void {
    this.#warn(name, `has ${title(name)} twice, and runs only one task each time: rename one`);
  }

  neverDue(name: string): void {
    this.#warn(name, `has ${title(name)}, which is never due: its nextRun returns null`);
  }

  removedButKept(name: string): void {
    const remedy = "to end it, first abort the signal in its options";
    this.#warn(name, `has removed ${title(name)} but still has it, so it starts again: ${remedy}`);
  }

  /** A process whose clock is far ahead runs times of the future, and these never run again. */
  checkClock(name: string, aheadMs: number): void {
    if (aheadMs === 0 || !this.#isNew("stuck")) return;
    const problem = `a clock was ${Math.round(aheadMs / 60_000)} min ahead of this one`;
    const remedy = "correct the clocks, and if this one is right, run holdfast jobs repair";
    this.#warn(name, `finds ${title(name)} stuck, as ${problem}: ${remedy}`);
  }

  checkQueue(name: string, queuedMs: number): void {
    if (queuedMs < QUEUED_MS || !this.#isNew("queued")) return;
    const late = `starts ${title(name)} ${Math.round(queuedMs / 1000)} s late`;
    const remedy = "use spread: true in their times, or add processes";
    this.#warn(name, `${late}, as it starts only ${STARTING_MAX} runs at once: ${remedy}`);
  }

  #isNew(cause: string): boolean {
    const now = this.#platform.clock.now();
    if (now >= this.#forgetAt) {
      this.#causes.clear();
      this.#forgetAt = now + REPEAT_MS;
    }
    const isNew = !this.#causes.has(cause);
    this.#causes.add(cause);
    return isNew;
  }

  #warn(subject: string, text: string, thrown?: unknown): void {
    this.#platform.observe?.({ kind: "task", subject, text, thrown });
  }
}

function title(name: string, run?: Run): string {
  const which = run && ` (due ${dateOf(run.dueAt).toISOString()}, attempt ${run.attempts})`;
  return `schedule ${shown(name)}${which ?? ""}`;
}
