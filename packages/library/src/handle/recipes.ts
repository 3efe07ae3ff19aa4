/** Coordination between processes: locks, leaders, jobs, schedules and shared maps. */

import { TIMEOUT_MS } from "@holdfast/replica";
import { NotDone, stoppedBy } from "../errors.ts";
import { keySpaceOf } from "../keyspace/key-space.ts";
import { readHolder } from "../keyspace/queue.ts";
import type { Read } from "../keyspace/read-keys.ts";
import { shown } from "../known-options.ts";
import { Jobs } from "../locks/jobs.ts";
import { runTerms } from "../locks/lead-task.ts";
import type { HeldLease, Lease, LeaseOptions } from "../locks/lease.ts";
import {
  checkName,
  checkOptions,
  checkPermits,
  checkTask,
  type LeadOptions,
  type LockOptions,
  type OnceOptions,
  REMEMBER_MS,
} from "../locks/lease-options.ts";
import { type Claim, OwnedLeases } from "../locks/owned-leases.ts";
import { QueueDeadline } from "../locks/queue-deadline.ts";
import { StandInSwitch } from "../locks/stand-in.ts";
import { WorkLog } from "../locks/work-log.ts";
import { LiveMap, type SharedMap } from "../maps/shared-map.ts";
import type { Platform } from "../platform.ts";
import { Scheduler } from "../schedules/scheduler.ts";
import { retryMs } from "../waiting/retry.ts";
import { JoinedSignal, pause } from "../waiting/signals.ts";

/** Who holds a name. */
export interface NameHolder {
  /** The host and the process id of the holder. */
  readonly holder: string;
  /** That of its lease. */
  readonly token: number;
}

/** Half of the time that Docker gives a process to stop. */
export const GRACE_MS = 5000;
/** For writes that wait for an earlier call, which the port doesn't know of. */
const WRITES_MS = 2000;
/** The body of a loop may never end, and must not keep the cluster without a leader then. */
const TERM_KEEP_MS = 30_000;
const TASK_KEEP_MS = Number.POSITIVE_INFINITY;

/**
 * The calls of `Cluster` on the store. Locks, semaphores, leaders and jobs of the same name share
 * one queue, also with etcd's clients.
 */
export class Recipes {
  readonly scheduler: Scheduler;
  readonly log: WorkLog;
  readonly #platform: Platform;
  readonly #switch: StandInSwitch;
  readonly #leases: OwnedLeases;
  readonly #jobs: Jobs;
  readonly #maps = new Map<string, Promise<LiveMap<unknown>>>();

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#switch = new StandInSwitch(platform);
    this.log = new WorkLog(platform);
    this.#leases = new OwnedLeases(this.#switch.platform, this.log);
    this.#jobs = new Jobs(this.#switch.platform, this.#leases);
    this.scheduler = new Scheduler(this.#switch.platform, this.#leases);
  }

  async lock(name: string, options: LockOptions = {}): Promise<Lease> {
    return this.semaphore(name, 1, options);
  }

  /** Runs `task` under the lock. */
  async locked<T>(name: string, task: (lease: Lease) => T, options: LockOptions = {}): Promise<T> {
    checkTask(task);
    checkOptions(options, "waitMs");
    const lease = await this.#leases.acquire(this.#claim(name, options, TASK_KEEP_MS));
    const result = await this.#leases.run(task, lease);
    await lease.release();
    return result;
  }

  async tryLock(name: string, options: LeaseOptions = {}): Promise<Lease | undefined> {
    checkOptions(options);
    try {
      return await this.lock(name, { ...options, waitMs: 0 });
    } catch (error) {
      if (error instanceof NotDone && error.reason === "busy") return undefined;
      throw error;
    }
  }

  async semaphore(name: string, permits: number, options: LockOptions = {}): Promise<Lease> {
    checkPermits(permits);
    checkOptions(options, "waitMs");
    return this.#leases.acquire({ ...this.#claim(name, options), permits });
  }

  /**
   * Grants a lease that no other process waits for: a lock on a name that is used once. So it has a
   * key in the store, and a token like all others.
   */
  async lease(options: LeaseOptions = {}): Promise<Lease> {
    checkOptions(options);
    return this.lock(`lease/${this.#platform.drawLeaseId().toString(16)}`, options);
  }

  async holder(name: string): Promise<NameHolder | undefined> {
    const { deadline } = this.#claim(name, {});
    const { store } = this.#platform;
    const read: Read = (request) => store.range(request, { timeoutMs: deadline.timeoutMs });
    return await readHolder(read, name);
  }

