/** Brings commands into the log, and turns the ways in which that ends into those for callers. */

import { NotDone } from "@holdfast/cluster";
import type { StoreCallOptions } from "@holdfast/cluster/internal";
import { callError, JoinedSignal } from "@holdfast/cluster/internal";
import {
  type Clock,
  NotCommittedError,
  type NotCommittedReason,
  type Replica,
} from "@holdfast/replica";
import { Barrier, DIFFERS } from "./consistency/quarantine.ts";

/** The part of a replica that members use. */
export type MemberReplica = Pick<
  Replica<unknown>,
  | "propose"
  | "outcome"
  | "read"
  | "peek"
  | "pause"
  | "clients"
  | "releases"
  | "status"
  | "members"
  | "snapshot"
  | "request"
>;

type Limits = StoreCallOptions & { readonly timeoutMs: number };

const TIMEOUT_MS = 5000;
/** People may start the members one after the other, by hand. */
const START_MS = 60_000;
const RETRY_MS = 50;
/** What a timer can wait for. */
const PAUSE_MS_MAX = 2 ** 30;
/** A timer may fire this early. */
const TIMER_SLACK_MS = 1;
/** Reasons that pass. The replica itself waits for a leader. */
const PASSING: readonly NotCommittedReason[] = ["superseded", "overloaded"];

export class MemberCalls {
  readonly replica: MemberReplica;
  readonly clock: Clock;
  readonly barrier: Barrier;
  readonly #startedBy: number;

  /** While `barrier` is closed, calls wait as they do for a leader. Default: it never is. */
  constructor(replica: MemberReplica, clock: Clock, barrier: Barrier = new Barrier()) {
    this.barrier = barrier;
    this.replica = replica;
    this.clock = clock;
    this.#startedBy = clock.now() + START_MS;
  }

  /** The default time limit, in ms. Calls wait longer while the cluster may be starting. */
  get timeoutMs(): number {
    return Math.max(TIMEOUT_MS, this.#startedBy - this.clock.now());
  }

  /** Resolves with the result of the command. Rejects with `NotDone` or `Unknown`. */
  async propose(bytes: Uint8Array, options: StoreCallOptions): Promise<unknown> {
    let limits = this.#limitsOf(options);
    const until = this.clock.now() + limits.timeoutMs;
    for (;;) {
      try {
        this.barrier.check();
        return this.barrier.pass((await this.replica.propose(bytes, limits)).result);
      } catch (error) {
        limits = await this.#nextTry(error, until, limits);
      }
    }
  }

  /** Calls `look` once this member has all that was acknowledged. Rejects with `NotDone`. */
  async read<T>(look: (readIndex: number) => T, options: StoreCallOptions): Promise<T> {
    let limits = this.#limitsOf(options);
    const until = this.clock.now() + limits.timeoutMs;
    const checked = (readIndex: number): T => {
      this.barrier.check();
      return look(readIndex);
    };
    for (;;) {
      try {
        return await this.replica.read(checked, limits);
      } catch (error) {
        limits = await this.#nextTry(error, until, limits);
      }
    }
  }

  /** Calls `look` at once. Throws `NotDone` while this member has no state to show. */
  peek<T>(look: () => T): T {
    try {
      return this.replica.peek(look);
    } catch (error) {
      throw this.#callError(error);
    }
  }

  #limitsOf({ signal, timeoutMs = this.timeoutMs }: StoreCallOptions): Limits {
    return signal === undefined ? { timeoutMs } : { signal, timeoutMs };
  }

  /** Pauses after a failure that passes. Rejects for the caller if there is to be no other try. */
  async #nextTry(error: unknown, until: number, limits: Limits): Promise<Limits> {
    if (error instanceof NotDone && error.reason === DIFFERS)
      return await this.#opened(until, limits);
    if (!(error instanceof NotCommittedError)) throw this.#callError(error);
    if (!PASSING.includes(error.reason)) throw this.#callError(this.#explained(error));
    const pauseMs = Math.min(error.retryAfterMs ?? RETRY_MS, until - this.clock.now());
    if (pauseMs > 0) await this.replica.pause(pauseMs, limits.signal);
    const timeoutMs = until - this.clock.now();
    // A try without time would turn a certain failure into an unknown outcome.
    if (timeoutMs <= TIMER_SLACK_MS) throw this.#callError(error);
    return { ...limits, timeoutMs };
  }

  /** Calls go on in the order in which they began to wait. Rejects with `NotDone`. */
  async #opened(until: number, limits: Limits): Promise<Limits> {
    const { barrier, replica, clock } = this;
    for (let why = barrier.why; why !== undefined; why = barrier.why) {
      const leftMs = until - clock.now();
      if (limits.signal?.aborted === true) throw new NotDone("aborted", `Aborted. ${why}`);
      const { state } = replica.status();
      if (state !== "running") throw new NotDone(state, `The member has stopped. ${why}`);
      if (leftMs <= TIMER_SLACK_MS) throw new NotDone(DIFFERS, why);
      const either = new JoinedSignal(barrier.opens, limits.signal);
      await replica.pause(Math.min(leftMs, PAUSE_MS_MAX), either);
      either.fire();
    }
    const timeoutMs = until - clock.now();
    if (timeoutMs > TIMER_SLACK_MS) return { ...limits, timeoutMs };
    throw new NotDone(DIFFERS, "This member was being repaired: try again");
  }

  #callError(error: unknown): unknown {
    return callError(error, async (unknown) => {
      try {
        return this.barrier.pass((await this.replica.outcome(unknown)).result);
      } catch (cause) {
        throw this.#callError(cause);
      }
    });
  }

  /** Says why there is no leader, if that is known. */
  #explained(error: NotCommittedError): NotCommittedError {
    const { trouble } = this.replica.status();
    if (error.reason !== "no-leader" || trouble === undefined) return error;
    return new NotCommittedError(error.reason, `${error.message}: this member ${trouble}`);
  }
}
