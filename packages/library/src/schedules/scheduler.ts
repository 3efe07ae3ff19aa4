/**
 * The schedules of one process. They share one watch of all records and one look at the wall clock,
 * so an idle schedule costs only its memory and a timer for its next due time.
 */

import { compareBytes } from "@holdfast/kv";
import { ConfigError, seedWord } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import type { RunOffer } from "../coworkers/run-offers.ts";
import { bytesOf } from "../keyspace/keys.ts";
import { checkName, checkTask } from "../locks/lease-options.ts";
import type { OwnedLeases } from "../locks/owned-leases.ts";
import type { Platform } from "../platform.ts";
import type { StoreEvents } from "../store-port.ts";
import { retry } from "../waiting/retry.ts";
import { JoinedSignal, pause } from "../waiting/signals.ts";
import { Turns } from "../waiting/turns.ts";
import { HistoryBudget } from "./history-budget.ts";
import { Planner } from "./planner.ts";
import { storedIn } from "./record.ts";
import { RECORD_KEYS, recordKey, scheduleName } from "./record-keys.ts";
import { RunnerProgress } from "./runner-progress.ts";
import { Schedule, type ScheduleHost } from "./schedule.ts";
import { ScheduleLog } from "./schedule-log.ts";
import { policyOf, type ScheduledRun, type ScheduleOptions } from "./schedule-options.ts";
import { StartQueue } from "./start-queue.ts";
import { type ScheduleTimes, Timetable } from "./timetable.ts";

/** Timers don't follow the wall clock when it is set or the machine sleeps, so it is polled. */
const POLL_MS = 10_000;
/** If the two clocks have moved apart by more, all timers are set again. */
const DRIFT_MS_MAX = 250;
/** The transaction that begins a run has the name five times, and may have 8 MiB by default. */
const NAME_BYTES_MAX = 1_500_000;

export class Scheduler implements ScheduleHost {
  readonly platform: Platform;
  readonly leases: OwnedLeases;
  readonly log: ScheduleLog;
  readonly budget: HistoryBudget;
  readonly turns: Turns;
  readonly starts: StartQueue;
  readonly progress: RunnerProgress;
  /** Empty until there is a schedule. */
  id = "";
  /** A name has more than one only by mistake. */
  readonly #byName = new Map<string, readonly Schedule[]>();
  /** One listener for each signal of the user, as adding thousands to one takes quadratic time. */
  readonly #signals = new WeakMap<Signal, JoinedSignal>();
  /** Fires when no schedule is left. */
  #idle = new JoinedSignal();
  /** The date minus the steady time, when all timers were last set. */
  #offsetMs = 0;
  #word = 0;
  #differsElsewhere: ((name: string, code: object) => boolean) | undefined;

  constructor(platform: Platform, leases: OwnedLeases) {
    this.platform = platform;
    this.leases = leases;
    this.log = new ScheduleLog(platform, leases.log);
    this.progress = new RunnerProgress(platform.clock);
    this.turns = new Turns(platform.clock);
    const count = (): number => this.#byName.size;
    this.budget = new HistoryBudget(platform.store, this.turns, leases.closing, count);
    this.starts = new StartQueue(platform.clock, this.draw);
  }

