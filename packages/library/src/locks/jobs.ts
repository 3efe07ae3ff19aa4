/** `once`: a task under a lock, and the mark which says that it is done. */

import { compareBytes } from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import { TIMEOUT_MS } from "@holdfast/replica";
import { NotDone, Refused } from "../errors.ts";
import { keySpaceOf } from "../keyspace/key-space.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { retry } from "../waiting/retry.ts";
import { settles } from "../waiting/signals.ts";
import { type Arrival, busy } from "./acquire.ts";
import type { HeldLease, Lease } from "./lease.ts";
import { LeaseEnded } from "./lease-ended.ts";
import { findMark, makeLast, markDone, markValue, withoutMark } from "./marks.ts";
import type { Claim, OwnedLeases } from "./owned-leases.ts";

/** The number of jobs whose names a handle remembers. */
const RECENT_MAX = 4096;

export class Jobs {
  readonly #platform: Platform;
  readonly #leases: OwnedLeases;
  /** By name. Each resolves when the task has ended, and the outcome of its mark is known. */
  readonly #runs = new Map<string, Promise<unknown>>();
  /** Jobs that are probably done. A read finds that out at less cost than an entry. */
  readonly #recent = new Set<string>();
  /** Counts the tries to mark a job after its lease, which pass the queue (locks-12). */
  #lateMarks = 0;

  constructor(platform: Platform, leases: OwnedLeases) {
    this.#platform = platform;
    this.#leases = leases;
  }

