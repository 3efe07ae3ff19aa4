/** The leases of one handle, each from its request until the store confirms its end (locks-5). */

import type { Compare, RangeRequest } from "@holdfast/kv";
import { assert } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";
import { NotDone, Unknown } from "../errors.ts";
import { isPlainLease, isTermLease } from "../keyspace/keys.ts";
import { readQueue } from "../keyspace/queue.ts";
import { shown } from "../known-options.ts";
import type { Platform, StandIn } from "../platform.ts";
import { CallWindow, type WindowSlot } from "../waiting/call-window.ts";
import type { CloseDeadline } from "../waiting/close-deadline.ts";
import { noTimeout } from "../waiting/deadline.ts";
import { isBusy, OVERLOADED, retry, retryMs } from "../waiting/retry.ts";
import { JoinedSignal, pause, settles } from "../waiting/signals.ts";
import { NoWorkMemory } from "../waiting/work-memory.ts";
import { type Arrival, busy, hasPermit, noAnswer, Waiters } from "./acquire.ts";
import type { Lease } from "./lease.ts";
import { HeldLease } from "./lease.ts";
import { LeaseKeeper } from "./lease-keeper.ts";
import { isAtWork, LeaseShutdown } from "./lease-shutdown.ts";
import { LongWaits } from "./long-waits.ts";
import { type LossCause, lossText } from "./lost-lease.ts";
import type { QueueDeadline } from "./queue-deadline.ts";
import { hasSuccessor } from "./successors.ts";
import { Throttle, UPKEEP_MAX } from "./throttle.ts";
import type { WorkLog } from "./work-log.ts";

/** What a call asks for. */
export interface Claim {
  readonly name: string;
  readonly options: { readonly ttlMs?: number | undefined; readonly signal?: Signal | undefined };
  readonly deadline: QueueDeadline;
  /** Default 1. */
  readonly permits?: number;
  /**
   * For work whose end the handle sees: how long that keeps the name after its signal has fired, in
   * ms (locks-6). `close` waits for such work. Default 0.
   */
  readonly keepMs?: number;
  /** It is for `lead`. Default false. */
  readonly isTerm?: boolean;
  /** The process stands by for the name, so a long wait is normal. Default false. */
  readonly isStandby?: boolean;
  /**
   * Runs each time that the call has its turn, as the last part of its wait. It calls `onWait`
   * before it waits for anything but the cluster.
   */
  readonly onTurn?: (lease: HeldLease, onWait: () => void, arrival: Arrival) => Promise<void>;
  /** The call enters the queue only if these hold. Otherwise it ends without a lease. */
  readonly conditions?: readonly Compare[];
}

/** A read with which a call begins. */
type Look = (signal: Signal) => Promise<boolean>;

/**
 * For the calls that ask for a name, until they have it or wait for a holder. The maximum is far
 * below the calls that a client may have open, and enough to fill the log's batches.
 */
const STARTS = { targetMs: 1500, lateMs: 1500, firstLimit: 16, inFlightMax: 256 };
/** The longest that this should take: a lock needs one round trip, and a job up to five. */
const LOCK_MS_MAX = 3000;
const JOB_MS_MAX = 8000;
/** A member serves 20,000 calls of a client. Further leases rely on their renewals alone. */
const WATCHED_MAX = 5000;

export class OwnedLeases {
  readonly log: WorkLog;
  readonly #platform: Platform;
  readonly #waiters: Waiters;
  readonly #keeper: LeaseKeeper;
  /** For the first requests of calls. */
  readonly #starts: CallWindow;
  readonly #revokes = new Throttle(UPKEEP_MAX);
  readonly #leases = new Set<HeldLease>();
  readonly #longWaits: LongWaits;
  /** The lease whose task is running up to its first `await`. */
  #starting: HeldLease | undefined;
  readonly #shutdown: LeaseShutdown;
  #failure: Error | undefined;
  #watched = 0;

  constructor(platform: Platform, log: WorkLog) {
    this.log = log;
    this.#platform = platform;
    this.#starts = new CallWindow(platform.clock, STARTS);
    this.#waiters = new Waiters(platform);
    this.#longWaits = new LongWaits(platform, this.#leases);
    this.#shutdown = new LeaseShutdown(platform, log, this.#leases);
    this.#keeper = new LeaseKeeper(platform, this.#shutdown.stopped);
  }