  lead(name: string, options: LeaseOptions = {}): AsyncGenerator<HeldLease> {
    checkName(name);
    checkOptions(options);
    return this.#terms(name, options);
  }

  /** Runs `task` in each term. */
  async leading(
    name: string,
    task: (term: Lease) => unknown,
    options: LeadOptions = {},
  ): Promise<void> {
    checkOptions(options, "retryMs");
    const { retryMs, ...ofLease } = options;
    const terms = this.lead(name, ofLease);
    const unwanted = new JoinedSignal(options.signal, this.#leases.closing);
    await runTerms(this.#platform, this.log, terms, task, unwanted, retryMs).finally(unwanted.fire);
  }

  async once(
    name: string,
    task: (lease: Lease) => unknown,
    options: OnceOptions = {},
  ): Promise<boolean> {
    checkTask(task);
    checkOptions(options, "waitMs", "rememberMs");
    const { rememberMs = REMEMBER_MS } = options;
    return this.#jobs.once(this.#claim(name, options, TASK_KEEP_MS), task, rememberMs);
  }

  /** All callers in this process get the same map. */
  async map<V>(name: string): Promise<SharedMap<V>> {
    checkName(name);
    let map = this.#maps.get(name);
    if (map === undefined) {
      if (this.#leases.stopped.aborted) this.#leases.checkOpen();
      map = LiveMap.open(this.#platform, this.log, name, () => this.#maps.delete(name));
      this.#maps.set(name, map);
      map.catch(() => this.#maps.delete(name));
    }
    return (await map) as LiveMap<V>;
  }

  /** The store has stopped permanently. Loops over changes of maps reject, with this cause. */
  fail(cause: Error, isReplaced = false): void {
    this.#leases.fail(cause);
    this.#closeMaps(stoppedBy(cause), isReplaced);
  }

  /**
   * Releases all names and ends all loops. Call it before the store is closed. Resolves with the
   * time for which the port may still wait for the cluster, in ms.
   */
  async close(graceMs?: number): Promise<number> {
    // A program that sets a limit relies on the names being free after it.
    const openStandIn = graceMs === undefined ? () => this.#switch.open() : undefined;
    const deadline = await this.#leases.close(graceMs ?? GRACE_MS, openStandIn);
    const written = keySpaceOf(this.#platform).drained(deadline.restart);
    if (written !== undefined) await deadline.wait(written, { timeoutMs: WRITES_MS });
    // Last, as work that winds down may use them.
    this.#closeMaps();
    this.log.close();
    return deadline.timeoutMs;
  }

  #closeMaps(error?: Error, isReplaced = false): void {
    for (const map of this.#maps.values()) {
      map.then((one) => one.close(error, isReplaced)).catch(() => {});
    }
  }

  #claim(name: string, options: LockOptions, keepMs = 0): Claim {
    checkName(name);
    const { clock, store } = this.#platform;
    const deadline = new QueueDeadline(clock, () => store.timeoutMs ?? TIMEOUT_MS, options.waitMs);
    return { name, options, deadline, keepMs };
  }

  async *#terms(name: string, options: LeaseOptions): AsyncGenerator<HeldLease, void> {
    const { closing } = this.#leases;
    // A loop around this one would never let the process end.
    this.#leases.checkOpen();
    const stall = this.log.stallOf(name, `can't ask for the lead of ${shown(name)}`);
    for (let failures = 0; !closing.aborted && options.signal?.aborted !== true; ) {
      const term = await this.#nextTerm(name, options, failures);
      if (term instanceof NotDone) {
        stall(term, ++failures);
        continue;
      }
      failures = 0;
      try {
        if (!term.signal.aborted) yield term;
      } finally {
        await term.release();
      }
    }
    this.#leases.checkWell();
  }

  /** After a retryable failure, it pauses and resolves with the error. Others reject. */
  async #nextTerm(
    name: string,
    options: LeaseOptions,
    failures: number,
  ): Promise<HeldLease | NotDone> {
    try {
      const claim = this.#claim(name, options, TERM_KEEP_MS);
      return await this.#leases.acquire({ ...claim, isTerm: true, isStandby: true });
    } catch (error) {
      if (!(error instanceof NotDone) || error.reason === "failed") throw error;
      const unwanted = new JoinedSignal(options.signal, this.#leases.closing);
      const { clock } = this.#platform;
      await pause(clock, retryMs(clock, failures + 1), unwanted);
      unwanted.fire();
      return error;
    }
  }
}
