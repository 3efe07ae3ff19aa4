/**
 * A queue of events in order of time: a heap with four children per node, from which cancelled
 * events are removed in bulk.
 */

import { assert } from "@holdfast/raft";
import type { Timer } from "@holdfast/replica";

/**
 * An event of virtual time. Subclasses such as packets and timers avoid a closure for each event.
 * An event can be scheduled again as soon as it runs.
 */
export abstract class TimedEvent implements Timer {
  /** Virtual time in ms, set when the event is scheduled. */
  declare time: number;
  /** The queue that holds the event. A cancelled event stays in it until it is removed. */
  declare queue: EventQueue | undefined;
  declare isCancelled: boolean;

  /** With more than four subclasses, Node 20 assigns fields much faster than it defines them. */
  constructor() {
    this.time = 0;
    this.queue = undefined;
    this.isCancelled = false;
  }

  abstract run(): void;

  cancel(): void {
    if (this.queue === undefined || this.isCancelled) return;
    this.isCancelled = true;
    this.queue.cancelled();
  }
}

/** Fewer cancelled events than this are not worth removing. */
const REMOVED_MIN = 256;

/** Initial capacity, in events. */
const CAPACITY = 64;

/** Scheduled events, in order of time. */
export class EventQueue {
  readonly #heap: TimedEvent[] = [];
  /**
   * Time and order of each event in the heap, alternating. They are kept in one array because
   * comparing them is most of the work.
   */
  #keys: Float64Array = new Float64Array(2 * CAPACITY);
  /** Number of cancelled events in the heap. */
  #cancelled = 0;

  /** Number of events that will run. */
  get size(): number {
    return this.#heap.length - this.#cancelled;
  }

  /** Number of events in memory, including cancelled ones. At most about twice `size`. */
  get places(): number {
    return this.#heap.length;
  }

  /** Adds an event. Among events of equal time, the one with the smallest `order` runs first. */
  add(event: TimedEvent, time: number, order: number): void {
    assert(event.queue === undefined, "events.add: already scheduled");
    event.queue = this;
    event.time = time;
    this.#heap.push(event);
    const places = this.#heap.length;
    if (2 * places > this.#keys.length) this.#grow();
    this.#rise(event, time, order, places - 1);
  }

  /** Removes and returns the next event up to time `until` that is not cancelled, if any. */
  take(until: number = Number.POSITIVE_INFINITY): TimedEvent | undefined {
    const heap = this.#heap;
    for (;;) {
      const first = heap[0];
      if (first === undefined || first.time > until) return undefined;
      const last = heap.pop() ?? first;
      if (first !== last) this.#sink(last, heap.length, 0);
      first.queue = undefined;
      if (!first.isCancelled) return first;
      first.isCancelled = false;
      this.#cancelled--;
    }
  }

  /** Called by an event when it is cancelled. */
  cancelled(): void {
    this.#cancelled++;
    const heap = this.#heap;
    if (this.#cancelled < REMOVED_MIN || this.#cancelled * 2 < heap.length) return;
    let kept = 0;
    for (const [at, event] of heap.entries()) {
      if (event.isCancelled) {
        event.isCancelled = false;
        event.queue = undefined;
      } else {
        this.#keys.copyWithin(2 * kept, 2 * at, 2 * at + 2);
        heap[kept++] = event;
      }
    }
    heap.length = kept;
    this.#cancelled = 0;
    for (let at = (kept - 2) >> 2; at >= 0; at--) {
      const event = heap[at];
      if (event !== undefined) this.#sink(event, at, at);
    }
  }

  #grow(): void {
    const keys = new Float64Array(2 * this.#keys.length);
    keys.set(this.#keys);
    this.#keys = keys;
  }

  /** Inserts `event` at the free position `from` or above it. */
  #rise(event: TimedEvent, time: number, order: number, from: number): void {
    const heap = this.#heap;
    const keys = this.#keys;
    let at = from;
    while (at > 0) {
      const aboveAt = (at - 1) >> 2;
      const above = heap[aboveAt];
      const aboveTime = keys[2 * aboveAt] ?? 0;
      const aboveOrder = keys[2 * aboveAt + 1] ?? 0;
      if (above === undefined || time > aboveTime) break;
      if (time === aboveTime && order >= aboveOrder) break;
      heap[at] = above;
      keys[2 * at] = aboveTime;
      keys[2 * at + 1] = aboveOrder;
      at = aboveAt;
    }
    heap[at] = event;
    keys[2 * at] = time;
    keys[2 * at + 1] = order;
  }

  /** Inserts `event` at the free position `from` or below it. Its key is read from `keyAt`. */
  #sink(event: TimedEvent, keyAt: number, from: number): void {
    const heap = this.#heap;
    const keys = this.#keys;
    const time = keys[2 * keyAt] ?? 0;
    const order = keys[2 * keyAt + 1] ?? 0;
    let at = from;
    for (;;) {
      const bestAt = this.#firstBelow(at);
      const best = heap[bestAt];
      const bestTime = keys[2 * bestAt] ?? 0;
      const bestOrder = keys[2 * bestAt + 1] ?? 0;
      if (best === undefined || bestTime > time) break;
      if (bestTime === time && bestOrder >= order) break;
      heap[at] = best;
      keys[2 * at] = bestTime;
      keys[2 * at + 1] = bestOrder;
      at = bestAt;
    }
    heap[at] = event;
    keys[2 * at] = time;
    keys[2 * at + 1] = order;
  }

  /** The position of the earliest child. If there are no children, that position is empty. */
  #firstBelow(at: number): number {
    const keys = this.#keys;
    let bestAt = at * 4 + 1;
    const end = Math.min(bestAt + 4, this.#heap.length);
    let bestTime = keys[2 * bestAt] ?? 0;
    for (let i = bestAt + 1; i < end; i++) {
      const time = keys[2 * i] ?? 0;
      if (time > bestTime) continue;
      if (time === bestTime && (keys[2 * i + 1] ?? 0) >= (keys[2 * bestAt + 1] ?? 0)) continue;
      bestAt = i;
      bestTime = time;
    }
    return bestAt;
  }
}