  /** See `Cluster.once`. */
  async once(claim: Claim, task: (lease: Lease) => unknown, rememberMs: number): Promise<boolean> {
    const { name } = claim;
    const wasDone = (signal: Signal): Promise<boolean> => this.#isDone(claim, rememberMs, signal);
    let isDue = false;
    const lateMarks = this.#lateMarks;
    const look = async ({ fired: signal }: HeldLease, onWait: () => void): Promise<void> => {
      if (this.#runs.has(name)) onWait();
      await this.#afterOwnRun(claim, signal);
      // It may have been done while this process waited.
      isDue = !(await this.#leases.read(signal, wasDone));
    };
    const onTurn = async (held: HeldLease, onWait: () => void, arrival: Arrival): Promise<void> => {
      isDue = arrival === "alone" && !this.#runs.has(name) && lateMarks === this.#lateMarks;
      if (!isDue) await look(held, onWait);
    };
    const lease =
      (this.#isNew(claim) && (await this.#acquireUnmarked({ onTurn, ...claim }))) ||
      (await this.#leases.acquireUnless({ onTurn: look, ...claim }, wasDone));
    if (lease === undefined) return false;
    try {
      if (isDue) {
        this.#noteRun(lease);
        await this.#leases.run(task, lease);
        if (lease.interruptsTask) {
          await lease.release();
          throw interruptionOf(lease);
        }
        await this.#markDone(lease, rememberMs);
      }
      await lease.release();
      return isDue;
    } finally {
      // If the cluster has not answered, the call doesn't wait for it a second time.
      lease.drop();
    }
  }

  /** A call that remembers forever also makes the mark of an earlier call last. */
  async #isDone({ name, deadline }: Claim, rememberMs: number, signal: Signal): Promise<boolean> {
    const limits = (): CallOptions => ({ signal, timeoutMs: deadline.timeoutMs });
    const mark = await findMark(this.#platform, name, limits());
    if (mark !== undefined && rememberMs === Number.POSITIVE_INFINITY)
      await makeLast(this.#platform, name, mark, limits());
    return mark !== undefined;
  }

  /** Whether the call should begin with a write. One that doesn't wait reads the queue anyway. */
  #isNew({ name, options, deadline }: Claim): boolean {
    if (this.#recent.has(name) || options.signal?.aborted === true) return false;
    if (this.#recent.size === RECENT_MAX) this.#recent.clear();
    this.#recent.add(name);
    return deadline.canWait;
  }

  /** Looks for the mark with the entry that queues (locks-16). Undefined if there may be one. */
  async #acquireUnmarked(claim: Claim): Promise<HeldLease | undefined> {
    try {
      const conditions = withoutMark(claim.name);
      return await this.#leases.acquireUnless({ conditions, ...claim }, undefined);
    } catch (error) {
      // A store that refuses writes can still say that the job is done.
      const reason = error instanceof NotDone ? error.reason : undefined;
      if (reason === "no-space" || error instanceof Refused) return undefined;
      // The caller gets the same reason as if the call had begun with a read.
      const isAborted = reason === "lease-ended" && claim.options.signal?.aborted === true;
      throw isAborted && !claim.deadline.hasWaited
        ? new NotDone("aborted", "Aborted before it was done", { cause: error })
        : error;
    }
  }

  /** A task of this process may have outlasted its lease. It can still finish the job. */
  async #afterOwnRun({ name, deadline }: Claim, signal: Signal): Promise<void> {
    const run = this.#runs.get(name);
    if (run === undefined) return;
    if (deadline.canWait) deadline.beginWait();
    const limits = { signal, timeoutMs: deadline.waitMs };
    if (!(await settles(this.#platform.clock, run, limits))) throw busy(name);
    deadline.restart();
  }

  #noteRun(lease: HeldLease): void {
    const forget = (): boolean => this.#runs.delete(lease.name);
    this.#runs.set(lease.name, lease.released.then(() => lease.lastWrite).then(forget, forget));
  }

  /** The tries go on after the caller has stopped waiting. The name is freed only after them. */
  async #markDone(lease: HeldLease, rememberMs: number): Promise<void> {
    const { clock } = this.#platform;
    // The mark frees the name. The lease is renewed until then (locks-17).
    lease.fire("was released");
    let tries = 0;
    const mark = (): Promise<boolean> =>
      retry(clock, this.#leases.stopped, (options) =>
        this.#mark(lease, rememberMs, ++tries, options),
      );
    // The mark revokes the lease, so like a release it waits for the calls that name the lease.
    const marked = lease.puts?.then(mark) ?? mark();
    lease.writesLast(marked);
    const { name, ttlS, restMs } = lease;
    let isMarked: boolean | undefined;
    let cause: unknown;
    try {
      const timeoutMs = Math.max(restMs, TIMEOUT_MS);
      if (await settles(clock, marked, { timeoutMs })) isMarked = await marked;
    } catch (error) {
      if (error instanceof Refused) throw error;
      cause = error;
    }
    if (isMarked === true) return;
    const why =
      isMarked === undefined
        ? "the cluster hasn't confirmed that: it may run again"
        : "its lease had ended, and another process has taken the name: " +
          `if the task blocks the event loop, raise ttlMs above ${ttlS * 1000}`;
    throw new LeaseEnded(`The task ${shown(name)} has run here, but ${why}`, { cause });
  }

  /**
   * Whatever the signal says, only the store knows whether the lease is still held. Resolves with
   * false if another process has taken the name (locks-12).
   */
  async #mark(
    lease: HeldLease,
    rememberMs: number,
    tries: number,
    options: CallOptions,
  ): Promise<boolean> {
    const platform = this.#platform;
    const value = markValue(platform, lease);
    const markAs = (holder: HeldLease): Promise<boolean> => {
      const lasting = keySpaceOf(platform).markLeases.lasting(rememberMs);
      return markDone(platform, holder, { value, lease: lasting }, options);
    };
    let isMarked = await markAs(lease);
    // A try whose answer was lost may have set the mark, and ended the lease with it.
    if (!isMarked && tries > 1) {
      const mark = await findMark(platform, lease.name, options);
      isMarked = mark !== undefined && compareBytes(mark.value, value) === 0;
    }
    while (!isMarked) {
      const next = await this.#leases.takeBack(lease);
      if (next === undefined) return false;
      try {
        if (await findMark(platform, lease.name, options)) return false;
        isMarked = await markAs(next);
      } finally {
        this.#lateMarks++;
        await next.release();
      }
    }
    return true;
  }
}

function interruptionOf({ name, signal }: HeldLease): LeaseEnded {
  const problem = `The task ${shown(name)} has returned after its signal had fired`;
  const { message, detail } = Object(signal.reason);
  return new LeaseEnded(`${problem}, so the next call runs it again. ${message}`, {
    cause: signal.reason,
    detail,
  });
}
