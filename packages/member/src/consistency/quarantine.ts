/** Keeps callers away from a state that may be wrong (application-15). */

import { firesWithin, JoinedSignal, NotDone, Unknown } from "@holdfast/library";
import type { Clock, Signal } from "@holdfast/replica";
import type { Part } from "./ledger-entries.ts";

/** The `reason` of `NotDone`. */
export const DIFFERS = "differs";

/** `state` is closed whenever `store` is. */
export type Quarantine = Readonly<Record<Part, Barrier>>;

const HELD = "This member is comparing its state with the others: try again";
const REPLACED = "Another state has replaced the one that has computed it";

interface Mode extends Partial<Pick<Barrier, "isFinal" | "isHeld">> {
  /** No other member serves either, even if calls wait. Default: `isFinal`. */
  readonly isEverywhere?: boolean;
}

export class Barrier {
  /** Why it is closed, as a sentence; undefined while it is open. */
  why: string | undefined;
  /** It stays closed until an operator acts, and no other member would serve. Calls don't wait. */
  isFinal = false;
  /** Commands may run, but answers wait for a comparison. It is false while `why` is set. */
  isHeld = false;
  /** Counts the copies that have replaced the part. A result from before one may be undone. */
  replacements = 0;
  #opens = new JoinedSignal();

  /** Fires when the calls that wait have to look again. */
  get opens(): Signal {
    return this.#opens;
  }

  /** Whether answers may leave. */
  get isOpen(): boolean {
    return this.why === undefined && !this.isHeld;
  }

  /** `problem` is the predicate of a sentence about this member. Undefined opens the barrier. */
  set(problem: string | undefined, mode: Mode = {}): void {
    const isHeld = mode.isHeld === true && problem === undefined;
    const { isFinal = false, isEverywhere = isFinal } = mode;
    const isOpening = this.why !== undefined && problem === undefined;
    const isNews = isOpening || isFinal !== this.isFinal || isHeld !== this.isHeld;
    this.why =
      problem && `${isEverywhere ? "This member" : "Use another member, as this one"} ${problem}`;
    this.isFinal = isFinal;
    this.isHeld = isHeld;
    if (!isNews) return;
    const opens = this.#opens;
    this.#opens = new JoinedSignal();
    opens.fire();
  }

  /** Why a read has to wait; undefined if it doesn't. */
  get refusal(): NotDone | undefined {
    if (this.why !== undefined) return new NotDone(DIFFERS, this.why);
    return this.isHeld ? new NotDone("no-answer", HELD) : undefined;
  }

  /** Resolves when `opens` or the signal fires. Undefined while it is open. */
  wait(clock: Clock, signal: Signal | undefined): Promise<unknown> | undefined {
    return this.isOpen ? undefined : firesWithin(clock, this.#opens, { signal });
  }

  /** Throws `NotDone` while it is closed. */
  check(): void {
    if (this.why !== undefined) throw new NotDone(DIFFERS, this.why);
  }

  /**
   * Throws `Unknown` if it has closed since the command with this result was proposed, or if the
   * part was replaced since `replacements` was read. `outcome` waits for an answer that is held.
   */
  pass<T>(result: T, replacements: number, outcome: () => Promise<T>): T {
    const isReplaced = replacements !== this.replacements;
    if (this.isOpen && !isReplaced) return result;
    const why = isReplaced ? REPLACED : (this.why ?? HELD);
    const options = this.isHeld && !isReplaced ? { outcome } : {};
    throw new Unknown(`The command was applied, but its result may be wrong. ${why}`, options);
  }
}
