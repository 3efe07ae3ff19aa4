/** For each key and each range, the writes that later writes of those keys must wait for. */

import type { KeyRange } from "@holdfast/kv";
import { compareBytes, isSingleKey, isWithoutEnd, keyText } from "@holdfast/kv";
import type { Found } from "./survey.ts";

interface Queued {
  /** A later call has a higher number. */
  readonly nth: number;
  /** The keys that the write checks or changes. */
  readonly touched: readonly KeyRange[];
}

export interface WriteQueue<T> {
  readonly keys: KeyRange;
  /** In the order of their calls. A queue ends when its last write leaves. */
  readonly writes: T[];
  /** The writes up to this number were called before a write found out what the key is. */
  checkedUpTo: number;
  /** What that write has read, if the key was hidden. */
  hidden?: Found | undefined;
}

export class WriteQueues<T extends Queued> {
  readonly #ofKeys = new Map<string, WriteQueue<T>>();
  readonly #ofRanges = new Map<string, WriteQueue<T>>();

  get isEmpty(): boolean {
    return this.#ofKeys.size + this.#ofRanges.size === 0;
  }

  /** The queue of exactly these keys. */
  of(keys: KeyRange): WriteQueue<T> | undefined {
    return this.#tableOf(keys).get(nameOf(keys));
  }

  /** A write that is there already stays. */
  add(write: T): void {
    for (const keys of write.touched) {
      const queue = this.of(keys) ?? { keys: copyOf(keys), writes: [], checkedUpTo: 0 };
      const at = countBefore(queue.writes, write);
      if (queue.writes.length === 0) this.#tableOf(keys).set(nameOf(keys), queue);
      if (queue.writes[at] !== write) queue.writes.splice(at, 0, write);
    }
  }

  delete(write: T): void {
    for (const keys of write.touched) {
      const writes = this.of(keys)?.writes ?? [];
      const at = countBefore(writes, write);
      if (writes[at] === write) writes.splice(at, 1);
      if (writes.length === 0) this.#tableOf(keys).delete(nameOf(keys));
    }
  }

  /** The newest of the earlier writes whose keys overlap with the keys of `write`. */
  lastBefore(write: T): T | undefined {
    let last: T | undefined;
    for (const { writes } of this.#overlapping(write)) {
      const one = writes[countBefore(writes, write) - 1];
      if (one !== undefined && one.nth > (last?.nth ?? 0)) last = one;
    }
    return last;
  }

  #overlapping({ touched }: T): readonly WriteQueue<T>[] {
    return touched.flatMap((keys) => {
      const singles = isSingleKey(keys) ? [this.of(keys)] : this.#ofKeys.values();
      return [...singles, ...this.#ofRanges.values()].filter(
        (queue): queue is WriteQueue<T> => queue !== undefined && overlap(queue.keys, keys),
      );
    });
  }

  #tableOf(keys: KeyRange): Map<string, WriteQueue<T>> {
    return isSingleKey(keys) ? this.#ofKeys : this.#ofRanges;
  }
}

/** The range may be a put, and the queue must not keep its value in memory. */
function copyOf({ key, rangeEnd }: KeyRange): KeyRange {
  return { key, rangeEnd };
}

function nameOf(keys: KeyRange): string {
  const { key, rangeEnd } = keys;
  if (rangeEnd === undefined || isSingleKey(keys)) return keyText(key);
  return `${key.length} ${keyText(key)}${keyText(rangeEnd)}`;
}

/** The number of writes in a queue that were called before `write`. */
function countBefore(writes: readonly Queued[], { nth }: Queued): number {
  let [low, high] = [0, writes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((writes[middle]?.nth ?? nth) < nth) low = middle + 1;
    else high = middle;
  }
  return low;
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
