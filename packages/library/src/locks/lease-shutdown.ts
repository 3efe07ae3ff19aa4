/**
 * Ends the leases of a handle that closes (locks-6). If their names were freed at once, another
 * process could start a task that still runs here. So the signals fire first, the tasks get a grace
 * period, their ends are recorded, and only then the names are freed. A task that outlasts the
 * grace period keeps its name through a stand-in, which is a client of the remaining members.
 */

import { shown } from "../known-options.ts";
import type { Platform, StandIn } from "../platform.ts";
import { CloseDeadline } from "../waiting/close-deadline.ts";
import { Deadline } from "../waiting/deadline.ts";
import { JoinedSignal, settles } from "../waiting/signals.ts";
import { Turns } from "../waiting/turns.ts";
import { type HeldLease, RELEASE_MS } from "./lease.ts";
import type { WorkLog } from "./work-log.ts";

export class LeaseShutdown {
  /** Fires when nothing is granted any more. */
  readonly closing: JoinedSignal = new JoinedSignal();
  /** Fires when the port must not be used any more. */
  readonly stopped: JoinedSignal = new JoinedSignal();
  readonly #platform: Platform;
  readonly #log: WorkLog;
  /** The handle's leases that haven't ended. Their owner keeps this set current. */
  readonly #leases: ReadonlySet<HeldLease>;
  /** The leases whose tasks may still be recorded. Undefined until `close` frees the names. */
  #recordable: ReadonlySet<HeldLease> | undefined;

  constructor(platform: Platform, log: WorkLog, leases: ReadonlySet<HeldLease>) {
    this.#platform = platform;
    this.#log = log;
    this.#leases = leases;
  }

  /**
   * Fires all signals, gives work `graceMs` to end, and only then frees the names (locks-6). Work
   * that takes longer keeps its name if there is a stand-in, and is logged in any case.
   * Resolves with the time that is left for further waits for the cluster.
   */
  async close(
    graceMs: number,
    openStandIn?: () => Promise<StandIn | undefined>,
  ): Promise<CloseDeadline> {
    const { clock } = this.#platform;
    const calledAt = clock.now();
    this.closing.fire();
    const leases = [...this.#leases];
    const working = leases.flatMap((lease) =>
      lease.keepMs > 0 ? [{ lease, keepMs: lease.keepMs }] : [],
    );
    // Locks without a task are kept too, because a running task may have taken them.
    for (const lease of leases) if (lease.restMs > 0) lease.keepMs = Number.POSITIVE_INFINITY;
    await this.#forEach(leases, (lease) => lease.fire("ends, as the cluster is being closed"));
    const grace = new Deadline(clock, { timeoutMs: graceMs, signal: this.stopped });
    await settles(clock, Promise.all(working.map(({ lease }) => lease.untilTaskEnds())), grace);
    // The minimum wait is only for recording tasks and freeing names.
    const minimumFrom = leases.length > 0 ? calledAt : Number.NEGATIVE_INFINITY;
    const deadline = new CloseDeadline(clock, minimumFrom);
    const onAnswer = (): unknown => this.stopped.aborted || deadline.restart();
    for (const { ended, lastWrite } of this.#leases) {
      void ended.then(onAnswer);
      lastWrite?.then(onAnswer, () => {});
    }
    const recorded = Promise.all(working.map(({ lease }) => lease.released));
    // A silent cluster may only be electing a leader, and a task whose end isn't recorded runs
    // again. So the records may take the rest of the grace period.
    await deadline.wait(recorded, grace, { isPatient: true });
    const late = working.filter(({ lease }) => isAtWork(lease));
    const standIn = late.length > 0 ? await openStandIn?.() : undefined;
    for (const { lease, keepMs } of late) {
      lease.keepMs = keepMs;
      this.#warnOfWork(lease, graceMs, standIn !== undefined);
    }
    const kept = new Set(standIn === undefined ? [] : late.map(({ lease }) => lease));
    this.#recordable = new Set([...this.#leases].filter((one) => kept.has(one) || one.lastWrite));
    await this.#free(
      [...this.#leases].filter((lease) => !kept.has(lease)),
      deadline,
    );
    if (standIn === undefined) this.stopped.fire();
    else void this.#keep([...kept], standIn);
    return deadline;
  }

  /** Whether `close` has freed the names without waiting for the task of this lease. */
  hasGivenUp(lease: HeldLease): boolean {
    return this.#recordable?.has(lease) === false;
  }

  /** Releases the leases, and warns of each task whose end the cluster hasn't confirmed. */
  async #free(leases: readonly HeldLease[], deadline: CloseDeadline): Promise<void> {
    await this.#forEach(leases, (lease) => lease.drop());
    const ended = Promise.all(leases.map((one) => one.ended));
    const timeoutMs = Math.max(RELEASE_MS, deadline.minimumMs);
    await deadline.wait(ended, { timeoutMs, signal: this.stopped });
    for (const { name } of leases.filter((one) => one.lastWrite && this.#leases.has(one))) {
      const problem = `closes before the cluster has confirmed the end of the task of ${shown(name)}`;
      this.#log.warn(
        "unrecorded",
        name,
        `${problem}, so it may run again: make it safe to repeat, or pass graceMs`,
      );
    }
  }

  /** Acts on each lease, and yields to the event loop in between, as there may be thousands. */
  async #forEach(leases: readonly HeldLease[], act: (lease: HeldLease) => void): Promise<void> {
    const turns = new Turns(this.#platform.clock);
    for (const lease of leases) {
      act(lease);
      const turn = turns.pace();
      if (turn !== undefined) await turn;
    }
  }

  /** Keeps the leases of late tasks through the stand-in until those tasks have ended. */
  async #keep(leases: readonly HeldLease[], standIn: StandIn): Promise<void> {
    await Promise.all(leases.map((one) => one.released));
    await this.#free(leases, new CloseDeadline(this.#platform.clock));
    this.stopped.fire();
    await standIn.close();
  }

  #warnOfWork({ name, keepMs }: HeldLease, graceMs: number, isKept: boolean): void {
    const limit = Number.isFinite(keepMs) ? `, for at most ${keepMs / 1000} s` : "";
    const sequel = isKept
      ? `keeps the name until the task or this process ends${limit}`
      : "frees the name, so another process may run beside it";
    const problem = `closes while the task of ${shown(name)} still works after ${graceMs} ms`;
    const text = `${problem}, and ${sequel}: make the task obey its signal, or raise graceMs`;
    this.#log.warn("late", name, text);
  }
}

/** Whether the lease is held and its task still runs. The last write begins after the task. */
export function isAtWork({ isHolding, over, lastWrite }: HeldLease): boolean {
  return isHolding && !over.aborted && lastWrite === undefined;
}
