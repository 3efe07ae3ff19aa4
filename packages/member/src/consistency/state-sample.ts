/**
 * The hashes of the state, or of a part of it, that the record of answers keeps (application-19).
 * Commands wait while they are computed, so hashing is limited to a share of the time.
 */

import type { ApplicationMachine } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { digestSmall, type Marks } from "./state-digest.ts";

/** Hashes in the order of their names, which a faithful replay arrives at by itself. */
export interface Hashes {
  /** The entry after which they were computed; 0 if there are none. */
  readonly index: Index;
  readonly values: readonly number[];
}

const NONE: Hashes = { index: 0, values: [] };
/** Hashing gets this much time at once, and this share in the long run. */
const BURST_MS = 25;
const SHARE = 0.02;

export class StateSample {
  latest: Hashes = NONE;
  readonly #application: ApplicationMachine;
  readonly #clock: Clock;
  readonly #pick: ((state: object) => object) | undefined;
  /** When the time for the hashes so far has been earned. */
  #paidAt = Number.NEGATIVE_INFINITY;
  #isTooLarge = false;

  constructor(application: ApplicationMachine, clock: Clock, pick?: (state: object) => object) {
    this.#application = application;
    this.#clock = clock;
    this.#pick = pick;
  }

  /** The state comes from elsewhere now. */
  reset(): void {
    this.latest = NONE;
    this.#isTooLarge = false;
  }

  /** Hashes the state of this entry, if it is urgent or there is time. Returns whether it has. */
  take(index: Index, isUrgent = false): boolean {
    const began = this.#clock.now();
    const isInDebt = (this.#paidAt - began) * SHARE > BURST_MS;
    if (this.#isTooLarge || (isInDebt && !isUrgent)) return false;
    const marks = this.marks();
    this.#paidAt = Math.max(this.#paidAt, began) + (this.#clock.now() - began) / SHARE;
    if (marks === undefined) this.#isTooLarge = true;
    else this.latest = { index, values: [...marks.values()] };
    return marks !== undefined;
  }

  /** Undefined if that would take more than one slice. */
  marks(): Marks | undefined {
    const { current, timers, records, logVersion } = this.#application;
    // A machine that the log hasn't reached yet was perhaps not there when the record was written.
    const state = current.version.isPlain && logVersion > 0 ? current.value : {};
    try {
      const marks = new Map<string, number>().set("the timers", timers.digest);
      if (records.count > 0) marks.set("the idempotency keys", records.digest);
      return digestSmall(this.#pick?.(state) ?? state, marks);
    } catch {
      // A getter or a proxy has thrown. The checks report that the state can't be stored.
      return undefined;
    }
  }
}
