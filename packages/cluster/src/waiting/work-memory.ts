/**
 * Bounds the memory of the locks, jobs and schedules of a process (overload-11). The costs are
 * measured in a cluster of one under `ulimit -d`. They include the member's share, and the garbage
 * that V8 lets accumulate beside the live objects.
 */

import { withoutStack } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { OVERLOADED } from "./retry.ts";

/** `lock` and `once` are calls that have yet to get their name. */
type Work = "schedule" | "lock" | "once" | "lease";

/**
 * What each kind of work costs, and how much of the memory may be in use once it is admitted. A
 * schedule needs a call for each run, and a call needs a lease, so each leaves some for the next.
 */
const COSTS: Readonly<Record<Work, { readonly bytes: number; readonly share: number }>> = {
  schedule: { bytes: 12_000, share: 3 / 4 },
  lock: { bytes: 20_000, share: 7 / 8 },
  once: { bytes: 28_000, share: 7 / 8 },
  lease: { bytes: 40_000, share: 1 },
};
/** A name is in several keys, requests and texts. */
const NAME_COPIES = 8;

/** Unlike an overloaded cluster, this is no reason for the call to try again by itself. */
export class NoWorkMemory extends NotDone {}

/** All handles of a process share one. */
export class WorkMemory {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Counts the work until the result is called, once. Throws `NoWorkMemory`. */
  take(kind: Work, name: string): () => void {
    const bytes = COSTS[kind].bytes + NAME_COPIES * name.length;
    if (this.#bytes + bytes > COSTS[kind].share * this.#bytesMax) {
      const problem = `Locks and schedules fill the ${Math.round(this.#bytesMax / 1e6)} MB that this process has for them`;
      const remedy = "use fewer at a time, or give the process more memory";
      throw withoutStack(() => new NoWorkMemory(OVERLOADED, `${problem}: ${remedy}`));
    }
    this.#bytes += bytes;
    return () => {
      this.#bytes -= bytes;
    };
  }
}
