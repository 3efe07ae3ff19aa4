/** What the schedules of a process report. They have no caller left to throw to, so they log. */

import { shown } from "../known-options.ts";
import { errorText } from "../locks/task-errors.ts";
import { isPassing, type WorkLog } from "../locks/work-log.ts";
import { textOf } from "../machine/answer-bytes.ts";
import type { Platform } from "../platform.ts";
import { INTERRUPTIONS_MAX, interruptionsOf } from "./attempts.ts";
import { utc } from "./dates.ts";
import type { Run, Stretch } from "./record.ts";
import { STARTING_MAX } from "./start-queue.ts";

const REPEAT_MS = 60_000;
/** A run that has waited longer for others to start is worth a warning. */
const QUEUED_MS = 10_000;
/** If more schedules than this fail with the same message in one burst, the rest share a line. */
const BURST_NAMES_MAX = 10;
const BURST_GAP_MS = 1000;
const BURST_CAUSES_MAX = 1000;
/** In each minute, this many schedules may have one line about skipped times. */
const SKIPPING_MAX = 10;

export class ScheduleLog {
  readonly #platform: Platform;
  readonly #batches: WorkLog;
  /** The causes that were logged in this minute. Thousands of schedules may have the same. */
  readonly #causes = new Set<string>();
  /** The schedules whose skipped times were logged in this minute. */
  readonly #skipping = new Set<string>();
  readonly #burst = {
    byCause: new Map<string, Set<string>>(),
    firstAt: 0,
    lastAt: Number.NEGATIVE_INFINITY,
  };
  #forgetAt = Number.NEGATIVE_INFINITY;

  constructor(platform: Platform, batches: WorkLog) {
    this.#batches = batches;
    this.#platform = platform;
  }

  /** `pauseMs` is undefined after the last attempt. */
  failed(name: string, run: Run, pauseMs: number | undefined, thrown: unknown): void {
    const sequel = pauseMs === undefined ? "gives up" : `retries in ${pauseMs / 1000} s`;
    this.#warnOfRun(
      `failed ${errorText(thrown)}`,
      name,
      `failed in ${title(name, run)}, and ${sequel}: ${errorText(thrown)}`,
      thrown,
    );
  }

  interrupted(name: string, run: Run, thrown: unknown): void {
    const sequel = "which will begin again unless it was canceled";
    this.#batches.warn(
      `interrupted ${errorText(thrown).replaceAll(shown(name), "")}`,
      name,
      `has stopped ${title(name, run)}, ${sequel}: ${errorText(thrown)}`,
    );
  }

  /** `reason` is that of the task's signal, if the task may have returned because of it. */
  returned(name: string, run: Run, reason: unknown): void {
    if (reason === undefined) {
      this.#platform.debug?.("run-finished", `has finished ${title(name, run)}`);
      return;
    }
    const sequel = "its task has returned, so the run counts as done; to have it retried, throw";
    this.#batches.warn(
      "cut short",
      name,
      `has cut short ${title(name, run)}: ${errorText(reason)}, but ${sequel}`,
    );
  }

  notListed(name: string, run: Run): void {
    const problem = `has no space to keep ${title(name, run)} as an open failure`;
    const remedy = "retry or dismiss the others, with holdfast jobs retry --all or dismiss --all";
    this.#batches.warn("not listed", name, `${problem}, so it may never be retried: ${remedy}`);
  }

  canceled(name: string, run: Run): void {
    this.#warn(name, `has stopped ${title(name, run)}, which an operator has canceled`);
  }

  abandoned(name: string, run: Run): void {
    const remedy = "it may overlap with later runs, so make the task obey its signal";
    this.#warnOfRun("abandoned", name, `no longer waits for ${title(name, run)}: ${remedy}`);
  }

  overruns(name: string, run: Run): void {
    const problem = `still works on ${title(name, run)}, so the next run is over 5 minutes late`;
    const remedy = "if the task hangs, run holdfast jobs cancel, and give the schedule a timeoutMs";
    this.#batches.advise("overrun", name, `${problem}: ${remedy}`);
  }

  ranElsewhere(name: string, run: Run): void {
    const remedy = "if the task blocks the event loop, raise ttlMs";
    this.#batches.warn(
      "ran elsewhere",
      name,
      `lost its lease in ${title(name, run)}, which ran elsewhere too: ${remedy}`,
    );
  }

  /** The rule has thrown, or the store refuses a request. */
  cannotRun(name: string, error: unknown): void {
    if (isPassing(error) || !this.#isNew(textOf(error))) return;
    this.#warn(name, `can't run ${title(name)}: ${textOf(error)}`);
  }

  nameTaken(name: string): void {
    const remedy = "holdfast locks shows the holder; a lock or lead needs a name of its own";
    this.#batches.warn("taken", name, `can't run ${title(name)}, as its name is taken: ${remedy}`);
  }

  duplicate(name: string): void {
    this.#warn(name, `has ${title(name)} twice, and runs only one task each time: rename one`);
  }

  inTwoHandles(name: string): void {
    const problem = `has ${title(name)} with different code in two handles of this process`;
    const remedy = "after a hot reload, close the old handle first, or restart the process";
    this.#batches.advise("two handles", name, `${problem}, so the old task may run: ${remedy}`);
  }

  neverDue(name: string): void {
    this.#warn(name, `has ${title(name)}, which is never due: its nextRun returns null`);
  }

  removedButKept(name: string): void {
    const remedy = "to end it, first abort the signal in its options";
    const sequel = "so it starts again at its next due time";
    this.#warn(name, `has removed ${title(name)} but still has it, ${sequel}: ${remedy}`);
  }

  madeAgain(name: string): void {
    const problem = `still has ${title(name)}, which was removed, and starts it again as it is due`;
    const remedy = "to end it, stop all processes that have it, and then remove it";
    this.#batches.advise("made again", name, `${problem}: ${remedy}`);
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

  /** Logs `skipped` if it goes beyond `noted`, the stretch that the record already had. */
  checkSkipped(name: string, noted: Stretch | undefined, skipped: Stretch | undefined): void {
    if (skipped === undefined || skipped.to <= (noted?.to ?? Number.NEGATIVE_INFINITY)) return;
    this.#forgetOldCauses();
    if (this.#skipping.has(name) || this.#skipping.size >= SKIPPING_MAX) return;
    this.#skipping.add(name);
    const { from, to } = skipped;
    const times = from === to ? `time ${utc(to)}` : `times from ${utc(from)} to ${utc(to)}`;
    const rest = this.#skipping.size < SKIPPING_MAX ? "" : "; others aren't logged for a minute";
    const text = `leaves out the missed ${times} of ${title(name)}, as its option missed says`;
    this.#platform.info?.("run-skipped", text + rest);
  }

  /** Call it before the next attempt of a run whose newest attempt was interrupted. */
  checkInterruptions(name: string, run: Run): void {
    const count = interruptionsOf(run) - (run.closes ?? 0);
    if (count < 2 || run.lastClosed === run.attempts) return;
    const problem = `finds ${title(name, run)} interrupted ${count} times, last on ${shown(run.holder)}`;
    const remedy =
      "unless deployments explain that, its task may crash or block its process, and holdfast jobs pause and cancel stop it";
    const sequel = `it begins again, up to ${INTERRUPTIONS_MAX} times`;
    this.#batches.advise("interrupted again", name, `${problem}; ${sequel}: ${remedy}`);
    // The task may end this process too, before the line has left its batch.
    this.#batches.flush();
  }

  /** Each failure has its own line and stack, unless many schedules have just had the same one. */
  #warnOfRun(cause: string, name: string, text: string, thrown?: unknown): void {
    const now = this.#platform.clock.now();
    const { byCause, firstAt, lastAt } = this.#burst;
    const isOver = now > Math.min(lastAt + BURST_GAP_MS, firstAt + REPEAT_MS);
    if (isOver || byCause.size >= BURST_CAUSES_MAX) {
      byCause.clear();
      this.#burst.firstAt = now;
    }
    const names = byCause.get(cause) ?? new Set();
    byCause.set(cause, names);
    this.#burst.lastAt = now;
    if (names.size < BURST_NAMES_MAX) names.add(name);
    if (names.has(name)) this.#warn(name, text, thrown);
    else this.#batches.warn(cause, name, text);
  }

  #isNew(cause: string): boolean {
    this.#forgetOldCauses();
    const isNew = !this.#causes.has(cause);
    this.#causes.add(cause);
    return isNew;
  }

  #forgetOldCauses(): void {
    const now = this.#platform.clock.now();
    if (now < this.#forgetAt) return;
    this.#causes.clear();
    this.#skipping.clear();
    this.#forgetAt = now + REPEAT_MS;
  }

  #warn(subject: string, text: string, thrown?: unknown): void {
    this.#platform.observe?.({ kind: "task", subject, text, thrown });
  }
}

function title(name: string, run?: Run): string {
  const which = run && ` (due ${utc(run.dueAt)}, attempt ${run.attempts})`;
  return `schedule ${shown(name)}${which ?? ""}`;
}
