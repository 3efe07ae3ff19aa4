/** Entries committed by this node as the leader in the latest seconds, and how long each took. */

import type { RaftEvent } from "@holdfast/raft";
import type { Committed } from "../observing/commit-stages.ts";
import type { CommitSecond } from "./status-page.ts";

/** Complete seconds that are shown. */
const SECONDS = 5;

/** Buckets grow by a quarter, so a median read off them is right to 12 %. */
const GROWTH = 1.25;
const FIRST_BUCKET_MS = 0.1;

/** Counts by bucket. */
type Buckets = Map<number, number>;

export class CommitTimes {
  readonly #unixSeconds: () => number;
  /** Seconds in which this node became the leader and stepped down. */
  #ledFrom = Number.POSITIVE_INFINITY;
  #ledUntil = 0;
  readonly #seconds = new Map<number, Buckets>();

  constructor(unixSeconds: () => number = () => Math.floor(Date.now() / 1000)) {
    this.#unixSeconds = unixSeconds;
  }

  observe({ kind }: RaftEvent): void {
    if (kind === "became-leader") {
      this.#ledFrom = this.#unixSeconds();
      this.#ledUntil = Number.POSITIVE_INFINITY;
    } else if (kind === "stepped-down") {
      this.#ledUntil = this.#unixSeconds();
    }
  }

  /** A majority has these entries, `ms` after they were appended. */
  add({ entries, ms }: Pick<Committed, "entries" | "ms">): void {
    const buckets = this.#currentSecond();
    const bucket = bucketOf(ms);
    buckets.set(bucket, (buckets.get(bucket) ?? 0) + entries);
  }

  /** The latest complete seconds in which this node led, oldest first. */
  seconds(): readonly CommitSecond[] {
    const now = this.#unixSeconds();
    const found: CommitSecond[] = [];
    for (let second = now - SECONDS; second < now; second++) {
      const buckets = this.#seconds.get(second);
      const hasLed = second >= this.#ledFrom && second <= this.#ledUntil;
      if (buckets === undefined && !hasLed) continue;
      const timesMs = [...(buckets ?? [])]
        .sort(([one], [other]) => one - other)
        .map(([bucket, count]) => [boundOf(bucket), count] as const);
      const count = timesMs.reduce((sum, [, each]) => sum + each, 0);
      found.push({ second, count, timesMs });
    }
    return found;
  }

  #currentSecond(): Buckets {
    const second = this.#unixSeconds();
    let buckets = this.#seconds.get(second);
    if (buckets === undefined) {
      buckets = new Map();
      this.#seconds.set(second, buckets);
      // The clock may have been set back, so look at both sides.
      for (const other of this.#seconds.keys()) {
        if (Math.abs(second - other) > SECONDS) this.#seconds.delete(other);
      }
    }
    return buckets;
  }
}

function bucketOf(ms: number): number {
  return Math.max(0, Math.ceil(Math.log(ms / FIRST_BUCKET_MS) / Math.log(GROWTH)));
}

/** Upper bound in ms, with three digits. */
function boundOf(bucket: number): number {
  return Number((FIRST_BUCKET_MS * GROWTH ** bucket).toPrecision(3));
}
