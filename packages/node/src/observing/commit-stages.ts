/** How long entries take on the leader: to its disk, to a majority, and to the state machine. */

import type { Index, RaftEvent, Write } from "@holdfast/raft";
import { Histogram } from "./histogram.ts";

/** Entries that were written together. */
interface Batch {
  readonly last: Index;
  readonly entries: number;
  readonly since: number;
}

/** One stage: batches enter and leave it in the order of the log. */
class Stage {
  readonly times = new Histogram();
  readonly #batches: Batch[] = [];

  /** The index at which the next batch leaves. */
  get next(): Index {
    return this.#batches[0]?.last ?? Number.POSITIVE_INFINITY;
  }

  enter(batch: Batch): void {
    this.#batches.push(batch);
  }

  /** Takes out the next batch that ends at or before `index`, and records its time. */
  leave(index: Index, now: number): Batch | undefined {
    const batch = this.#batches[0];
    if (batch === undefined || index < batch.last) return undefined;
    this.#batches.shift();
    this.times.record(now - batch.since, batch.entries);
    return batch;
  }

  clear(): void {
    this.#batches.length = 0;
  }
}

/** Entries that a majority has. */
export interface Committed {
  /** Index of the last one. */
  readonly index: Index;
  readonly entries: number;
  /** Time since they were given to the disk and the network. */
  readonly ms: number;
}

/** Follows what this node appends as the leader. Costs some hundred nanoseconds per write. */
export class CommitStages {
  readonly #now: () => number;
  readonly #onCommitted: (committed: Committed) => void;
  readonly #disk = new Stage();
  readonly #majority = new Stage();
  readonly #apply = new Stage();
  #isLeading = false;

  constructor(now: () => number, onCommitted: (committed: Committed) => void) {
    this.#now = now;
    this.#onCommitted = onCommitted;
  }

  /** By stage: until the leader has the entries on disk, a majority has them, they are applied. */
  get times(): Readonly<Record<"disk" | "majority" | "apply", Histogram>> {
    return {
      disk: this.#disk.times,
      majority: this.#majority.times,
      apply: this.#apply.times,
    };
  }

  observe(event: RaftEvent): void {
    if (event.kind === "committed" && this.#isLeading) this.#committed(event.index);
    else if (event.kind === "became-leader") this.#isLeading = true;
    else if (event.kind === "stepped-down") {
      this.#isLeading = false;
      for (const stage of [this.#disk, this.#majority, this.#apply]) stage.clear();
    }
  }

  writing({ entries }: Write): void {
    const last = entries.at(-1)?.index;
    if (!this.#isLeading || last === undefined) return;
    const batch = { last, entries: entries.length, since: this.#now() };
    this.#disk.enter(batch);
    this.#majority.enter(batch);
  }

  durable({ entries }: Write): void {
    const last = entries.at(-1)?.index;
    if (this.#isLeading && last !== undefined) this.#disk.leave(last, this.#now());
  }

  /** Called for each entry, so it reads the clock only if a batch ends. */
  applied({ index }: { readonly index: Index }): void {
    if (this.#isLeading && index >= this.#apply.next) this.#apply.leave(index, this.#now());
  }

  #committed(index: Index): void {
    const now = this.#now();
    for (;;) {
      const batch = this.#majority.leave(index, now);
      if (batch === undefined) return;
      const { last, entries, since } = batch;
      this.#apply.enter({ last, entries, since: now });
      this.#onCommitted({ index: last, entries, ms: now - since });
    }
  }
}