  /** Fires when nothing is granted any more. */
  get closing(): Signal {
    return this.#shutdown.closing;
  }

  /** Fires when the port must not be used any more. */
  get stopped(): Signal {
    return this.#shutdown.stopped;
  }

  /** Throws `NotDone` if the port has failed. */
  checkWell(): void {
    const cause = this.#failure;
    if (cause !== undefined) throw new NotDone("failed", cause.message, { cause });
  }

  /** Throws `NotDone` once nothing is granted any more. */
  checkOpen(): void {
    this.checkWell();
    if (this.closing.aborted) throw new NotDone("closed", "The cluster was closed");
  }

  /** Rejects with `NotDone`, or with `Refused` by the store. Then the name isn't held. */
  async acquire(claim: Claim): Promise<HeldLease> {
    const lease = await this.acquireUnless(claim, undefined);
    assert(lease !== undefined, "leases: a call that needs its name has ended without it");
    return lease;
  }

  /** Like `acquire`, but writes nothing and resolves with undefined if `isNeedless` says so. */
  acquireUnless(claim: Claim, isNeedless: Look | undefined): Promise<HeldLease | undefined> {
    const isJob = claim.onTurn !== undefined || claim.conditions !== undefined;
    const release = this.#platform.workMemory?.take(isJob ? "once" : "lock", claim.name);
    const acquired = this.#acquire(claim, isNeedless, release);
    if (release !== undefined) acquired.then(release, release);
    return acquired;
  }

