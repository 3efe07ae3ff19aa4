/**
 * Bounds the memory of the locks, jobs and schedules of a process (overload-11). The costs are
 * measured in a process that also runs a cluster of one.
 *
 * What they cost depends on which limit comes first. If it is that of the heap, V8 collects the
 * garbage in time, so little more than the live objects counts. But V8 doesn't know of `ulimit -d`,
 * and then lets its heap grow to four times the live objects.
 */

import { withoutStack } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { OVERLOADED } from "./retry.ts";

/** `lock` and `once` are calls that have yet to get their name, or a place in its queue. */
type Work = "schedule" | "lock" | "once" | "lease";

/** The limit that the process reaches first. */
type Limit = "heap" | "memory";

/**
 * What each kind of work costs in bytes, and how much of the limit may be in use once it is
 * admitted. A schedule needs a call for each run, and a call needs a lease, so each leaves some.
 */
const COSTS: Readonly<Record<Work, Readonly<Record<Limit | "share", number>>>> = {
  schedule: { heap: 8000, memory: 12_000, share: 3 / 4 },
  lock: { heap: 14_000, memory: 40_000, share: 7 / 8 },
  once: { heap: 16_000, memory: 48_000, share: 7 / 8 },
  lease: { heap: 26_000, memory: 64_000, share: 1 },
};
/** A name is in several keys, requests and texts. */
const NAME_COPIES = 8;

/** Unlike an overloaded cluster, this is no reason for the call to try again by itself. */
export class NoWorkMemory extends NotDone {}

/** All handles of a process share one. */
export class WorkMemory {
  readonly #limit: Limit;
  readonly #bytesMax: number;
  /** Thousands of refusals may share it. */
  readonly #message: string;
  #bytes = 0;

  constructor(limit: Limit, bytesMax: number) {
    this.#limit = limit;
    this.#bytesMax = bytesMax;
    const space = `the ${Math.round(bytesMax / 1e6)} MB that this process has for them`;
    const more = limit === "heap" ? "raise --max-old-space-size" : "give the process more memory";
    const remedy = `use fewer at a time, or ${more}`;
    this.#message = `Locks and schedules fill ${space}: ${remedy}`;
  }

  /** Counts the work until the result is first called. Throws `NoWorkMemory`. */
  take(kind: Work, name: string): () => void {
    let bytes = COSTS[kind][this.#limit] + NAME_COPIES * name.length;
    if (this.#bytes + bytes > COSTS[kind].share * this.#bytesMax) {
      throw withoutStack(() => new NoWorkMemory(OVERLOADED, this.#message));
    }
    this.#bytes += bytes;
    return () => {
      this.#bytes -= bytes;
      bytes = 0;
    };
  }
}
