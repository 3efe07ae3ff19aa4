/** `cluster.schedules`: what programs and `holdfast jobs` do with the records of schedules. */

import type { KeyValue } from "@holdfast/kv";
import { keyAfter } from "@holdfast/kv";
import { checkCallOptions } from "../keyspace/call-options.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import { knownArguments } from "../known-options.ts";
import { checkName } from "../locks/lease-options.ts";
import type { Platform } from "../platform.ts";
import { readOpenFailures } from "../schedules/backlog.ts";
import type { CalendarDate } from "../schedules/dates.ts";
import { requestDismissal } from "../schedules/dismiss.ts";
import { type PastRun, readHistory, shownRuns } from "../schedules/history.ts";
import { countedOpen, holderKey, readRecord, type Stored, storedIn } from "../schedules/record.ts";
import { RECORD_KEYS, REMOVED_KEYS, scheduleName } from "../schedules/record-keys.ts";
import { dueAtOf, requestRetry } from "../schedules/retries.ts";
import {
  cancelRun,
  noSuchSchedule,
  removeRecord,
  repairRecord,
  requestRun,
  setPaused,
} from "../schedules/run-control.ts";
import type { Schedule } from "../schedules/schedule.ts";
import type { Scheduler } from "../schedules/scheduler.ts";
import { type ScheduleStatus, scheduleStatus } from "../schedules/status.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { settles } from "../waiting/signals.ts";
import type { KvCallOptions } from "./kv-types.ts";
import type { Publisher } from "./publisher.ts";

/** Options of `schedules.retry`. */
export interface RetryOptions extends KvCallOptions {
  /** A failed time from the history, as a date or in ms since 1970. Default: the last failure. */
  readonly dueAt?: number | CalendarDate | undefined;
}

/** Options of `schedules.dismiss`. */
export interface DismissOptions extends KvCallOptions {
  /** A failed time from the history, as a date or in ms since 1970. Default: all open failures. */
  readonly dueAt?: number | CalendarDate | undefined;
}

/** Records that are read, and perhaps written, at a time. Each page has the whole `timeoutMs`. */
const PAGE_KEYS = 250;

/** A call that goes through all records. Only a full page renews its deadline, `limits`. */
interface Scan {
  readonly options: CallOptions;
  limits: Deadline;
}

/**
 * The schedules of all processes, as the cluster has stored them. The calls reject with `NotDone`,
 * and those that write also with `Unknown`. It is safe to repeat `pause`, `resume`, `remove` and
 * `repair`, and `retry` with a `dueAt`.
 */
export interface Schedules {
  /**
   * All schedules, in the order of their names. Removed ones that are still running come last.
   *
   * @example
   * ```ts
   * for (const { name, state } of await cluster.schedules.list()) console.log(name, state);
   * ```
   */
  list(options?: KvCallOptions): Promise<ScheduleStatus[]>;
  /**
   * The runs that have ended and the times that were left out, newest first: up to 30 rows, and
   * older failures. Up to 200 open ones follow of which only the due time is left. Rejects with
   * `Refused` if there is no such schedule.
   *
   * @example
   * ```ts
   * for (const { dueAt, outcome, error } of await cluster.schedules.history("backup")) {
   *   console.log(new Date(dueAt), outcome, error);
   * }
   * ```
   */
  history(name: string, options?: KvCallOptions): Promise<PastRun[]>;
  /**
   * Runs the last failed time again, with its own `dueAt` and fresh attempts, after the run that is
   * in progress. Doesn't wait for it, and resolves with that time. Rejects with `Refused` if there
   * is no such schedule, or no failure to retry.
   *
   * @example
   * ```ts
   * await cluster.schedules.retry("backup").catch((error) => console.log(String(error)));
   * ```
   */
  retry(name: string, options?: RetryOptions): Promise<number>;
  /**
   * Closes the open failures of a schedule without a retry, and resolves with their due times.
   * Their rows get `dismissedAt`, and `retry` with such a `dueAt` still works. Rejects with
   * `Refused` if there is no such schedule, or no open failure.
   *
   * @example
   * ```ts
   * await cluster.schedules.dismiss("backup").catch((error) => console.log(String(error)));
   * ```
   */
  dismiss(name: string, options?: DismissOptions): Promise<number[]>;
  /**
   * Keeps due times and further attempts from beginning until `resume`, also after a restart. A
   * task that is working goes on, and `run` and `retry` still work. Resolves with false if it was
   * paused already. Rejects with `Refused` if there is no such schedule.
   *
   * @example
   * ```ts
   * await cluster.schedules.pause("backup");
   * ```
   */
  pause(name: string, options?: KvCallOptions): Promise<boolean>;
  /**
   * Ends a pause. The option `missed` decides which of its times still run. Resolves with false if
   * it wasn't paused. Rejects with `Refused` if there is no such schedule.
   *
   * @example
   * ```ts
   * await cluster.schedules.resume("backup");
   * ```
   */
  resume(name: string, options?: KvCallOptions): Promise<boolean>;
  /**
   * Asks for a run now, or after the one that is running, and doesn't wait for it. A run that waits
   * for its next attempt makes that now instead. Resolves with false if there is no such schedule.
   *
   * @example
   * ```ts
   * if (!(await cluster.schedules.run("backup"))) console.log("There is no such schedule");
   * ```
   */
  run(name: string, options?: KvCallOptions): Promise<boolean>;
  /**
   * Ends the current run as failed, without further attempts. Its task loses the name at once, and
   * its signal fires. Later times still run. Resolves with false if there is no such run.
   *
   * @example
   * ```ts
   * if (!(await cluster.schedules.cancel("backup"))) console.log("It wasn't running");
   * ```
   */
  cancel(name: string, options?: KvCallOptions): Promise<boolean>;
  /**
   * Deletes a schedule with its history. A process that still has it starts it as a new one at its
   * next due time, so first abort the `signal` in its options. A task that is running stays in
   * `list` until it ends or is canceled. Resolves with false if there is no such schedule. Rejects
   * with `Refused` if it is paused.
   *
   * @example
   * ```ts
   * await cluster.schedules.remove("old report");
   * ```
   */
  remove(name: string, options?: KvCallOptions): Promise<boolean>;
  /**
   * Moves all schedules that are stuck in the future back to the present, by the clock of this
   * process, and resolves with their names. Times that have run too early will run again.
   *
   * @example
   * ```ts
   * console.log(await cluster.schedules.repair());
   * ```
   */
  repair(options?: KvCallOptions): Promise<string[]>;
}

