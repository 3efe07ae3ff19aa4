/** Brings commands into the log, and turns the ways in which that ends into those for callers. */

import {
  type CallOptions,
  callError,
  Deadline,
  gaveUp,
  isBusy,
  JoinedSignal,
  NotDone,
  noTimeout,
} from "@holdfast/cluster";
import {
  backoffMs,
  type Clock,
  type Moment,
  NotCommittedError,
  type Signal,
  TIMEOUT_MS,
} from "@holdfast/replica";
import { stopIfBug } from "../basics/guard.ts";
import type { MemberReplica } from "../basics/member-replica.ts";
import { Barrier, DIFFERS } from "../consistency/quarantine.ts";
import type { CallTimeouts } from "../health/call-timeouts.ts";
import { Backoff } from "./backoff.ts";

/** People may start the members one after the other, by hand. */
const STARTING_MS = 60_000;
const STARTED = Number.NEGATIVE_INFINITY;
/** What a timer can wait for. */
const PAUSE_MS_MAX = 2 ** 30;
const RETRY_MS = 50;
const RETRY_MS_MAX = 1000;
/** A timer may fire this early. */
const TIMER_SLACK_MS = 1;
/** Makes a read wait for the barrier, which then says why. */
const CLOSED = new NotDone(DIFFERS, "");

export class MemberCalls {
  readonly replica: MemberReplica;
  readonly clock: Clock;
  readonly barrier: Barrier;
  /** Shared with the copies from `behind`. The first call that succeeds ends it. */
  readonly #starting: { until: number };
  readonly #backoff: Backoff;
  readonly #timeouts: CallTimeouts | undefined;
  #proposals = 0;

  constructor(
    replica: MemberReplica,
    clock: Clock,
    timeouts?: CallTimeouts,
    barrier: Barrier = new Barrier(),
    starting: { until: number } = { until: clock.now() + STARTING_MS },
  ) {
    this.#timeouts = timeouts;
    this.barrier = barrier;
    this.replica = replica;
    this.clock = clock;
    this.#starting = starting;
    this.#backoff = new Backoff(replica);
  }

  /** A copy whose calls wait while `barrier` is closed, as they do for a leader. */
  behind(barrier: Barrier): MemberCalls {
    return new MemberCalls(this.replica, this.clock, this.#timeouts, barrier, this.#starting);
  }

  /** The default time limit, in ms. Calls wait longer while the cluster may be starting. */
  get timeoutMs(): number {
    const { until } = this.#starting;
    return until === STARTED ? TIMEOUT_MS : Math.max(TIMEOUT_MS, until - this.clock.now());
  }

  /** Whether commands are held back, because the leader or this member has refused one as busy. */
  get isBackingOff(): boolean {
    return this.#backoff.cause !== undefined;
  }

  /** About the place and time of an entry that is proposed now. */
  get moment(): Moment {
    const { applied, term } = this.replica.status();
    return { index: applied, term, time: Math.floor(this.replica.logTimeMs) };
  }

  deadlineOf(options: CallOptions): Deadline {
    return options instanceof Deadline
      ? options
      : new Deadline(this.clock, options, this.timeoutMs);
  }

  /** Resolves with the result of the command. Rejects with `NotDone` or `Unknown`. */
  async propose(bytes: Uint8Array, options: CallOptions): Promise<unknown> {
    const deadline = this.deadlineOf(options);
    const limitMs = deadline.timeoutMs;
    if (limitMs === 0) throw gaveUp(deadline, "Its time had run out before it was sent");
    const nth = ++this.#proposals;
    for (let tries = 1; ; tries++) {
      let held: NotCommittedError | undefined;
      try {
        this.barrier.check();
        held = deadline.signal?.aborted === true ? undefined : this.#backoff.cause;
        if (held !== undefined) throw held;
        const { result } = await this.replica.propose(bytes, deadline);
        this.#starting.until = STARTED;
        this.#timeouts?.answered("writes");
        return this.barrier.isOpen ? result : await this.onceCompared(result, deadline);
      } catch (error) {
        this.#noteFailure("writes", error, deadline, limitMs);
        await this.#beforeRetry(error, deadline, tries, nth, error === held);
      }
    }
  }

  /** Calls `look` once this member has all that was acknowledged. Rejects with `NotDone`. */
  async read<T>(look: (readIndex: number) => T, options: CallOptions): Promise<T> {
    const deadline = this.deadlineOf(options);
    const limitMs = deadline.timeoutMs;
    const checked = (readIndex: number): T => {
      this.#starting.until = STARTED;
      this.#timeouts?.answered("reads");
      if (!this.barrier.isOpen) throw CLOSED;
      return look(readIndex);
    };
    for (let tries = 1; ; tries++) {
      try {
        return await this.replica.read(checked, deadline);
      } catch (error) {
        this.#noteFailure("reads", error, deadline, limitMs);
        await this.#beforeRetry(error, deadline, tries);
      }
    }
  }

  /**
   * Resolves with the result of a command once the barrier no longer holds it back. Rejects with
   * `Unknown` if the result may be wrong, or if the call has to end first.
   */
  async onceCompared<T>(
    result: T,
    options: CallOptions,
    replacements: number = this.barrier.replacements,
  ): Promise<T> {
    const deadline = this.deadlineOf(options);
    const mayWait = (): boolean =>
      deadline.timeoutMs > TIMER_SLACK_MS &&
      deadline.signal?.aborted !== true &&
      this.replica.status().state === "running";
    while (this.barrier.isHeld && mayWait()) await this.#until(this.barrier.opens, deadline);
    const outcome = (): Promise<T> => this.onceCompared(result, noTimeout(undefined), replacements);
    return this.barrier.pass(result, replacements, outcome);
  }

  /** Calls `look` at once. Throws `NotDone` while this member has no state to show. */
  peek<T>(look: () => T): T {
    try {
      return this.replica.peek(look);
    } catch (error) {
      throw this.#callError(error);
    }
  }

  #noteFailure(kind: "writes" | "reads", error: unknown, deadline: Deadline, limitMs: number) {
    if (error instanceof NotCommittedError && isBusy(error.reason)) this.#timeouts?.answered(kind);
    else if (deadline.timeoutMs <= TIMER_SLACK_MS) this.#timeouts?.timedOut(kind, limitMs);
  }

