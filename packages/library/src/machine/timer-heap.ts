/** A binary heap of timers. It may contain timers that were canceled, but never at the top. */

/** Limits the work of `first`. */
const LOOKS_MAX = 500;

export class TimerHeap<T> {
  /** The timers that haven't been canceled. */
  size = 0;
  readonly #compare: (one: T, other: T) => number;
  readonly #isLive: (timer: T) => boolean;
  #heap: T[] = [];

  constructor(compare: (one: T, other: T) => number, isLive: (timer: T) => boolean) {
    this.#compare = compare;
    this.#isLive = isLive;
  }

  get top(): T | undefined {
    return this.#heap[0];
  }

  add(timer: T): void {
    this.size++;
    this.putBack(timer);
  }

  /** Call it once a timer is no longer live. */
  noteCanceled(): void {
    this.size--;
    // A sorted array is a heap. This keeps the canceled timers from filling the memory.
    if (this.#heap.length > 2 * this.size)
      this.#heap = this.#heap.filter(this.#isLive).sort(this.#compare);
    this.#dropCanceled();
  }

  /** Hides the top until `putBack` gets it. */
  setAside(): void {
    this.#dropTop();
    this.#dropCanceled();
  }

  putBack(timer: T): void {
    const heap = this.#heap;
    let at = heap.length;
    for (; at > 0; at = (at - 1) >> 1) {
      const parent = heap[(at - 1) >> 1] as T;
      if (this.#compare(parent, timer) < 0) break;
      heap[at] = parent;
    }
    heap[at] = timer;
  }

  /** The first timers, in order: `count`, or fewer among very many canceled ones. */
  first(count: number): T[] {
    const found: T[] = [];
    const heap = this.#heap;
    // Places in the heap whose parents have been looked at, the earliest one last.
    const places = heap.length > 0 ? [0] : [];
    for (let looks = 0; looks < LOOKS_MAX && found.length < count; looks++) {
      const at = places.pop();
      if (at === undefined) break;
      const timer = heap[at] as T;
      if (this.#isLive(timer)) found.push(timer);
      for (const child of [2 * at + 1, 2 * at + 2].filter((place) => place < heap.length)) {
        const isLater = (place: number): boolean =>
          this.#compare(heap[place] as T, heap[child] as T) > 0;
        places.splice(places.findLastIndex(isLater) + 1, 0, child);
      }
    }
    return found;
  }

  #dropCanceled(): void {
    for (let { top } = this; top !== undefined && !this.#isLive(top); { top } = this)
      this.#dropTop();
  }

  #dropTop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      const right = heap[child + 1];
      if (right !== undefined && this.#compare(right, heap[child] as T) < 0) child++;
      if (this.#compare(last, heap[child] as T) < 0) break;
      heap[at] = heap[child] as T;
      at = child;
    }
    heap[at] = last;
  }
}