/** Checks the arguments of these calls, and reads or changes the records of the schedules. */
export class SchedulesHandle implements Schedules {
  readonly #platform: Platform;
  readonly #scheduler: Scheduler;
  readonly #publisher: Publisher;

  constructor(platform: Platform, scheduler: Scheduler, publisher: Publisher) {
    this.#platform = platform;
    this.#scheduler = scheduler;
    this.#publisher = publisher;
  }

  list(...args: [options?: KvCallOptions]): Promise<ScheduleStatus[]> {
    return this.#publisher.call("schedules.list", "", async () => {
      const [options = {}] = knownArguments("schedules.list", args, 1);
      const found = new Map<string, ScheduleStatus>();
      const scan = await this.#beginScan(options);
      for (const one of await this.#mapAll(scan, this.#status.bind(this))) found.set(one.name, one);
      for (const one of await this.#mapAll(scan, this.#ifRunning.bind(this), REMOVED_KEYS)) {
        // A process that still has the schedule has made a new record, which waits for this run.
        const { name, state, run } = one;
        found.set(name, { ...(found.get(name) ?? one), state, run });
      }
      return [...found.values()];
    });
  }

  history(...args: [name: string, options?: KvCallOptions]): Promise<PastRun[]> {
    return this.#callOn("schedules.history", args, async (name, limits) => {
      const history = await readHistory(this.#platform.store, name, limits);
      if (history.record === undefined) throw noSuchSchedule(name);
      return shownRuns(history);
    });
  }

  retry(...args: [name: string, options?: RetryOptions]): Promise<number> {
    const retry = (name: string, limits: Deadline): Promise<number> =>
      requestRetry(this.#platform, name, dueAtOf(args[1]?.dueAt), limits);
    return this.#callOn("schedules.retry", args, retry, "dueAt");
  }

  dismiss(...args: [name: string, options?: DismissOptions]): Promise<number[]> {
    const dismiss = (name: string, limits: Deadline): Promise<number[]> =>
      requestDismissal(this.#platform, name, dueAtOf(args[1]?.dueAt), limits);
    return this.#callOn("schedules.dismiss", args, dismiss, "dueAt");
  }

  pause(...args: [name: string, options?: KvCallOptions]): Promise<boolean> {
    return this.#callOn("schedules.pause", args, (name, limits) =>
      setPaused(this.#platform, name, true, limits),
    );
  }

  resume(...args: [name: string, options?: KvCallOptions]): Promise<boolean> {
    return this.#callOn("schedules.resume", args, (name, limits) =>
      setPaused(this.#platform, name, false, limits),
    );
  }

  run(...args: [name: string, options?: KvCallOptions]): Promise<boolean> {
    return this.#callOn("schedules.run", args, (name, limits) =>
      requestRun(this.#platform, name, limits),
    );
  }

  cancel(...args: [name: string, options?: KvCallOptions]): Promise<boolean> {
    return this.#publisher.call("schedules.cancel", args[0], async () => {
      const [name, options = {}] = knownArguments("schedules.cancel", args, 2);
      checkName(name);
      return cancelRun(this.#platform, name, await this.#begin(options, []));
    });
  }

  remove(...args: [name: string, options?: KvCallOptions]): Promise<boolean> {
    return this.#callOn("schedules.remove", args, async (name, limits) => {
      const isRemoved = await removeRecord(this.#platform.store, name, limits);
      if (this.#scheduler.named(name).length > 0) this.#scheduler.log.removedButKept(name);
      return isRemoved;
    });
  }

  repair(...args: [options?: KvCallOptions]): Promise<string[]> {
    return this.#publisher.call("schedules.repair", "", async () => {
      const [options = {}] = knownArguments("schedules.repair", args, 1);
      return this.#mapAll(await this.#beginScan(options), async (name, stored, limits) =>
        (await repairRecord(this.#platform, name, stored, limits)) ? name : undefined,
      );
    });
  }

  /** A call about one schedule. `others` are its options besides `timeoutMs` and `signal`. */
  #callOn<T>(
    operation: string,
    args: [name: string, options?: KvCallOptions],
    call: (name: string, limits: Deadline) => Promise<T>,
    ...others: string[]
  ): Promise<T> {
    return this.#publisher.call(operation, args[0], async () => {
      const [name, options = {}] = knownArguments(operation, args, 2);
      checkName(name);
      return call(name, await this.#begin(options, this.#scheduler.named(name), ...others));
    });
  }

  /** `schedule` returns before its record is stored, and a call that follows should find it. */
  async #begin(
    options: CallOptions,
    own: readonly Schedule[],
    ...others: string[]
  ): Promise<Deadline> {
    checkCallOptions(options, ...others);
    const limits = this.#limits(options);
    const stored = Promise.all(own.map((one) => one.stored.opened));
    const half = { signal: options.signal, timeoutMs: limits.timeoutMs / 2 };
    await settles(this.#platform.clock, stored, half);
    return limits;
  }

  #limits(options: CallOptions): Deadline {
    return new Deadline(this.#platform.clock, options, this.#platform.store.timeoutMs);
  }

  async #beginScan(options: CallOptions): Promise<Scan> {
    return { options, limits: await this.#begin(options, this.#scheduler.all()) };
  }

  /** The results for all records, except those that are undefined. */
  async #mapAll<T>(
    scan: Scan,
    visit: (name: string, stored: Stored, limits: CallOptions) => Promise<T | undefined>,
    range = RECORD_KEYS,
  ): Promise<T[]> {
    const results: T[] = [];
    for (let keys = range; ; scan.limits = this.#limits(scan.options)) {
      const { limits } = scan;
      const page = await readKeys(this.#platform.store, keys, limits, { limit: PAGE_KEYS });
      const visitKey = (kv: KeyValue): Promise<T | undefined> =>
        visit(scheduleName(kv.key), storedIn(kv, page.revision), limits);
      const found = await this.#scheduler.turns.run(() => Promise.all(page.kvs.map(visitKey)));
      for (const result of found) if (result !== undefined) results.push(result);
      const last = page.kvs[PAGE_KEYS - 1];
      if (last === undefined) return results;
      keys = { ...keys, key: keyAfter(last.key) };
    }
  }

  async #status(
    name: string,
    stored: Stored,
    limits: CallOptions,
  ): Promise<ScheduleStatus | undefined> {
    const { record, version } = stored;
    if (record === undefined) return undefined;
    const { store, date } = this.#platform;
    const openFailures =
      countedOpen(record) ?? (await readOpenFailures(store, stored, limits)).length;
    const { run } = record;
    if (run === undefined || run.retryAt !== undefined) {
      return scheduleStatus({ name, record, isRunning: false, openFailures }, date());
    }
    const { count } = await store.range({ key: holderKey(name, run), countOnly: true }, limits);
    // Without its key the run was interrupted, unless it has ended since the record was read.
    const isRunning = count > 0 || (await readRecord(store, name, limits)).version !== version;
    return scheduleStatus({ name, record, isRunning, openFailures }, date());
  }

  /** The copy of a removed record can outlast its run, if an operator has taken the name away. */
  async #ifRunning(
    name: string,
    { record }: Stored,
    limits: CallOptions,
  ): Promise<ScheduleStatus | undefined> {
    if (record?.run === undefined) return undefined;
    const { store, date } = this.#platform;
    const { count } = await store.range({ key: holderKey(name, record.run) }, limits);
    return count > 0 ? scheduleStatus({ name, record, isRunning: true }, date()) : undefined;
  }
}
