/**
 * Decides when this process acts on one schedule. Whatever it decides, the lock and the conditional
 * writes in `runner.ts` keep runs apart. The point here is that only one process tries, so that a
 * run costs the same few log entries however many processes have the schedule (schedules-4).
 *
 * The record names a runner, which is the process that has made the last attempt. It acts as soon
 * as something is due. The others stand by: each waits for a random pause, and steps in only if the
 * record hasn't changed by then. To do that it makes itself the runner, which only one of them can.
 * After a failure there is no runner, and `rotation.ts` ranks the processes. Among the workers of
 * `share`, the one that runs the member first offers each run to the others (`delegation.ts`).
 */

import { assert } from "@holdfast/raft";
import type { Timer } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica";
import type { RunOffer } from "../coworkers/run-offers.ts";
import { readQueue } from "../keyspace/queue.ts";
import type { Read } from "../keyspace/read-keys.ts";
import { retry } from "../waiting/retry.ts";
import { JoinedSignal, type Latch, latch } from "../waiting/signals.ts";
import type { Turns } from "../waiting/turns.ts";
import { Delegation } from "./delegation.ts";
import { FollowedRecord } from "./followed-record.ts";
import { hasRetries, holderKey, nextAttemptAt, type Run, type ScheduleRecord } from "./record.ts";
import { Runner, type RunnerHost, type ScheduleParts } from "./runner.ts";
import type { RunnerProgress } from "./runner-progress.ts";
import type { StartQueue } from "./start-queue.ts";
import { aheadMs } from "./status.ts";

export interface ScheduleHost extends RunnerHost {
  readonly turns: Turns;
  readonly starts: StartQueue;
  readonly progress: RunnerProgress;
  /** The date. If the clock was set since the last call, all schedules are woken. */
  date(): number;
}

/** What to do next, and in how many ms. */
interface Step {
  readonly kind: "read" | "plan" | "check-holder" | "step-in" | "run";
  readonly waitMs: number;
  /** Another process should do it, so this one stands by first. */
  readonly isBackup?: boolean;
}

/** What is known of the key with which an attempt holds the name. */
interface HolderKey {
  readonly token: number;
  /** Ends the watch of the key. Undefined if the key is gone. */
  readonly watch?: JoinedSignal;
}

/** The pause of a process that stands by is up to three times this, plus this for each rank. */
const STANDBY_MS = 250;
/** It pauses this often while the name is taken, as the runner may be slow. Then it queues. */
const STANDBYS_MAX = 20;
/** Most attempts end within this time, and then no other process reads or watches their key. */
const BRIEF_MS = 250;
/** How often a member whose disk has stalled looks whether it can take a run again. */
const STALLED_MS = 1000;
const NEVER = Number.POSITIVE_INFINITY;

export class Schedule {
  readonly copy: FollowedRecord;
  /** Opens when the record exists, can't be made, or isn't needed any more. */
  readonly stored: Latch = latch();
  readonly #host: ScheduleHost;
  readonly #parts: ScheduleParts;
  readonly #runner: Runner;
  /** Undefined unless this process is a worker of `share`. */
  readonly #delegation: Delegation | undefined;
  #state: "waiting" | "woken" | "acting" = "waiting";
  #timer: Timer | undefined;
  #mustRead = true;
  /** Steps that have failed in a row. */
  #failures = 0;
  #holder: HolderKey | undefined;
  /** The newest attempt that was seen, and when it stops being brief, by the steady clock. */
  #attempt: { readonly token: number; readonly briefUntil: number } | undefined;
  /** Nothing is done before this time of the steady clock. */
  #pausedUntil = -NEVER;
  /** The pause has passed, and the record is still the same. */
  #hasStoodBy = false;
  /** How often this process has found the name taken since the record has changed. */
  #standbys = 0;
  #hasHadRecord = false;

