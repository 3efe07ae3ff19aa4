/**
 * Makes an attempt of a schedule: takes its name, looks whether there is still something to do, and
 * calls the task. An attempt begins and ends with a conditional write of the record, so clocks only
 * decide when a process asks, never whether a time has run (schedules-1).
 */

import type { Signal } from "@holdfast/replica";
import type { HeldLease } from "../locks/lease.ts";
import type { OwnedLeases } from "../locks/owned-leases.ts";
import { QueueDeadline } from "../locks/queue-deadline.ts";
import { errorText, isAbort } from "../locks/task-errors.ts";
import type { Platform } from "../platform.ts";
import { JoinedSignal, pause } from "../waiting/signals.ts";
import {
  begun,
  begunOnTime,
  closed,
  ended,
  type Holder,
  INTERRUPTIONS_MAX,
  interruptionsOf,
  isLastAttempt,
  MESSAGE_LIMIT,
  pauseAfter,
  resumed,
  retryBegun,
  threw,
} from "./attempts.ts";
import { dateOf } from "./dates.ts";
import type { Change, FollowedRecord } from "./followed-record.ts";
import type { HistoryBudget } from "./history-budget.ts";
import { Overrun } from "./overrun.ts";
import type { Planner } from "./planner.ts";
import {
  nextAttemptAt,
  type Run,
  type RunStop,
  type ScheduleRecord,
  type Stretch,
} from "./record.ts";
import type { Update } from "./record-swap.ts";
import { Rotation } from "./rotation.ts";
import type { ScheduleLog } from "./schedule-log.ts";
import type { Policy, ScheduledRun } from "./schedule-options.ts";
import { GRACE_MS, supervise } from "./supervise.ts";

/** What the schedules of a process share. */
export interface RunnerHost {
  readonly platform: Platform;
  readonly leases: OwnedLeases;
  readonly log: ScheduleLog;
  readonly budget: HistoryBudget;
  /** Names this process in `ScheduleRecord.runner`. */
  readonly id: string;
  /** A random number from 0 to 1. */
  readonly draw: () => number;
}

/** One call of `schedule`. */
export interface ScheduleParts {
  readonly name: string;
  readonly task: (run: ScheduledRun) => unknown;
  /** The user's function, which `task` wraps. */
  readonly code: object;
  readonly policy: Policy;
  readonly planner: Planner;
  /** Fires with the signal in the options. */
  readonly signal: Signal | undefined;
  /** Fires when the schedule ends in this process, by that signal or by `close`. */
  readonly unwanted: Signal;
}

/** The first write of a turn. */
interface Beginning extends Update {
  /** The times that it leaves out. */
  readonly skipped?: Stretch | undefined;
}

/** A task or a wait for the name that lasts longer lets the next schedule start. */
const START_MS = 1000;
/** A wait for the name is worth a warning if no run begins or ends in this time. */
const TAKEN_MS = 30_000;
/** A task has this long to end before `close` notes its interruption. pm2 kills after 1.6 s. */
const CLOSE_NOTE_MS = 500;
const NEVER = Number.POSITIVE_INFINITY;
const HOPELESS = `The run was interrupted ${INTERRUPTIONS_MAX} times, by the end of its process or lease`;

export class Runner {
  readonly rotation: Rotation = new Rotation();
  readonly #overrun = new Overrun();
  readonly #host: RunnerHost;
  readonly #parts: ScheduleParts;
  readonly #copy: FollowedRecord;
  /** The id of the last run whose task has returned here. */
  #returned: number | undefined;
  #isInTask = false;
  /** Set while this process waits for the name. Firing it ends the wait. */
  #wait: JoinedSignal | undefined;

  constructor(host: RunnerHost, parts: ScheduleParts, copy: FollowedRecord) {
    this.#host = host;
    this.#parts = parts;
    this.#copy = copy;
  }

  get isInTask(): boolean {
    return this.#isInTask;
  }

  /** Whether the task has returned here after another process had taken the run over. */
  hasReturned({ run }: ScheduleRecord): boolean {
    return run !== undefined && run.id === this.#returned;
  }

  /** Call it when the record is removed. Otherwise each new record would add a waiter. */
  leaveQueue(): void {
    this.#wait?.fire();
  }

