/** Brings commands into the log, and turns the ways in which that ends into those for callers. */

import {
  type Clock,
  NotCommittedError,
  type NotCommittedReason,
  type OutcomeUnknownError,
  type Replica,
} from "@holdfast/replica";
import { callError } from "../errors.ts";
import type { StoreCallOptions } from "../store-port.ts";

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
>;

const TIMEOUT_MS = 5000;
/** People may start the members one after the other, by hand. */
const START_MS = 60_000;
const RETRY_MS = 50;
/** A timer may fire this early. */
const TIMER_SLACK_MS = 1;
/** Reasons that pass. The replica itself waits for a leader. */
const PASSING: readonly NotCommittedReason[] = ["superseded", "overloaded"];

export class MemberCalls {
  readonly replica: MemberReplica;
  readonly clock: Clock;
  readonly #startedBy: number;

  constructor(replica: MemberReplica, clock: Clock) {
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
    const find = async (error: OutcomeUnknownError): Promise<unknown> => {
      try {
        return (await this.replica.outcome(error)).result;
      } catch (cause) {
        throw callError(cause, find);
      }
    };
    try {
      return await this.#attempt(
        async (limits) => (await this.replica.propose(bytes, limits)).result,
        options,
      );
    } catch (error) {
      throw callError(error, find);
    }
  }

  /** Calls `look` once this member has all that was acknowledged. Rejects with `NotDone`. */
  async read<T>(look: (readIndex: number) => T, options: StoreCallOptions): Promise<T> {
    try {
      return await this.#attempt((limits) => this.replica.read(look, limits), options);
    } catch (error) {
      throw callError(error, () => Promise.reject(error));
    }
  }

  /** Calls `look` at once. Throws `NotDone` while this member has no state to show. */
  peek<T>(look: () => T): T {
    try {
      return this.replica.peek(look);
    } catch (error) {
      throw callError(error, () => Promise.reject(error));
    }
  }

  /** Tries again after failures that pass, within the time limit. */
  async #attempt<T>(
    run: (limits: StoreCallOptions) => Promise<T>,
    options: StoreCallOptions,
  ): Promise<T> {
    const { clock } = this;
    const { timeoutMs = this.timeoutMs } = options;
    const until = clock.now() + timeoutMs;
    for (let leftMs = timeoutMs; ; leftMs = Math.max(0, until - clock.now())) {
      try {
        return await run({ ...options, timeoutMs: leftMs });
      } catch (error) {
        await this.#pauseAfter(error, until, options);
      }
    }
  }

  /** Throws if there is to be no other try. */
  async #pauseAfter(error: unknown, until: number, { signal }: StoreCallOptions): Promise<void> {
    if (!(error instanceof NotCommittedError)) throw error;
    if (!PASSING.includes(error.reason)) throw this.#explained(error);
    const pauseMs = Math.min(error.retryAfterMs ?? RETRY_MS, until - this.clock.now());
    if (pauseMs > 0) await this.replica.pause(pauseMs, signal);
    // A try without time would turn a certain failure into an unknown outcome.
    if (until - this.clock.now() <= TIMER_SLACK_MS) throw error;
  }

  /** Says why there is no leader, if that is known. */
  #explained(error: NotCommittedError): NotCommittedError {
    const { trouble } = this.replica.status();
    if (error.reason !== "no-leader" || trouble === undefined) return error;
    return new NotCommittedError(error.reason, `${error.message}: this member ${trouble}`);
  }
}
