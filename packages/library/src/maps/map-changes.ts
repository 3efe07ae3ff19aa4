/** The changes of a map that the readers of `changes()` have yet to read. */

import type { Meter, Steps } from "../waiting/steps.ts";
import type { Turns } from "../waiting/turns.ts";

/** A key of a map that was set or deleted. */
export interface MapChange<V> {
  readonly key: string;
  readonly value: V | undefined;
}

export interface Change<V> extends MapChange<V> {
  /** The map didn't have the key before. */
  readonly isNew: boolean;
  /** The size of the key and the value in the store. */
  readonly bytes: number;
}

/** A reader that is further behind gets only the last change of each key. */
const BACKLOG_BYTES = 8 << 20;
/** What a change takes in memory besides its key and value. */
const OVERHEAD_BYTES = 100;

export class MapChanges<V> {
  /** Weak, as a reader that is dropped before its first change has no way to say so. */
  readonly #backlogs = new Set<WeakRef<Backlog<V>>>();
  readonly #turns: Turns;
  #sweepAt = 16;
  /** The changes that the map has taken but doesn't show yet. */
  #held: Backlog<V> | undefined;
  readonly #waiting: (() => void)[] = [];
  #end: { readonly failure: unknown } | undefined;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  /** Yields the changes from this call on. */
  read(): AsyncIterable<MapChange<V>> {
    if (this.#backlogs.size >= this.#sweepAt) {
      for (const ref of this.#backlogs) if (ref.deref() === undefined) this.#backlogs.delete(ref);
      this.#sweepAt = 2 * this.#backlogs.size + 16;
    }
    const backlog = new Backlog<V>();
    const ref = new WeakRef(backlog);
    this.#backlogs.add(ref);
    return this.#drain(backlog, ref);
  }

  /** Call it before `add` or `hold`, so that a reader that keeps up gets all of a large batch. */
  *condense(meter: Meter): Steps {
    yield* this.#held?.condenseIfFull(meter) ?? [];
    for (const ref of this.#backlogs) yield* ref.deref()?.condenseIfFull(meter) ?? [];
  }

  /** Passes on the changes that the map now shows: first the held ones, and then `newest`. */
  add(newest: readonly Change<V>[]): void {
    const changes = this.#held?.takeAll().concat(newest) ?? newest;
    this.#held = undefined;
    if (changes.length === 0) return;
    const bytes = totalBytesOf(changes);
    for (const ref of this.#backlogs) ref.deref()?.add(changes, bytes);
    this.#wake();
  }

  /**
   * Keeps changes that the map doesn't show yet, until the next `add`. A reader that begins in the
   * meantime needs them too.
   */
  hold(changes: readonly Change<V>[]): void {
    if (changes.length === 0) return;
    this.#held ??= new Backlog();
    this.#held.add(changes, totalBytesOf(changes));
  }

  /** Readers get what is left. Then they end, or reject with `failure`. */
  end(failure: unknown): void {
    this.#end ??= { failure };
    this.#wake();
  }

  async *#drain(backlog: Backlog<V>, ref: WeakRef<Backlog<V>>): AsyncGenerator<MapChange<V>, void> {
    try {
      while (!backlog.isEmpty || this.#end === undefined) {
        const pause = backlog.isEmpty ? undefined : this.#turns.pace();
        if (pause !== undefined) await pause;
        const change = backlog.take();
        if (change !== undefined) yield { key: change.key, value: change.value };
        else if (this.#end === undefined)
          await new Promise<void>((wake) => this.#waiting.push(wake));
      }
      if (this.#end.failure !== undefined) throw this.#end.failure;
    } finally {
      this.#backlogs.delete(ref);
    }
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}

/** Changes that came together. All readers share the array. */
interface Batch<V> {
  readonly changes: readonly Change<V>[];
  /** How many of them have left the batch. */
  taken: number;
  next: Batch<V> | undefined;
}

/** What one reader has yet to read: first what was condensed, then the batches. */
class Backlog<V> {
  /** The last change of each key, in their order. */
  readonly #condensed = new Map<string, Change<V>>();
  /** A new iterator would have to pass all deleted entries again. */
  #oldest: Iterator<Change<V>, undefined> | undefined;
  #first: Batch<V> | undefined;
  #last: Batch<V> | undefined;
  #bytes = 0;
  #bytesMax = BACKLOG_BYTES;

  get isEmpty(): boolean {
    return this.#condensed.size === 0 && this.#first === undefined;
  }

  /** `changes` is not empty. */
  add(changes: readonly Change<V>[], bytes: number): void {
    const batch: Batch<V> = { changes, taken: 0, next: undefined };
    if (this.#last === undefined) this.#first = batch;
    else this.#last.next = batch;
    this.#last = batch;
    this.#bytes += bytes;
  }

  take(): Change<V> | undefined {
    const change = this.#takeCondensed() ?? this.#takeFromBatch();
    if (change !== undefined) this.#bytes -= bytesOf(change);
    return change;
  }

  takeAll(): Change<V>[] {
    const changes: Change<V>[] = [];
    for (let change = this.take(); change; change = this.take()) changes.push(change);
    return changes;
  }

  /** Leaves the difference between what the reader has seen and the map. It may read meanwhile. */
  *condenseIfFull(meter: Meter): Steps {
    if (this.#bytes <= this.#bytesMax) return;
    for (let change = this.#takeFromBatch(); change; change = this.#takeFromBatch()) {
      const { key, value, bytes } = change;
      const earlier = this.#condensed.get(key);
      const { isNew } = earlier ?? change;
      if (earlier !== undefined) this.#bytes -= bytesOf(earlier);
      this.#condensed.delete(key);
      if (isNew && value === undefined) this.#bytes -= bytesOf(change);
      else this.#condensed.set(key, { key, value, isNew, bytes });
      // An iterator keeps the tables that its map has outgrown.
      this.#oldest = undefined;
      if (meter.isFullAfter(1)) yield;
    }
    this.#bytesMax = Math.max(BACKLOG_BYTES, 2 * this.#bytes);
  }

  #takeCondensed(): Change<V> | undefined {
    if (this.#condensed.size === 0) return undefined;
    this.#oldest ??= this.#condensed.values();
    const change = this.#oldest.next().value;
    if (change !== undefined) this.#condensed.delete(change.key);
    return change;
  }

  #takeFromBatch(): Change<V> | undefined {
    const batch = this.#first;
    if (batch === undefined) return undefined;
    const change = batch.changes[batch.taken++];
    if (batch.taken === batch.changes.length) this.#first = batch.next;
    if (this.#first === undefined) this.#last = undefined;
    return change;
  }
}

function totalBytesOf(changes: readonly Change<unknown>[]): number {
  return changes.reduce((sum, change) => sum + bytesOf(change), 0);
}

function bytesOf({ bytes }: Change<unknown>): number {
  return bytes + OVERHEAD_BYTES;
}