  /**
   * See `Cluster.schedule`. `code` is the user's function, which `task` wraps. Throws
   * `ConfigError`, or `NotDone` after `close` and if the process has no memory for it.
   */
  add(
    name: string,
    times: ScheduleTimes,
    task: (run: ScheduledRun) => unknown,
    options: ScheduleOptions = {},
    code: object = task,
  ): void {
    checkName(name);
    checkNameSize(name);
    const timetable = new Timetable(name, times);
    checkTask(task);
    const policy = policyOf(options);
    const now = this.date();
    this.leases.checkOpen();
    if (timetable.next(now) === null) this.log.neverDue(name);
    if (options.signal?.aborted === true) return;
    const release = this.platform.workMemory?.take("schedule", name);
    if (this.#byName.has(name)) this.log.duplicate(name);
    if (this.#byName.size === 0) this.#start();
    const signal = options.signal && this.#sharedSignal(options.signal);
    const unwanted = new JoinedSignal(signal, this.leases.closing);
    const planner = new Planner(timetable, policy, now);
    const schedule = new Schedule(this, { name, task, code, policy, planner, signal, unwanted });
    this.#byName.set(name, [...this.named(name), schedule]);
    unwanted.addEventListener("abort", () => {
      release?.();
      this.#delete(name, schedule);
    });
    if (this.#differsElsewhere?.(name, code) === true) this.log.inTwoHandles(name);
    this.platform.coworker?.declare(name, this);
    schedule.wake();
  }

  /** Whether this worker would begin the run that the host offers. */
  accepts(offer: RunOffer): boolean {
    return this.named(offer.name).some((schedule) => schedule.accepts(offer));
  }

  /** The schedules of this process that have the name. */
  named(name: string): readonly Schedule[] {
    return this.#byName.get(name) ?? [];
  }

  all(): readonly Schedule[] {
    return [...this.#byName.values()].flat();
  }

  date(): number {
    const date = this.platform.date();
    const offsetMs = date - this.platform.clock.now();
    if (Math.abs(offsetMs - this.#offsetMs) > DRIFT_MS_MAX) {
      this.#offsetMs = offsetMs;
      for (const schedule of this.all()) schedule.wake();
    }
    return date;
  }

  readonly draw = (): number => {
    this.#word = seedWord(this.#word, 1);
    return this.#word / 2 ** 32;
  };

  #start(): void {
    if (this.id === "") {
      const drawn = BigInt.asUintN(48, this.platform.drawLeaseId());
      this.id = drawn.toString(36);
      this.#word = Number(BigInt.asUintN(32, drawn));
    }
    this.#idle = new JoinedSignal();
    this.#differsElsewhere = this.platform.shareTasks?.(this.#byName, this.#idle);
    void this.#follow(this.#idle);
    void this.#pollClock(this.#idle);
  }

  #delete(name: string, schedule: Schedule): void {
    const rest = this.named(name).filter((one) => one !== schedule);
    if (rest.length > 0) this.#byName.set(name, rest);
    else this.#byName.delete(name);
    schedule.stop();
    if (this.#byName.size === 0) this.#idle.fire();
  }

  #sharedSignal(given: Signal): Signal {
    const shared = this.#signals.get(given) ?? new JoinedSignal(given, this.leases.stopped);
    this.#signals.set(given, shared);
    return shared;
  }

  async #pollClock(idle: Signal): Promise<void> {
    while (!idle.aborted) {
      this.date();
      await pause(this.platform.clock, POLL_MS, idle);
    }
  }

  /** A watch ends if the history that it needs was compacted. */
  async #follow(idle: Signal): Promise<void> {
    const { clock, store } = this.platform;
    const backoff = new Backoff(clock, 100, 2000);
    const anyKey = { key: RECORD_KEYS.key, countOnly: true };
    while (!idle.aborted) {
      try {
        const { revision } = await retry(clock, idle, (options) => store.range(anyKey, options));
        this.#rereadAll();
        const request = { ...RECORD_KEYS, startRevision: revision + 1 };
        for await (const { events } of store.watch(request, idle)) {
          if (events.length > 0) backoff.reset();
          await this.#deliver(events);
        }
      } catch {
        // If the cause lasts, the reads of the schedules report it.
      }
      await pause(clock, backoff.next(), idle);
    }
  }

  /** Inside `#follow`, this loop would keep ended schedules in memory for as long as the watch. */
  #rereadAll(): void {
    for (const schedule of this.all()) schedule.reread();
  }

  #deliver(events: StoreEvents["events"]): Promise<void> {
    for (const { type, kv } of events) {
      this.turns.schedule(() => {
        const name = scheduleName(kv.key);
        // A client of etcd may have written a key that isn't UTF-8, and only reads like this name.
        if (compareBytes(kv.key, recordKey(name)) !== 0) return;
        for (const { copy } of this.named(name)) {
          // The process that has written a record has it already, and decoding it takes time.
          if (kv.modRevision <= copy.revision) continue;
          copy.take(storedIn(type === "delete" ? undefined : kv, kv.modRevision));
        }
      });
    }
    return this.turns.run(() => {});
  }
}

/** Throws `ConfigError`. */
function checkNameSize(name: string): void {
  const bytes = bytesOf(name).length;
  if (bytes <= NAME_BYTES_MAX) return;
  throw new ConfigError("name", `must have at most ${NAME_BYTES_MAX} bytes, got ${bytes}`);
}
