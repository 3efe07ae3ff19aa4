/**
 * Keeps the writes of a process in the order of their calls. The port does that for single
 * commands. A write that may need several must not be overtaken, so later ones for its keys wait.
 */

import type { KeyRange } from "@holdfast/kv";
import { compareBytes, isSingleKey, isWithoutEnd, keyText } from "@holdfast/kv/internal";
import type { Clock } from "@holdfast/replica";
import { Chain, Link } from "@holdfast/replica/internal";
import { type CallOptions, gaveUp } from "../waiting/deadline.ts";
import { settles } from "../waiting/signals.ts";

interface Barrier {
  readonly keys: KeyRange;
  /** Never rejects. */
  readonly ended: Promise<unknown>;
}

export class WriteOrder {
  readonly #clock: Clock;
  readonly #pending = new Chain<Promise<unknown>>();
  /** The last one for each single key, and all for ranges. */
  readonly #byKey = new Map<string, Barrier>();
  readonly #ranges = new Set<Barrier>();
  #onSuccess: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `write` when no earlier write is in its way. Rejects with `NotDone` if that is late. */
  run<T>(
    touched: readonly KeyRange[],
    { isSimple, limits }: { readonly isSimple: boolean; readonly limits: CallOptions },
    write: () => Promise<T>,
  ): Promise<T> {
    const hasBarriers = this.#byKey.size + this.#ranges.size > 0;
    const before = hasBarriers ? touched.flatMap((keys) => this.#barriersFor(keys)) : [];
    const written = before.length === 0 ? write() : this.#after(before, limits).then(write);
    const end = (outcome: unknown): void => {
      this.#pending.delete(link);
      if (this.#onSuccess !== undefined && !(outcome instanceof Error)) this.#onSuccess();
    };
    const ended: Promise<unknown> = written.then(end, end);
    const link = new Link(ended);
    this.#pending.add(link);
    if (isSimple && before.length === 0) return written;
    // It may give up before they end.
    const all = Promise.all([ended, ...before]).then(() => {});
    for (const keys of touched) this.#add({ keys, ended: all });
    return written;
  }

  /**
   * Resolves when the pending writes have ended, and calls `onSuccess` for each that succeeds.
   * Returns undefined if there are none.
   */
  drained(onSuccess: () => void): Promise<unknown> | undefined {
    this.#onSuccess = onSuccess;
    return this.#pending.size > 0 ? Promise.all(this.#pending) : undefined;
  }

  async #after(before: readonly Promise<unknown>[], limits: CallOptions): Promise<void> {
    if (await settles(this.#clock, Promise.all(before), limits)) return;
    throw gaveUp(limits, "An earlier write of these keys has no answer yet: try again");
  }

  #barriersFor(keys: KeyRange): Promise<unknown>[] {
    const singles = isSingleKey(keys) ? [this.#byKey.get(keyText(keys.key))] : this.#byKey.values();
    return [...singles, ...this.#ranges].flatMap((one) =>
      one !== undefined && overlap(one.keys, keys) ? [one.ended] : [],
    );
  }

  #add(barrier: Barrier): void {
    if (!isSingleKey(barrier.keys)) {
      this.#ranges.add(barrier);
      void barrier.ended.then(() => this.#ranges.delete(barrier));
      return;
    }
    const name = keyText(barrier.keys.key);
    this.#byKey.set(name, barrier);
    void barrier.ended.then(() => this.#byKey.get(name) === barrier && this.#byKey.delete(name));
  }
}

function overlap(one: KeyRange, other: KeyRange): boolean {
  return reaches(one, other.key) && reaches(other, one.key);
}

/** Whether the range ends at this key or later. */
function reaches(keys: KeyRange, key: Uint8Array): boolean {
  const { rangeEnd } = keys;
  if (rangeEnd === undefined || isSingleKey(keys)) return compareBytes(keys.key, key) >= 0;
  return isWithoutEnd(keys) || compareBytes(rangeEnd, key) > 0;
}
