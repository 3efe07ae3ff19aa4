/** Keeps callers away from a state that this member knows to be wrong (application-15). */

import { NotDone, Unknown } from "@holdfast/cluster";
import { firesWithin, JoinedSignal } from "@holdfast/cluster/internal";
import type { Clock, Signal } from "@holdfast/replica";
import type { Part } from "./ledger-entries.ts";

/** The `reason` of `NotDone`. */
export const DIFFERS = "differs";

/** `state` is closed whenever `store` is. */
export type Quarantine = Readonly<Record<Part, Barrier>>;

export class Barrier {
  /** Why it is closed, as a sentence; undefined while it is open. */
  why: string | undefined;
  #opens = new JoinedSignal();

  /** Fires when it opens next. */
  get opens(): Signal {
    return this.#opens;
  }

  /** `problem` is the predicate of a sentence about this member. Undefined opens the barrier. */
  set(problem: string | undefined): void {
    const isOpening = this.why !== undefined && problem === undefined;
    this.why = problem && `Use another member, as this one ${problem}`;
    if (!isOpening) return;
    const opens = this.#opens;
    this.#opens = new JoinedSignal();
    opens.fire();
  }

  /** Resolves once it has opened, or the signal has fired. Undefined if it is open. */
  wait(clock: Clock, signal: Signal | undefined): Promise<unknown> | undefined {
    return this.why === undefined ? undefined : firesWithin(clock, this.#opens, { signal });
  }

  /** Throws `NotDone` while it is closed. */
  check(): void {
    if (this.why !== undefined) throw new NotDone(DIFFERS, this.why);
  }

  /** Throws `Unknown` if it has closed while the command with this result was in flight. */
  pass<T>(result: T): T {
    if (this.why === undefined) return result;
    throw new Unknown(`The command was applied, but its result may be wrong. ${this.why}`);
  }
}