  constructor(host: ScheduleHost, parts: ScheduleParts) {
    this.#host = host;
    this.#parts = parts;
    this.copy = new FollowedRecord(host.platform, parts.name, () => this.#changed());
    this.#runner = new Runner(host, parts, this.copy);
    const [{ coworker }, { name, unwanted }] = [host.platform, parts];
    this.#delegation =
      coworker &&
      new Delegation({ name, unwanted, coworker, copy: this.copy, runner: this.#runner });
  }

  get code(): object {
    return this.#parts.code;
  }

  /** The copy may have missed a change. */
  reread(): void {
    this.#mustRead = true;
    this.wake();
  }

  /** Decides again what to do, in a later turn of the event loop. */
  wake(): void {
    if (this.#state !== "waiting") return;
    this.#state = "woken";
    this.#host.turns.schedule(() => this.#look());
  }

  /** Call it when `unwanted` fires. A task that is running goes on. */
  stop(): void {
    this.#timer?.cancel();
    this.stored.open();
  }

  /** Whether this worker would begin the run at once if it were the runner. */
  accepts({ isTimed }: RunOffer): boolean {
    const { record } = this.copy;
    if (record === undefined || this.#failures > 0) return false;
    if (this.#runner.rotation.declined > 0 || this.#runner.isInTask) return false;
    const now = this.#host.date();
    try {
      return !isTimed || this.#parts.planner.upcoming(record, now) <= now;
    } catch {
      // The rule has thrown, which the next step reports.
      return false;
    }
  }

  #changed(): void {
    const { record } = this.copy;
    this.#timer?.cancel();
    this.#hasStoodBy = false;
    this.#standbys = 0;
    if (record !== undefined) {
      this.#hasHadRecord = true;
      this.#host.progress.see(record);
      this.#runner.rotation.see(record, this.#host.id);
      this.stored.open();
    } else if (this.#hasHadRecord) {
      this.#runner.leaveQueue();
    }
    if (record?.run?.token !== this.#holder?.token || record?.run?.retryAt !== undefined) {
      this.#holder?.watch?.fire();
      this.#holder = undefined;
    }
    this.wake();
  }

  #look(): void {
    const { platform, starts } = this.#host;
    this.#timer?.cancel();
    assert(this.#state === "woken", "schedule: looks while it acts");
    const step = this.#nextStep();
    // Only now, as reading the date may wake all schedules.
    this.#state = "waiting";
    if (this.#isDue(step)) {
      this.#state = "acting";
      starts.add((free, queuedMs) => this.#act(free, queuedMs));
    } else if (step.waitMs <= 0) {
      this.#timer = this.#standBy();
    } else {
      this.#hasStoodBy = false;
      if (step.waitMs < NEVER)
        this.#timer = platform.clock.setTimer(step.waitMs, () => this.wake());
    }
  }

  #isDue({ waitMs, isBackup = false }: Step): boolean {
    return waitMs <= 0 && (!isBackup || this.#hasStoodBy);
  }

  #standBy(rank = this.#runner.rotation.rank): Timer {
    const { platform, progress, draw } = this.#host;
    const end = (): void => {
      this.#hasStoodBy = true;
      this.wake();
    };
    const endUnlessBusy = (): void => {
      const { record } = this.copy;
      const waitMs = record === undefined ? 0 : progress.waitMs(record, platform.date());
      if (waitMs > 0) this.#timer = platform.clock.setTimer(Math.ceil(waitMs), endUnlessBusy);
      else end();
    };
    const moveUp = (): void => {
      this.#timer = this.#standBy(rank - 1);
    };
    // While the name is taken, only the passing of time can change that.
    if (platform.whenSettled !== undefined && this.#standbys === 0)
      return platform.whenSettled(rank > 0 ? moveUp : end);
    // An offer takes time too, so the pause before one is shorter.
    const spread = this.#delegation?.mayOffer(this.copy.record) === true ? 1 : 2;
    const pauseMs = STANDBY_MS * (rank > 0 ? 3 + rank : 1 + spread * draw());
    return platform.clock.setTimer(pauseMs, endUnlessBusy);
  }

  /** Takes the steps that are due, up to one run. Never rejects. */
  async #act(free: () => void, queuedMs: number): Promise<void> {
    const { name, planner } = this.#parts;
    planner.queuedMs = queuedMs;
    try {
      for (let step = this.#nextStep(); this.#isDue(step); step = this.#nextStep()) {
        if (step.kind === "run") this.#host.log.checkQueue(name, queuedMs);
        await this.#take(step, free);
        if (step.kind === "run") break;
      }
      if (this.#pausedUntil <= this.#host.platform.clock.now()) this.#failures = 0;
    } catch (error) {
      this.#failed(error);
    }
    planner.queuedMs = 0;
    this.#state = "waiting";
    this.wake();
  }

  #failed(error: unknown): void {
    const { name, unwanted } = this.#parts;
    if (!unwanted.aborted) this.#host.log.cannotRun(name, error);
    const { clock } = this.#host.platform;
    this.#pausedUntil = clock.now() + backoffMs(clock, 500, 4000, ++this.#failures);
    this.stored.open();
  }

  #nextStep(): Step {
    if (this.#parts.unwanted.aborted) return { kind: "read", waitMs: NEVER };
    const waitMs = this.#pausedUntil - this.#host.platform.clock.now();
    if (waitMs > 0 || this.#mustRead) return { kind: "read", waitMs };
    try {
      return this.#stepFor(this.copy.record, this.#host.date());
    } catch (error) {
      // The rule has thrown.
      this.#failed(error);
      return this.#nextStep();
    }
  }

  #stepFor(record: ScheduleRecord | undefined, now: number): Step {
    const { name, planner } = this.#parts;
    planner.see(record, now);
    if (record === undefined && !this.#hasHadRecord) return { kind: "plan", waitMs: 0 };
    // A deployment may be about to end this process, which must not leave a new record behind.
    if (record === undefined)
      return { kind: "plan", waitMs: planner.firstAt - now, isBackup: true };
    this.#host.log.checkClock(name, aheadMs(record, now));
    const isBackup = record.runner !== this.#host.id;
    const start = this.#startStep(record, now, isBackup);
    const waitMs = planner.planAt(record, now) - now;
    return start.waitMs <= Math.max(0, waitMs) ? start : { kind: "plan", waitMs, isBackup };
  }

  #startStep(record: ScheduleRecord, now: number, isBackup: boolean): Step {
    const { run } = record;
    if (this.#runner.hasReturned(record)) return { kind: "run", waitMs: 0 };
    if (run !== undefined && run.retryAt === undefined) {
      if (this.#holder === undefined) return { kind: "check-holder", waitMs: this.#briefMs(run) };
      if (this.#holder.watch !== undefined) return { kind: "check-holder", waitMs: NEVER };
    }
    const at = run === undefined ? this.#nextRunAt(record, now) : nextAttemptAt(record, run, now);
    const waitMs = at - now;
    // A member that falls behind amid a run would keep the others from the name for a whole TTL.
    if (waitMs <= 0 && this.#host.platform.store.isDiskStalled)
      return { kind: "run", waitMs: STALLED_MS };
    if (!isBackup) return { kind: "run", waitMs };
    return { kind: "step-in", waitMs, isBackup: !this.#hasRunnerLeft(record) };
  }

  /** How long the attempt may still prove brief. A test cluster must be exactly on time. */
  #briefMs({ token }: Run): number {
    const { clock, whenSettled } = this.#host.platform;
    if (whenSettled !== undefined) return 0;
    if (this.#attempt?.token !== token)
      this.#attempt = { token, briefUntil: clock.now() + BRIEF_MS };
    return this.#attempt.briefUntil - clock.now();
  }

  #nextRunAt(record: ScheduleRecord, now: number): number {
    if (hasRetries(record) || record.isRequested === true) return now;
    return record.pausedAt === undefined ? this.#parts.planner.upcoming(record, now) : NEVER;
  }

  /** The host of `share` needn't stand by for a worker that has ended, unless the name is taken. */
  #hasRunnerLeft({ runner = "" }: ScheduleRecord): boolean {
    return this.#standbys === 0 && this.#host.platform.coworker?.offers?.hasLeft(runner) === true;
  }

  async #take({ kind }: Step, free: () => void): Promise<void> {
    const { record } = this.copy;
    if (kind === "read") return this.#read();
    if (kind === "plan" || record === undefined) return this.#plan(record);
    // A rule that can't say what follows a run would throw again, after writes for the name.
    if (this.#failures > 0) this.#parts.planner.rehearse(record, this.#host.date());
    if (kind !== "check-holder") return this.#start(kind, record, free);
    if (record.run !== undefined) return this.#checkHolder(record.run);
  }

  async #start(kind: "step-in" | "run", record: ScheduleRecord, free: () => void): Promise<void> {
    if (this.#delegation?.mayOffer(record) === true) {
      const outcome = await this.#delegation.offer(record);
      if (outcome === "accepted") this.#hasStoodBy = false;
      if (outcome !== "declined") return;
    }
    if (kind === "step-in") return this.#stepIn(record);
    return this.#runner.takeTurn(free, () => this.#delegation?.offersAgain() === true);
  }

  async #read(): Promise<void> {
    // First, as `reread` may be called while the answer is on its way.
    this.#mustRead = false;
    await this.copy.read(this.#parts.unwanted).catch((error: unknown) => {
      this.#mustRead = true;
      throw error;
    });
  }

  async #plan(record: ScheduleRecord | undefined): Promise<void> {
    const { name, planner, unwanted } = this.#parts;
    const planned = planner.planned(record, this.#host.date());
    const next = record === undefined ? { ...planned, runner: this.#host.id } : planned;
    const wasRemoved = record === undefined && this.#hasHadRecord;
    if (!(await this.copy.swap({ record: next }, unwanted))) return;
    if (wasRemoved) this.#host.log.madeAgain(name);
    planner.stored(next);
    this.#host.log.checkSkipped(name, record?.skipped, next.skipped);
  }

  async #stepIn(record: ScheduleRecord): Promise<void> {
    const { name, unwanted } = this.#parts;
    // A read costs no log entry, and shows a runner that is on its way.
    const queue = await readQueue(this.#range, name, { end: "oldest", count: 1, keysOnly: true });
    if (this.copy.record !== record) return;
    if (queue.kvs.length > 0 && this.#standbys++ < STANDBYS_MAX) this.#hasStoodBy = false;
    else await this.copy.swap({ record: { ...record, runner: this.#host.id } }, unwanted);
  }

  async #checkHolder(run: Run): Promise<void> {
    const { name, unwanted } = this.#parts;
    const { token } = run;
    const key = holderKey(name, run);
    const { count, revision } = await this.#range({ key, countOnly: true });
    // The key also goes when the attempt has ended, which the copy may not show yet.
    if (count === 0) await this.copy.read(unwanted);
    const now = this.copy.record?.run;
    if (now?.token !== token || now.retryAt !== undefined) return;
    if (count > 0) void this.#watchHolder(run, key, revision);
    else this.#holder = { token };
  }

  async #watchHolder(run: Run, key: Uint8Array, seen: number): Promise<void> {
    const watch = new JoinedSignal(this.#parts.unwanted);
    const request = { key, startRevision: seen + 1, noPut: true };
    this.#holder = { token: run.token, watch };
    try {
      for await (const { events } of this.#host.platform.store.watch(request, watch)) {
        if (events.length > 0) break;
      }
    } catch (error) {
      if (!watch.aborted) this.#failed(error);
    }
    if (this.#holder?.watch === watch) this.#holder = undefined;
    watch.fire();
    this.wake();
  }

  readonly #range: Read = (request) => {
    const { clock, store } = this.#host.platform;
    return retry(clock, this.#parts.unwanted, (options) => store.range(request, options));
  };
}