  /**
   * Calls `free` at the end, or earlier if its task or another holder keeps it waiting. If it had
   * to wait for the name, it asks `passes` whether to give the name back unused.
   */
  async takeTurn(free: () => void, passes: () => boolean): Promise<void> {
    const { clock } = this.#host.platform;
    // A time limit would only make a slow cluster grant one lease after the other.
    const deadline = new QueueDeadline(clock, () => NEVER);
    const over = new JoinedSignal(this.#parts.unwanted);
    const wanted = new JoinedSignal(this.#parts.signal);
    let lease: HeldLease | undefined;
    const watchTime = async (): Promise<void> => {
      do await pause(clock, START_MS, over);
      while (!over.aborted && !this.#isInTask && !(lease === undefined && deadline.hasWaited));
      free();
    };
    void watchTime();
    try {
      lease = await this.#acquire(deadline, wanted);
      if (lease !== undefined && !(deadline.hasWaited && passes())) await this.#useTurn(lease);
    } finally {
      await lease?.release();
      wanted.fire();
      over.fire();
    }
  }

  /** Resolves with undefined if `signal` fires first. */
  async #acquire(deadline: QueueDeadline, signal: JoinedSignal): Promise<HeldLease | undefined> {
    const { platform, leases, log } = this.#host;
    const { name, policy } = this.#parts;
    const { record } = this.#copy;
    const timer = platform.clock.setTimer(policy.ttlMs + TAKEN_MS, () => {
      const now = this.#copy.record;
      const hasMoved = now?.run !== undefined || now?.runs !== record?.runs;
      if (deadline.hasWaited && !hasMoved) log.nameTaken(name);
    });
    const options = { ttlMs: policy.ttlMs, signal };
    this.#wait = signal;
    try {
      return await leases.acquire({ name, options, deadline, keepMs: NEVER, isStandby: true });
    } catch (error) {
      if (!signal.aborted) throw error;
      return undefined;
    } finally {
      this.#wait = undefined;
      timer.cancel();
    }
  }

  async #useTurn(lease: HeldLease): Promise<void> {
    const { token, id, guard, fired: signal } = lease;
    const { platform, id: runner } = this.#host;
    const beganAt = platform.date();
    const limitMs = this.#parts.policy.timeoutMs;
    const timeoutMs = limitMs < NEVER ? Math.ceil(limitMs) : undefined;
    const holder = { holder: platform.holder, token, lease: id.toString(16), beganAt, timeoutMs };
    const renewsItself = lease.isProtected && platform.coworker !== undefined;
    let report = (): void => {};
    const begin: Change = (record) => {
      const next = this.#begin(record, holder);
      if (next === undefined) return undefined;
      report = () => this.#reportStart(record, next);
      const own = next.record.run;
      const run = own && renewsItself ? { ...own, selfRenewed: own.attempts } : own;
      return { record: { ...next.record, run, runner }, rows: next.rows };
    };
    await this.#copy.update(begin, signal, guard);
    const run = this.#copy.record?.run;
    if (run?.token === token) report();
    // Reads the signal again, because that looks at the clocks.
    if (run?.token === token && !lease.fired.aborted) await this.#attempt(lease, run);
  }

  /** What the holder of the name writes first. No other process can be running the task. */
  #begin(record: ScheduleRecord, holder: Holder): Beginning | undefined {
    const { name, planner } = this.#parts;
    const { run } = record;
    const now = this.#host.platform.date();
    planner.see(record, now);
    if (run === undefined) return this.#beginRun(record, holder, now);
    if (run.token === holder.token) return undefined;
    if (this.hasReturned(record)) return ended(record, { ...run, holder: holder.holder }, { now });
    if (nextAttemptAt(record, run, now) > now) return undefined;
    if (interruptionsOf(run) < INTERRUPTIONS_MAX) return { record: resumed(record, run, holder) };
    this.#host.log.failed(name, run, undefined, HOPELESS);
    return ended(record, run, { now, message: HOPELESS });
  }

