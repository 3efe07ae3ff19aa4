/** Ends each call at the deadline that its client has set with `grpc-timeout`. */

import type { Clock } from "@holdfast/replica";
import { Alarm, Chain, Link } from "@holdfast/replica/internal";
import { deadlineExceeded } from "../service/rpc-error.ts";
import type { Call } from "./call.ts";

/** Between two scans of the calls, at least. */
const SCAN_MS = 10;

/** Most calls have a deadline and end long before it, so they share one timer. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #calls = new Chain<Call>();
  readonly #alarm: Alarm;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#alarm = new Alarm(clock, () => this.#scan());
  }

  /** Pass the result to `delete` at the end of the call. */
  add(call: Call): Link<Call> | undefined {
    if (call.deadline === undefined) return undefined;
    const link = new Link(call);
    this.#calls.add(link);
    this.#alarm.by(this.#clock.now() + call.deadline.timeoutMs);
    return link;
  }

  delete(link: Link<Call> | undefined): void {
    if (link !== undefined) this.#calls.delete(link);
  }

  close(): void {
    this.#alarm.stop();
  }

  #scan(): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const call of [...this.#calls]) {
      if (call.isLate) call.fail(deadlineExceeded());
      else nextMs = Math.min(nextMs, call.deadline?.timeoutMs ?? nextMs);
    }
    if (Number.isFinite(nextMs)) this.#alarm.by(this.#clock.now() + Math.max(nextMs, SCAN_MS));
  }
}
