/** The commands that a machine has scheduled, in the order in which they are due. */

import { Hash } from "../values/hash.ts";

export interface Scheduled {
  readonly key: string;
  /** Log time, in ms. */
  readonly dueAt: number;
  /** The command with its input, from `encodeCall`. */
  readonly call: Uint8Array;
  /** Only if the input has shared objects: the result of `digestOf` for a call without any. */
  readonly digest?: number | undefined;
}

interface Queued extends Scheduled {
  /** Timers that are due together fire in the order in which they were set. */
  readonly nth: number;
}

/** Limits the work of `soonest`. */
const LOOKS_MAX = 500;
/** How far the clocks of members may differ. */
const SKEW_MS = 1000;

/**
 * `at.date` for a timer (application-18). `planned` is the date of the command that has set it plus
 * the delay. A timer for midnight mustn't see the day before because another clock lags a little.
 */
export function firingDate(planned: number, now: number = planned): number {
  return planned - now > SKEW_MS ? now : Math.max(planned, now);
}

export class Timers {
  /** A sum over all timers, for comparing members. */
  digest = 0;
  /** When the first timer is due, in log time. */
  deadline: number = Number.POSITIVE_INFINITY;
  /** In the order in which they were set. */
  readonly #byKey = new Map<string, Queued>();
  /** A binary heap. It may contain timers that were canceled, but never at the top. */
  #heap: Queued[] = [];
  #count = 0;

  constructor(all: readonly Scheduled[] = []) {
    for (const timer of all) this.set(timer);
  }

  get size(): number {
    return this.#byKey.size;
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** The timers that are due first, in order: `count`, or fewer among very many canceled ones. */
  soonest(count: number): Scheduled[] {
    const found: Scheduled[] = [];
    const heap = this.#heap;
    // Places in the heap whose parents have been looked at, the earliest one last.
    const places = heap.length > 0 ? [0] : [];
    for (let looks = 0; looks < LOOKS_MAX && found.length < count; looks++) {
      const at = places.pop();
      if (at === undefined) break;
      const timer = heap[at] as Queued;
      if (this.#byKey.get(timer.key) === timer) found.push(timer);
      for (const child of [2 * at + 1, 2 * at + 2].filter((place) => place < heap.length)) {
        const isLater = (place: number): boolean =>
          compare(heap[place] as Queued, heap[child] as Queued) > 0;
        places.splice(places.findLastIndex(isLater) + 1, 0, child);
      }
    }
    return found;
  }

  /** What the constructor takes. */
  all(): Scheduled[] {
    return Array.from(this.#byKey.values(), ({ key, dueAt, call, digest }) =>
      digest === undefined ? { key, dueAt, call } : { key, dueAt, call, digest },
    );
  }

  /** In the order in which they fire. */
  sorted(): Scheduled[] {
    return [...this.#byKey.values()].sort(compare);
  }

  set({ key, dueAt, call, digest }: Scheduled): void {
    this.cancel(key);
    const timer = { key, dueAt, call, digest, nth: this.#count++ };
    this.#byKey.set(key, timer);
    this.digest ^= digestOf(timer);
    const heap = this.#heap;
    let at = heap.length;
    for (; at > 0; at = (at - 1) >> 1) {
      const parent = heap[(at - 1) >> 1] as Queued;
      if (compare(parent, timer) < 0) break;
      heap[at] = parent;
    }
    heap[at] = timer;
    this.deadline = Math.min(this.deadline, dueAt);
  }

  cancel(key: string): boolean {
    const timer = this.#byKey.get(key);
    if (timer === undefined) return false;
    this.#byKey.delete(key);
    this.digest ^= digestOf(timer);
    // A sorted array is a heap. This keeps the canceled timers from filling the memory.
    if (this.#heap.length > 2 * this.#byKey.size) {
      this.#heap = [...this.#byKey.values()].sort(compare);
    }
    for (let [top] = this.#heap; top && this.#byKey.get(top.key) !== top; [top] = this.#heap) {
      this.#dropTop();
    }
    this.deadline = this.#heap[0]?.dueAt ?? Number.POSITIVE_INFINITY;
    return true;
  }

  /** Removes and returns the first timer, if it is due at this log time. */
  takeDue(time: number): Scheduled | undefined {
    const [top] = this.#heap;
    if (top === undefined || top.dueAt > time) return undefined;
    this.cancel(top.key);
    return top;
  }

  #dropTop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      const right = heap[child + 1];
      if (right !== undefined && compare(right, heap[child] as Queued) < 0) child++;
      if (compare(last, heap[child] as Queued) < 0) break;
      heap[at] = heap[child] as Queued;
      at = child;
    }
    heap[at] = last;
  }
}

function compare(one: Queued, other: Queued): number {
  return one.dueAt - other.dueAt || one.nth - other.nth;
}

/** The hash by which members compare a timer. */
export function digestOf({ key, dueAt, call, digest }: Scheduled): number {
  return digest ?? new Hash().text(key).number(dueAt).bytes(call).value;
}
