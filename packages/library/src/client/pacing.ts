/** Sends the calls of a client no faster than the cluster answers them (overload-1). */

import { NotDone } from "../errors.ts";
import { CallWindow, type WindowSlot } from "../waiting/call-window.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { CALLS_MAX, type Calls, tooManyCalls } from "./calls.ts";
import type { MemberLinkOptions } from "./link-events.ts";
import type { Call } from "./waiting-call.ts";

type Send = (deadline: Deadline, slot?: WindowSlot) => Promise<unknown>;

/** A late call that was sent within this time after a late answer continues its series. */
const GAP_MS = 2000;
/** Slowness is reported again only after this time without a late answer. */
const REPEAT_MS = 60_000;
/** A call that is sent has several more copies, so further ones wait with only their input. */
const SENT_BYTES_MAX = 32 << 20;

export class Pacing {
  readonly #calls: Calls;
  readonly #observe: MemberLinkOptions["observe"];
  /** The program's commands and writes of keys share a window, which keeps their order. */
  readonly #writes: CallWindow;
  /** Locks and jobs don't wait for those. */
  readonly #commands: CallWindow;
  /** Reads have their own window, as they go on while the disks are slow. */
  readonly #reads: CallWindow;
  /** The times of the first and the last late answer of the current series. */
  #firstLateAt = 0;
  #lastLateAt = Number.NEGATIVE_INFINITY;
  #isReported = false;
  #restartedAt = Number.NEGATIVE_INFINITY;

  constructor(calls: Calls, observe: MemberLinkOptions["observe"]) {
    this.#calls = calls;
    this.#observe = observe;
    const options = {
      bytesMax: SENT_BYTES_MAX,
      outage: () => {
        if (calls.link.isConnected) return undefined;
        const [message, detail] = calls.whyLate;
        return new NotDone("no-answer", message, { detail });
      },
      onLate: (sentAt: number) => this.#noteLate(sentAt),
    };
    this.#writes = new CallWindow(calls.clock, options);
    this.#commands = new CallWindow(calls.clock, options);
    this.#reads = new CallWindow(calls.clock, options);
  }

  /** Calls `send` in the order of the calls. Rejects with `NotDone` if the turn comes too late. */
  command(call: Call, options: CallOptions, send: Send): Promise<unknown> {
    return this.#run(call[0] === "execute" ? this.#commands : this.#writes, call, options, send);
  }

  /** Like `Calls.call`. */
  read(call: Call, options: CallOptions): Promise<unknown> {
    return this.#run(this.#reads, call, options, (deadline, slot) =>
      this.#calls.call(() => call, deadline, false, slot?.free),
    );
  }

  /** The calls so far have waited for the member to start, which doesn't show that it is slow. */
  noteRestart(): void {
    this.#restartedAt = this.#calls.clock.now();
  }

  /** Sends the calls that wait, because the client closes. */
  end(): void {
    this.#writes.open();
    this.#commands.open();
    this.#reads.open();
  }

  #run(
    window: CallWindow,
    args: readonly unknown[],
    options: CallOptions,
    send: Send,
  ): Promise<unknown> {
    const deadline = new Deadline(this.#calls.clock, options);
    // These renew leases, which must outlast an overload (overload-3).
    if (deadline.hedgeMs !== undefined) return send(deadline);
    if (window.size >= CALLS_MAX) return Promise.reject(tooManyCalls());
    let bytes = 0;
    for (const one of args) if (one instanceof Uint8Array) bytes += one.length;
    return window.run(deadline, (slot) => send(deadline, slot), bytes);
  }

  /** An election makes the calls in flight late, but not those that are sent after it. */
  #noteLate(sentAt: number): void {
    if (sentAt < this.#restartedAt) return;
    const now = this.#calls.clock.now();
    if (now > this.#lastLateAt + REPEAT_MS) this.#isReported = false;
    if (sentAt > this.#lastLateAt + GAP_MS) this.#firstLateAt = now;
    this.#lastLateAt = now;
    const { member } = this.#calls.link;
    if (this.#isReported || sentAt < this.#firstLateAt || member === undefined) return;
    this.#isReported = true;
    this.#observe?.({ kind: "slow", member });
  }
}
