/**
 * Admits writes of data only while the members have space for them (space-10).
 *
 * Most shortages end with the next snapshot, so a write first waits, which slows writers down to
 * the speed of the disk. If the shortage lasts, the write is refused. Deletes need no space
 * here, but they wait behind earlier writes, because the writes of a caller keep their order.
 */

import { type Deadline, gaveUp, NotDone } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";

interface Waiter {
  readonly bytes: number;
  readonly deadline: Deadline;
  /** The length of a shortage from which on this write no longer waits. */
  readonly patienceMs: number;
  readonly resolve: (bytes: number) => void;
  readonly reject: (error: Error) => void;
}

const PATIENCE_MS_MAX = 10_000;
const POLL_MS = 20;

export class WriteGate {
  /** For the writes in flight. A single write may be larger. */
  bytesMax: number = Number.POSITIVE_INFINITY;
  /** Why no data may be written, and since when. */
  shortage: { readonly text: string; readonly since: number } | undefined;
  /** The size of the latest write of data. */
  wantedBytes = 0;
  readonly #clock: Clock;
  #waiters: Waiter[] = [];
  #bytes = 0;
  #isPolling = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns `bytes`, or a promise of them if the write must wait. They are 0 if it has no data.
   * Pass them to `leave` at the end of the write. Rejects with `NotDone`.
   */
  enter(bytes: number, deadline: Deadline): number | Promise<number> {
    if (bytes > 0) this.wantedBytes = bytes;
    if (this.#waiters.length === 0 && this.#take(bytes)) return bytes;
    const patienceMs = Math.min(deadline.timeoutMs / 2, PATIENCE_MS_MAX);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ bytes, deadline, patienceMs, resolve, reject });
      this.#poll();
    });
  }

  leave(bytes: number): void {
    this.#bytes -= bytes;
    assert(this.#bytes >= 0, "write gate: more has left than has entered");
    // Within this turn, a new write could overtake one that has been admitted and not yet resumed.
    if (this.#waiters.length > 0) this.#clock.soon(() => this.#admit());
  }

  /** The member closes. */
  end(): void {
    this.shortage = undefined;
    this.bytesMax = Number.POSITIVE_INFINITY;
    for (const { reject } of this.#waiters.splice(0))
      reject(new NotDone("closed", "The member has closed"));
  }

  #take(bytes: number): boolean {
    const fits = this.#bytes === 0 || this.#bytes + bytes <= this.bytesMax;
    if (bytes > 0 && (this.shortage !== undefined || !fits)) return false;
    this.#bytes += bytes;
    return true;
  }

  #admit(): void {
    const count = this.#waiters.findIndex(({ bytes }) => !this.#take(bytes));
    const admitted = this.#waiters.splice(0, count < 0 ? this.#waiters.length : count);
    for (const { resolve, bytes } of admitted) resolve(bytes);
  }

  #poll(): void {
    if (this.#isPolling || this.#waiters.length === 0) return;
    this.#isPolling = true;
    this.#clock.setTimer(POLL_MS, () => {
      this.#isPolling = false;
      this.#refuse();
      this.#admit();
      this.#poll();
    });
  }

  #refuse(): void {
    const { text = "", since = Number.POSITIVE_INFINITY } = this.shortage ?? {};
    const lastedMs = this.#clock.now() - since;
    // A delete is the remedy, so the writes before it give up when its own patience ends.
    const urgent = this.#waiters.findLastIndex(
      ({ bytes, patienceMs }) => bytes === 0 && lastedMs >= patienceMs,
    );
    this.#waiters = this.#waiters.filter(({ bytes, deadline, patienceMs, reject }, at) => {
      if (deadline.signal?.aborted === true) reject(gaveUp(deadline, ""));
      else if (bytes > 0 && (lastedMs >= patienceMs || at < urgent))
        reject(new NotDone("no-space", `No space for this write, because ${text}`));
      else if (deadline.timeoutMs <= POLL_MS)
        reject(new NotDone("overloaded", "Earlier writes are still being saved: try again"));
      else return true;
      return false;
    });
  }
}
