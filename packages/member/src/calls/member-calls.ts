/** Brings commands into the log, and turns the ways in which that ends into those for callers. */

import {
  type CallOptions,
  callError,
  Deadline,
  gaveUp,
  isBusy,
  JoinedSignal,
  lacksFormat,
  NotDone,
  noTimeout,
  type WindowSlot,
  whileMembersAreOld,
} from "@holdfast/library";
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
const OVERTAKEN =
  "A later write has gone ahead while this member's state was out of service: call it again";
/** Makes a read wait for the barrier, which then says why. */
const CLOSED = new NotDone(DIFFERS, "");

/** What commands have in common that keep their order, although their barriers may differ. */
export interface WriteLane {
  readonly backoff: Backoff;
  /** The numbers of the last command, and of the latest one that has reached the replica. */
  count: number;
  sent: number;
}

/** Of a command that has to wait. */
interface Place {
  readonly lane: WriteLane;
  readonly nth: number;
  readonly slot: WindowSlot | undefined;
  /** It waits behind others. */
  readonly isHeld: boolean;
}

export class MemberCalls {
  readonly replica: MemberReplica;
  readonly clock: Clock;
  readonly barrier: Barrier;
  /** Shared with the copies from `behind`. The first call that succeeds ends it. */
  readonly #starting: { until: number };
  /** For the commands that bring none. */
  readonly #lane: WriteLane;
  readonly #timeouts: CallTimeouts | undefined;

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
    this.#lane = { backoff: new Backoff(replica), count: 0, sent: 0 };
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
    return this.#lane.backoff.cause !== undefined;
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

  /**
   * Resolves with the result of the command. Rejects with `NotDone` or `Unknown`. With `ordered`,
   * it never takes effect after a later command of that lane. It frees `slot` while the barrier
   * holds it up, because the writes of keys go on then.
   */
  async propose(
    bytes: Uint8Array,
    options: CallOptions,
    ordered?: WriteLane,
    slot?: WindowSlot,
  ): Promise<unknown> {
    const deadline = this.deadlineOf(options);
    const limitMs = deadline.timeoutMs;
    if (limitMs === 0) throw gaveUp(deadline, "Its time had run out before it was sent");
    const lane = ordered ?? this.#lane;
    const nth = ++lane.count;
    for (let tries = 1; ; tries++) {
      let held: NotCommittedError | undefined;
      try {
        this.barrier.check();
        const { signal, timeoutMs } = deadline;
        held = signal?.aborted === true ? undefined : lane.backoff.cause;
        if (held !== undefined) throw held;
        lane.sent = Math.max(lane.sent, nth);
        const isOrdered = lane === ordered;
        const { result } = await this.replica.propose(bytes, { signal, timeoutMs, isOrdered });
        this.#starting.until = STARTED;
        this.#timeouts?.answered("writes");
        if (this.barrier.isOpen) return result;
        slot?.free();
        return await this.onceCompared(result, deadline);
      } catch (error) {
        this.#noteFailure("writes", error, deadline, limitMs);
        await this.#beforeRetry(error, deadline, tries, {
          lane,
          nth,
          slot,
          isHeld: error === held,
        });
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
   * Resolves once this member has applied the entry of that cluster format. Rejects with `NotDone`.
   * A client's call has no deadline here, so it is sent back after a while, and comes again.
   */
  untilFormat(format: number, options: CallOptions): Promise<void> {
    const deadline = this.deadlineOf(options);
    const { signal, timeoutMs } = deadline;
    const hasDeadline = Number.isFinite(timeoutMs);
    const patience = hasDeadline ? deadline : this.deadlineOf({ signal, timeoutMs: RETRY_MS_MAX });
    return whileMembersAreOld(this.clock, patience, async () => {
      await this.read(() => {}, deadline);
      if (this.replica.format < format) throw lacksFormat();
    });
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
   * Resolves when it is time for the next attempt. Otherwise rejects for the caller.
   */
  async #beforeRetry(
    error: unknown,
    deadline: Deadline,
    tries: number,
    place?: Place,
  ): Promise<void> {
    if (error instanceof NotDone && error.reason === DIFFERS)
      return await this.#openedFor(place, deadline);
    if (!(error instanceof NotCommittedError)) throw this.#callError(error);
    // The replica itself waits for a leader.
    const isWorthIt = place?.isHeld || isBusy(error.reason) || error.reason === "superseded";
    if (!isWorthIt) throw this.#explained(error);
    // Each pause of an aborted call ends at once, so further attempts would block the event loop.
    if (deadline.signal?.aborted === true)
      throw new NotDone("aborted", `Aborted. ${error.message}`);
    const firstMs = (error.retryAfterMs ?? RETRY_MS) / 2;
    const pauseMs = backoffMs(this.clock, firstMs, RETRY_MS_MAX, tries);
    const turn = place?.lane.backoff.join(place.nth, error, pauseMs);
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

  /** The writes of keys have another barrier, so they may pass a command that waits here. */
  async #openedFor(place: Place | undefined, deadline: Deadline): Promise<void> {
    place?.slot?.free();
    await this.#opened(deadline);
    const isOvertaken = place && place.lane !== this.#lane && place.lane.sent > place.nth;
    if (isOvertaken) throw new NotDone(DIFFERS, OVERTAKEN);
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
