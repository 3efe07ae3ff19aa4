/** Ends each call at the deadline that its client has set with `grpc-timeout`. */

import type { Clock } from "@holdfast/replica";
import { Alarm, Chain, Link } from "@holdfast/replica";
import { deadlineExceeded, type RpcError } from "../service/rpc-error.ts";
import type { Call } from "./call.ts";

/** Between two scans of the calls, at least. */
const SCAN_MS = 10;

interface Timed {
  readonly call: Call;
  readonly onLate: ((error: RpcError) => void) | undefined;
}

/** Most calls have a deadline and end long before it, so they share one timer. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #calls = new Chain<Timed>();
  readonly #alarm: Alarm;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#alarm = new Alarm(clock, () => this.#scan());
  }

  /**
   * Fails the call at its deadline. `onLate` can answer the client then, as the method may need
   * longer to return, or may still wait for its request. Only the first `add` of a call counts.
   */
  add(call: Call, onLate?: Timed["onLate"]): void {
    if (call.deadline === undefined || call.isTimed || call.signal.aborted) return;
    const link = new Link({ call, onLate });
    call.isTimed = true;
    this.#calls.add(link);
    call.signal.addEventListener("abort", () => this.#calls.delete(link));
    this.#alarm.by(this.#clock.now() + call.deadline.timeoutMs);
  }

  close(): void {
    this.#alarm.stop();
  }

  #scan(): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { call, onLate } of [...this.#calls]) {
      if (call.isLate) {
        const error = deadlineExceeded();
        call.fail(error);
        onLate?.(error);
      } else nextMs = Math.min(nextMs, call.deadline?.timeoutMs ?? nextMs);
    }
    if (Number.isFinite(nextMs)) this.#alarm.by(this.#clock.now() + Math.max(nextMs, SCAN_MS));
  }
}
