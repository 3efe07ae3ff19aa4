/** The changes of a map that the readers of `changes()` have yet to read. */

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
  #sweepAt = 16;
  readonly #waiting: (() => void)[] = [];
  #end: { readonly failure: unknown } | undefined;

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

  add(changes: readonly Change<V>[]): void {
    if (changes.length === 0) return;
    for (const ref of this.#backlogs) ref.deref()?.add(changes);
    this.#wake();
  }

  /** Readers get what is left. Then they end, or reject with `failure`. */
  end(failure: unknown): void {
    this.#end ??= { failure };
    this.#wake();
  }

  async *#drain(backlog: Backlog<V>, ref: WeakRef<Backlog<V>>): AsyncGenerator<MapChange<V>, void> {
    try {
      while (!backlog.isEmpty || this.#end === undefined) {
        const change = backlog.take();
        if (change === undefined) await new Promise<void>((wake) => this.#waiting.push(wake));
        else yield { key: change.key, value: change.value };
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

/** A queue in two stacks. */
class Backlog<V> {
  #newer: Change<V>[] = [];
  /** The next change is last. */
  #older: Change<V>[] = [];
  #bytes = 0;
  #bytesMax = BACKLOG_BYTES;

  get isEmpty(): boolean {
    return this.#older.length + this.#newer.length === 0;
  }

  add(changes: readonly Change<V>[]): void {
    // Before, so that a reader that keeps up gets all of a large batch.
    if (this.#bytes > this.#bytesMax) this.#condense();
    for (const change of changes) this.#newer.push(change);
    this.#bytes += bytesOf(changes);
  }

  take(): Change<V> | undefined {
    if (this.#older.length === 0) this.#older = this.#newer.splice(0).reverse();
    const change = this.#older.pop();
    if (change !== undefined) this.#bytes -= bytesOf([change]);
    return change;
  }

  /** Leaves the difference between what the reader has seen and the map. */
  #condense(): void {
    const last = new Map<string, Change<V>>();
    for (const change of this.#older.splice(0).reverse().concat(this.#newer)) {
      const { isNew } = last.get(change.key) ?? change;
      last.delete(change.key);
      if (!isNew || change.value !== undefined) last.set(change.key, { ...change, isNew });
    }
    this.#newer = [...last.values()];
    this.#bytes = bytesOf(this.#newer);
    this.#bytesMax = Math.max(BACKLOG_BYTES, 2 * this.#bytes);
  }
}

function bytesOf(changes: readonly Change<unknown>[]): number {
  return changes.reduce((sum, { bytes }) => sum + bytes + OVERHEAD_BYTES, 0);
}
