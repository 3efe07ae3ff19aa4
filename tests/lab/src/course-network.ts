/**
 * The course's simulated network: it loses, delays and reorders calls, and counts them for the
 * table.
 */

import type { NodeId } from "@holdfast/raft";
import type { Random, SleepingClock, TraceHash } from "@holdfast/virtual";

/** One direction between two servers, until the caller restarts. */
export interface End {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Calls fail while this is false, as it is at first. */
  enabled: boolean;
}

/** Answers calls: a server from one start to the next. */
export interface CallTarget {
  /**
   * Handles one call. `reply` may be called once, at any time, or never. The returned function is
   * called when the caller no longer waits for the reply.
   */
  handle(from: NodeId, request: Uint8Array, reply: (bytes: Uint8Array) => void): () => void;
}

/** Called with the reply, or with undefined if the call failed. The caller can't tell why. */
export type CallDone = (reply: Uint8Array | undefined) => void;

interface Call {
  readonly end: End;
  readonly target: CallTarget;
  // The settings of the network when the call was made.
  readonly isReliable: boolean;
  readonly isReordering: boolean;
  readonly done: CallDone;
}

/** Interval at which a waiting call checks that its server is still there, in ms. */
const CHECK_MS = 100;

export class CourseNetwork {
  isReliable = true;
  /** Calls that reach no server fail after up to 7 s instead of 0.1 s. */
  hasLongDelays = false;
  /** Two thirds of the replies are delayed by 0.2 to 2.2 s. */
  hasLongReordering = false;
  /** Number of calls made, including those that failed. */
  callCount = 0;
  /** Size of all requests sent and all replies delivered. */
  byteCount = 0;
  readonly #clock: SleepingClock;
  readonly #random: Random;
  readonly #trace: TraceHash;
  readonly #servers = new Map<NodeId, { target: CallTarget; calls: number }>();
  #isOpen = true;

  constructor(options: {
    readonly clock: SleepingClock;
    readonly random: Random;
    readonly trace: TraceHash;
  }) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.#trace = options.trace;
  }

  end(from: NodeId, to: NodeId): End {
    return { from, to, enabled: false };
  }

  /** Adds a server that has started. Its count of calls begins at 0. */
  register(id: NodeId, target: CallTarget): void {
    this.#servers.set(id, { target, calls: 0 });
  }

  /** Removes a server. Calls to it fail. */
  remove(id: NodeId): void {
    this.#servers.delete(id);
  }

  /** Calls that reached a server since it was registered. */
  callsTo(id: NodeId): number {
    return this.#servers.get(id)?.calls ?? 0;
  }

  /** From now on every new call fails at once and is not counted. */
  shutDown(): void {
    this.#isOpen = false;
  }

  call(end: End, request: Uint8Array, done: CallDone): void {
    if (!this.#isOpen) {
      this.#clock.soon(() => done(undefined));
      return;
    }
    this.callCount++;
    this.byteCount += request.length;
    this.#trace.note(end.from * 256 + end.to);
    this.#trace.noteBytes(request);
    this.#clock.soon(() => this.#take(end, request, done));
  }

  #take(end: End, request: Uint8Array, done: CallDone): void {
    const target = this.#servers.get(end.to)?.target;
    if (!end.enabled || target === undefined) {
      const delayMs = this.#random.below(this.hasLongDelays ? 7000 : 100);
      this.#clock.setTimer(delayMs, () => done(undefined));
      return;
    }
    const call: Call = {
      end,
      target,
      isReliable: this.isReliable,
      isReordering: this.hasLongReordering,
      done,
    };
    if (call.isReliable) {
      this.#deliver(call, request);
      return;
    }
    this.#clock.setTimer(this.#random.below(27), () => {
      if (this.#random.chance(100, 1000)) done(undefined);
      else this.#deliver(call, request);
    });
  }

  /**
   * Delivers the request to the server that was registered when the call was made, even if it has
   * been replaced since.
   */
  #deliver(call: Call, request: Uint8Array): void {
    const server = this.#servers.get(call.end.to);
    if (server?.target === call.target) server.calls++;
    let isWaiting = true;
    const check = (): void => {
      if (!this.#isGone(call)) {
        timer = this.#clock.setTimer(CHECK_MS, check);
        return;
      }
      isWaiting = false;
      forget();
      call.done(undefined);
    };
    let timer = this.#clock.setTimer(CHECK_MS, check);
    const forget = call.target.handle(call.end.from, request, (reply) => {
      if (!isWaiting) return;
      isWaiting = false;
      timer.cancel();
      this.#answer(call, reply);
    });
  }

  #answer(call: Call, reply: Uint8Array): void {
    // Drop the reply of a server that is gone: what it acknowledges may be lost.
    const isLost = this.#isGone(call) || (!call.isReliable && this.#random.chance(100, 1000));
    if (isLost) {
      this.#clock.soon(() => call.done(undefined));
      return;
    }
    if (call.isReordering && this.#random.chance(600, 900)) {
      const delayMs = 200 + this.#random.below(1 + this.#random.below(2000));
      this.#clock.setTimer(delayMs, () => this.#arrive(call, reply));
      return;
    }
    this.#clock.soon(() => this.#arrive(call, reply));
  }

  #arrive(call: Call, reply: Uint8Array): void {
    this.byteCount += reply.length;
    this.#trace.note(call.end.to * 256 + call.end.from);
    this.#trace.noteBytes(reply);
    call.done(reply);
  }

  #isGone(call: Call): boolean {
    return !call.end.enabled || this.#servers.get(call.end.to)?.target !== call.target;
  }
}