  /** Calls `onQueued` once the call waits in the queue, where it costs no more than its lease. */
  async #acquire(
    claim: Claim,
    isNeedless: Look | undefined,
    onQueued: (() => void) | undefined,
  ): Promise<HeldLease | undefined> {
    const { name, options, deadline, permits = 1, conditions } = claim;
    // It would only ask again after a timeout, with another lease (overload-3).
    if (claim.isTerm === true) deadline.beginWait();
    let mustLook = isNeedless !== undefined || !deadline.canWait;
    const outer = this.#starting;
    for (let tries = 1; ; tries++) {
      let lease: HeldLease | undefined;
      let endWait: (() => void) | undefined;
      try {
        await this.#inTurn(claim, tries === 1, async (slot) => {
          if (mustLook && !(await this.#isWorthQueueing(claim, isNeedless, slot))) return;
          mustLook = false;
          this.#checkWanted(name, options);
          lease = this.#newLease(claim, this.#platform.workMemory?.take("lease", name));
          const onWait = (): void => {
            slot.free();
            onQueued?.();
            if (claim.isStandby !== true) endWait = this.#longWaits.begin(name, outer);
          };
          const arrival = await this.#waiters.acquire(lease, permits, deadline, onWait, conditions);
          if (arrival !== "declined") return await claim.onTurn?.(lease, slot.free, arrival);
          lease.drop();
          lease = undefined;
        });
        return lease && this.#grant(lease);
      } catch (error) {
        if (isPutOff(error, claim)) await this.#backOff(lease, claim, tries);
        else if (lease === undefined) throw error;
        else await this.#recover(lease, error, claim, tries);
      } finally {
        endWait?.();
      }
    }
  }

  /**
   * A new lease for the last write of work that has outlasted `lost`, also while the handle closes.
   * Undefined if another process has taken the name since (locks-12). Rejects like the store.
   */
  async takeBack(lost: HeldLease): Promise<HeldLease | undefined> {
    // The port is about to stop, so nothing would release the new lease.
    if (this.#shutdown.hasGivenUp(lost)) this.checkOpen();
    const next = this.#newLease({ name: lost.name, options: { ttlMs: lost.ttlS * 1000 } });
    try {
      await this.#waiters.enqueue(next, 1, noTimeout(this.stopped));
      const ownIds = new Set(Array.from(this.#leases, ({ id }) => id));
      if (!(await hasSuccessor(this.#platform, { lost, next, ownIds }, this.stopped))) return next;
    } catch (error) {
      next.drop();
      throw error;
    }
    await next.release();
    return undefined;
  }

  /** Releases the lease if the task fails, or can't begin. */
  async run<T>(task: (lease: Lease) => T, lease: HeldLease): Promise<T> {
    try {
      this.#checkHeld(lease);
      return await this.start(task, lease);
    } catch (error) {
      this.#platform.failures?.spare(error);
      await lease.release();
      throw error;
    }
  }

  /** Calls the task, and notes that the locks which it asks for at once are nested in its lease. */
  start<L extends HeldLease, T>(task: (lease: L) => T, lease: L): T {
    this.#starting = lease;
    try {
      return task(lease);
    } finally {
      this.#starting = undefined;
    }
  }

  /** Runs a read that comes before the work. It ends with the given signal, and on close. */
  async read<T>(given: Signal | undefined, read: (signal: Signal) => Promise<T>): Promise<T> {
    this.checkOpen();
    const signal = new JoinedSignal(given, this.closing);
    try {
      return await read(signal);
    } catch (error) {
      this.checkOpen();
      throw error;
    } finally {
      signal.fire();
    }
  }

  /** Ends all leases, and resolves with the time that is left: see `LeaseShutdown.close`. */
  close(graceMs: number, openStandIn?: () => Promise<StandIn | undefined>): Promise<CloseDeadline> {
    return this.#shutdown.close(graceMs, openStandIn);
  }

  /** The port has stopped, so nothing can renew or release the leases. */
  fail(error: Error): void {
    this.#failure ??= error;
    this.#shutdown.closing.fire();
    this.#shutdown.stopped.fire();
    for (const lease of this.#leases) {
      lease.fire("can't be renewed, because its member has stopped", error.message);
      lease.drop();
    }
  }

  readonly #onLost = (lease: HeldLease, cause: LossCause): void => {
    const { id, name } = lease;
    // An operator cancels the run of a schedule by deleting its key, and the runner logs that.
    if (cause === "deleted" && "dueAt" in lease) return;
    this.log.warn(cause, name, lossText(name, id, cause));
    this.#platform.onLeaseLost?.(id, name);
  };

  /** Runs `start` once the cluster has time for it (overload-1). */
  async #inTurn(
    claim: Claim,
    isFirstTry: boolean,
    start: (slot: WindowSlot) => Promise<void>,
  ): Promise<void> {
    const { name, options, deadline, onTurn } = claim;
    const starts = this.#starts;
    const signal = new JoinedSignal(options.signal, this.closing);
    const limitMs = deadline.canWait ? deadline.waitMs : Number.POSITIVE_INFINITY;
    const latencyMaxMs = Math.min(onTurn === undefined ? LOCK_MS_MAX : JOB_MS_MAX, limitMs / 3);
    const limits = {
      signal,
      latencyMaxMs,
      // The time of a call doesn't run out while the cluster answers the calls before it.
      get timeoutMs() {
        if (isFirstTry) deadline.extend(starts.answeredAt);
        return deadline.timeoutMs;
      },
    };
    let hasStarted = false;
    try {
      await starts.run(limits, (slot) => {
        hasStarted = true;
        signal.fire();
        return start(slot);
      });
    } catch (error) {
      if (hasStarted) throw error;
      signal.fire();
      this.#checkWanted(name, options);
      throw error instanceof NotDone && isBusy(error.reason) ? error : noAnswer(name, undefined);
    }
  }

  /** Throws `NotDone` unless work can begin under the lease. */
  #checkHeld(lease: HeldLease): void {
    this.checkOpen();
    if (lease.fired.aborted) throw failureOf(lease, lease.signal.reason);
  }

  #grant(lease: HeldLease): HeldLease {
    this.#checkHeld(lease);
    lease.heldAt = this.#platform.clock.now();
    // A leader and the keys of `kv.lease` are meant to fail over when their process is blocked.
    if (!isTermLease(lease.id) && !isPlainLease(lease.name)) lease.protect();
    // Not for work that ends in the same turn.
    this.#platform.clock.soon(() => void this.#watchKey(lease));
    return lease;
  }

  /** Drops the lease of a try that has failed. Resolves if the call can try again (locks-11). */
  async #recover(lease: HeldLease, error: unknown, claim: Claim, tries: number): Promise<void> {
    const { name, deadline } = claim;
    const failure = failureOf(lease, error);
    lease.drop();
    this.checkOpen();
    if (!lease.hasLapsed && !(deadline.hasWaited && isTransient(error))) throw failure;
    await this.#pause(lease, claim, tries);
    if (deadline.timeoutMs === 0) throw noAnswer(name, error);
  }

  /** The cluster is answering other calls, so the next try has the whole time again. */
  async #backOff(lease: HeldLease | undefined, claim: Claim, tries: number): Promise<void> {
    const { clock } = this.#platform;
    lease?.drop();
    claim.deadline.extend(clock.now());
    await this.#pause(lease, claim, tries);
    claim.deadline.extend(clock.now());
  }

  async #pause(dropped: HeldLease | undefined, claim: Claim, tries: number): Promise<void> {
    const { options, deadline } = claim;
    const { clock } = this.#platform;
    await this.read(options.signal, async (signal) => {
      await pause(clock, Math.min(retryMs(clock, tries), deadline.timeoutMs), signal);
      // Otherwise the next try could queue behind this try's key, where no deadline applies.
      if (dropped) await settles(clock, dropped.ended, { timeoutMs: deadline.timeoutMs, signal });
    });
  }

  #checkWanted(name: string, { signal }: Claim["options"]): void {
    this.checkOpen();
    if (signal?.aborted !== true) return;
    throw new NotDone("lease-ended", `The signal for ${shown(name)} had fired before`);
  }

  /** `release` frees its memory. */
  #newLease(claim: Omit<Claim, "deadline">, release?: () => void): HeldLease {
    const { name, options, keepMs = 0, isTerm = false } = claim;
    const { ttlMs, signal } = options;
    const [stopped, keeper, revokes] = [this.stopped, this.#keeper, this.#revokes];
    const terms = { ttlMs, signal, keepMs, isTerm, stopped, keeper, revokes, onLost: this.#onLost };
    const lease = new HeldLease(this.#platform, name, terms);
    this.#leases.add(lease);
    void lease.ended.then(() => {
      this.#leases.delete(lease);
      release?.();
    });
    return lease;
  }

  /** A caller that doesn't wait gets `busy` here, and so writes nothing while the name is taken. */
  async #isWorthQueueing(
    claim: Claim,
    isNeedless: Look | undefined,
    slot: WindowSlot,
  ): Promise<boolean> {
    const { name, options, deadline, permits = 1 } = claim;
    if (isNeedless !== undefined && (await this.read(options.signal, isNeedless))) return false;
    // The next round trips have their time again.
    if (isNeedless !== undefined) deadline.extend(this.#platform.clock.now());
    if (deadline.canWait) return true;
    const { kvs } = await this.read(options.signal, (signal) => {
      const read = (request: RangeRequest) =>
        this.#platform.store.range(request, { signal, timeoutMs: deadline.timeoutMs });
      return readQueue(read, name, { end: "oldest", count: permits, keysOnly: permits === 1 });
    });
    if (hasPermit(kvs, permits)) return true;
    slot.free();
    throw busy(name);
  }

  /** Fires the signal as soon as an operator takes the key away (locks-7). */
  async #watchKey(lease: HeldLease): Promise<void> {
    const { store, clock } = this.#platform;
    const { over } = lease;
    if (!isAtWork(lease) || this.#watched >= WATCHED_MAX) return;
    const { key } = lease;
    this.#watched++;
    try {
      for (let seen = lease.token; ; ) {
        for await (const { events } of store.watch({ key, startRevision: seen + 1 }, over)) {
          for (const { kv } of events) lease.found(kv);
        }
        if (over.aborted) return;
        // The history was compacted.
        const now = await retry(clock, over, (options) => store.range({ key }, options));
        lease.found(now.kvs[0]);
        seen = now.revision;
      }
    } catch {
      // Each renewal looks at the key, too.
    } finally {
      this.#watched--;
    }
  }
}

function failureOf({ name, signal }: HeldLease, error: unknown): unknown {
  if (signal.aborted && signal.reason instanceof Error) {
    const { message, detail } = Object(signal.reason);
    return new NotDone("lease-ended", message, { cause: error, detail });
  }
  return error instanceof Unknown ? noAnswer(name, error) : error;
}

/** A call without `waitMs` outlasts an overload (overload-3). */
function isPutOff(error: unknown, { deadline }: Claim): boolean {
  if (error instanceof NoWorkMemory) return false;
  const isOverloaded = error instanceof NotDone && error.reason === OVERLOADED;
  return isOverloaded && deadline.waitMs === Number.POSITIVE_INFINITY;
}

function isTransient(error: unknown): boolean {
  return error instanceof Unknown || (error instanceof NotDone && isBusy(error.reason));
}