  /**
   * Resolves when it is time for the next attempt. Otherwise rejects for the caller. `nth` is the
   * number of a command, and `isHeld` says that it waits behind others.
   */
  async #beforeRetry(
    error: unknown,
    deadline: Deadline,
    tries: number,
    nth?: number,
    isHeld = false,
  ): Promise<void> {
    if (error instanceof NotDone && error.reason === DIFFERS) return await this.#opened(deadline);
    if (!(error instanceof NotCommittedError)) throw this.#callError(error);
    // The replica itself waits for a leader.
    const isWorthIt = isHeld || isBusy(error.reason) || error.reason === "superseded";
    if (!isWorthIt) throw this.#explained(error);
    // Each pause of an aborted call ends at once, so further attempts would block the event loop.
    if (deadline.signal?.aborted === true)
      throw new NotDone("aborted", `Aborted. ${error.message}`);
    const firstMs = (error.retryAfterMs ?? RETRY_MS) / 2;
    const pauseMs = backoffMs(this.clock, firstMs, RETRY_MS_MAX, tries);
    const turn = nth === undefined ? undefined : this.#backoff.join(nth, error, pauseMs);
    if (turn !== undefined) await this.#until(turn, deadline);
    else await this.replica.pause(Math.min(pauseMs, deadline.timeoutMs), deadline.signal);
    turn?.fire();
    // An attempt without time would turn a certain failure into an unknown outcome.
    if (deadline.timeoutMs <= TIMER_SLACK_MS) throw this.#explained(error);
  }

  /** Also ends with the call and the replica. Calls go on in the order in which they came. */
  async #until(event: Signal, { signal, timeoutMs }: Deadline): Promise<void> {
    const either = new JoinedSignal(event, signal);
    await this.replica.pause(Math.min(timeoutMs, PAUSE_MS_MAX), either);
    either.fire();
  }

  /** Rejects with `NotDone`. */
  async #opened(deadline: Deadline): Promise<void> {
    const { barrier, replica } = this;
    for (let { refusal } = barrier; refusal !== undefined; { refusal } = barrier) {
      const why = refusal.message;
      const { signal, timeoutMs } = deadline;
      if (signal?.aborted === true) throw new NotDone("aborted", `Aborted. ${why}`);
      const { state } = replica.status();
      if (state !== "running") throw new NotDone(state, `The member has stopped. ${why}`);
      if (timeoutMs <= TIMER_SLACK_MS || barrier.isFinal) throw refusal;
      await this.#until(barrier.opens, deadline);
    }
    if (deadline.timeoutMs > TIMER_SLACK_MS) return;
    throw new NotDone(DIFFERS, "This member was comparing its state with the others: try again");
  }

  #callError(error: unknown): unknown {
    stopIfBug(this.replica, error);
    // The replica may keep a result from before an adoption until the caller asks for it.
    const { replacements } = this.barrier;
    return callError(error, async (unknown) => {
      try {
        const { result } = await this.replica.outcome(unknown);
        return await this.onceCompared(result, noTimeout(undefined), replacements);
      } catch (cause) {
        throw this.#callError(cause);
      }
    });
  }

  /** Says why there is no leader, if that is known. */
  #explained(error: NotCommittedError): NotDone {
    const trouble = error.reason === "no-leader" ? this.replica.status().trouble : undefined;
    const detail = trouble && `this member ${trouble}`;
    return new NotDone(error.reason, error.message, { cause: error, detail });
  }
}