  /** Retries come first, as a schedule that is always late would never get to them. */
  #beginRun(record: ScheduleRecord, holder: Holder, now: number): Beginning | undefined {
    const { planner } = this.#parts;
    const retry = retryBegun(record, holder);
    if (retry !== undefined) return { record: retry };
    const dueAt = planner.due(record, now);
    if (dueAt === undefined)
      return record.isRequested === true ? { record: begun(record, now, holder) } : undefined;
    const past = planner.past(record, dueAt, now);
    return { ...begunOnTime(past, dueAt, holder), skipped: past.skipped };
  }

  #reportStart({ run, skipped }: ScheduleRecord, next: Beginning): void {
    const { log, budget } = this.#host;
    const { name } = this.#parts;
    budget.noteRun();
    log.checkSkipped(name, skipped, next.skipped);
    if (run !== undefined && run.retryAt === undefined) log.checkInterruptions(name, run);
  }

  async #attempt(lease: HeldLease, run: Run): Promise<void> {
    const { platform, leases, log } = this.#host;
    const { name, task, policy } = this.#parts;
    const { timeoutMs } = policy;
    const given = Object.assign(lease, {
      dueAt: dateOf(run.dueAt),
      attempt: run.attempts,
      isLastAttempt: isLastAttempt(run, policy),
    });
    let timeout: Error | undefined;
    const noteClose = (): void => void this.#noteClose(lease, run);
    this.#parts.unwanted.addEventListener("abort", noteClose);
    this.#isInTask = true;
    lease.limitProtection(platform.clock.now() + timeoutMs + GRACE_MS);
    const ending = await supervise(() => leases.start(task, given), {
      clock: platform.clock,
      stopped: leases.stopped,
      timeoutMs,
      onTimeout() {
        timeout = new Error(`The attempt has reached its time limit of ${timeoutMs} ms`);
        lease.fire(`has reached its time limit of ${timeoutMs} ms`);
      },
      onPoll: () => {
        if (this.#overrun.isNew(this.#copy.record, run, platform.date())) log.overruns(name, run);
      },
      // A task that has only lost its lease may still finish its run (schedules-2).
      isCanceled: () => lease.over.aborted && this.#copy.record?.run?.id !== run.id,
    }).catch((error: unknown) => ({ error }));
    this.#isInTask = false;
    this.#parts.unwanted.removeEventListener("abort", noteClose);
    if (ending === "returned") this.#overrun.returned(run);
    if (ending === "abandoned") log.abandoned(name, run);
    if (lease.over.aborted && (await this.#wasCanceled(lease, run))) return log.canceled(name, run);
    if (ending === "returned") {
      if (timeout !== undefined || !lease.interruptsTask) return this.#succeed(lease, run, timeout);
      return this.#fail(lease, run, lease.signal.reason);
    }
    if (ending === "abandoned") return timeout && this.#fail(lease, run, timeout, "time-limit");
    const { error } = ending;
    const cause = isAbort(error, lease.signal) ? (timeout ?? error) : error;
    return this.#fail(lease, run, cause, timeout && "time-limit");
  }

  /**
   * Stores that this process interrupts the attempt on purpose, unless the task returns at once.
   * The note only spares the next runner a warning, so nothing waits for it. Never rejects.
   */
  async #noteClose(lease: HeldLease, run: Run): Promise<void> {
    const { platform, leases } = this.#host;
    if (lease.over.aborted) return;
    await pause(platform.clock, CLOSE_NOTE_MS, lease.over);
    if (lease.lastWrite !== undefined) return;
    await this.#copy.update((record) => closed(record, run), leases.stopped).catch(() => {});
  }

  /** The lease may learn of a cancellation before the copy of the record does. */
  async #wasCanceled({ hasLapsed }: HeldLease, { id, dueAt }: Run): Promise<boolean> {
    if (!hasLapsed) await this.#copy.read(this.#parts.unwanted).catch(() => {});
    const { run, last } = this.#copy.record ?? {};
    if (run?.id === id) return false;
    // If the record has moved on, only an operator can have ended a lease that was still valid.
    const isRevoked = !hasLapsed && !this.#parts.unwanted.aborted;
    return last?.dueAt === dueAt ? last.stoppedBy === "cancel" : isRevoked;
  }

  async #succeed(lease: HeldLease, run: Run, timeout: Error | undefined): Promise<void> {
    const { platform, log } = this.#host;
    const { name } = this.#parts;
    const now = platform.date();
    const reason = timeout ?? (lease.isSignaled ? lease.signal.reason : undefined);
    const stop = timeout === undefined ? "signal" : "time-limit";
    const stoppedBy = reason === undefined ? undefined : stop;
    this.#returned = run.id;
    this.rotation.attempted(run, false);
    await this.#end(lease, (record) => ended(record, run, { now, stoppedBy }));
    const record = this.#copy.record;
    const last = run.isRetry && record?.last?.dueAt !== run.dueAt ? undefined : record?.last;
    const isTakenOver = record?.run?.id === run.id || (last?.attempts ?? 0) > run.attempts;
    if (isTakenOver && lease.signal.aborted) log.ranElsewhere(name, run);
    else log.returned(name, run, reason);
  }

  async #fail(lease: HeldLease, run: Run, error: unknown, stop?: RunStop): Promise<void> {
    const { platform, log } = this.#host;
    const { name, policy, unwanted } = this.#parts;
    const isObeying = isAbort(error, lease.signal);
    // Neither is a failure of the run: the next holder takes over.
    if (isObeying || unwanted.aborted) {
      const isExplained = unwanted.aborted || (lease.isLost && lease.hasLapsed);
      if (!(isObeying && isExplained)) log.interrupted(name, run, error);
      return;
    }
    // In a test cluster, attempts are exactly on time.
    const jitter = platform.whenSettled === undefined ? this.#host.draw() : 0;
    const pauseMs = pauseAfter(run, policy, jitter);
    log.failed(name, run, pauseMs, error);
    this.rotation.attempted(run, true);
    const message = errorText(error, MESSAGE_LIMIT);
    const failure = { now: platform.date(), message, stoppedBy: stop };
    const lost = this.#copy.record?.open?.lost ?? 0;
    await this.#end(lease, (before) => {
      const { record, rows } = threw(before, run, failure, pauseMs);
      return { record: this.rotation.failed(record, failure.now), rows };
    });
    if ((this.#copy.record?.open?.lost ?? 0) > lost) log.notListed(name, run);
  }

  /**
   * Needs no lease, as long as no other attempt has begun. If one has, it may be about to call its
   * task, so a success is stored only in this process's next turn (schedules-2).
   */
  async #end(lease: HeldLease, change: (record: ScheduleRecord) => Update): Promise<void> {
    const isOwn = ({ run }: ScheduleRecord): boolean =>
      run?.token === lease.token && run.retryAt === undefined;
    const write = this.#copy.update(
      (record) => (isOwn(record) ? this.#host.budget.fitted(change(record)) : undefined),
      this.#host.leases.stopped,
    );
    lease.writesLast(write);
    await write;
  }
}
