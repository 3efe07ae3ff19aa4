/**
 * A client that watches keys. Its connection breaks again and again; then it goes on at another
 * node, after the last revision that it has seen. It must see each event once and in order.
 */

import type { KeyRange, Watch, WatchEvent } from "@holdfast/kv";
import { CheckFailed, type Run } from "@holdfast/sim";
import type { Random } from "@holdfast/virtual";
import type { ObservedStore } from "./observed-store.ts";
import { judge, type Replay, same, unreadable } from "./replay.ts";

/** The cluster as watchers see it. */
export interface WatchedCluster {
  readonly run: Run;
  readonly replay: Replay;
  /** The store of the last process of each node, from node 1 on. */
  readonly stores: readonly ObservedStore[];
  mark(name: string): void;
}

/** Longest time at one node, and mostly until the next events are read, in ms. */
const STAY_MS = 800;
const READ_MS = 20;
/** One time in this many a client is as slow as its connection lasts. */
const SLOW_OF = 8;

export class Watcher {
  readonly #cluster: WatchedCluster;
  readonly #range: KeyRange;
  readonly #random: Random;
  /** All events before this revision have been seen. 0 before the first connection. */
  #next = 0;
  #node = 0;
  #store: ObservedStore | undefined;
  #watch: Watch | undefined;
  /** The same, while it waits for the disk. */
  #waiting: Watch | undefined;
  /** The compacted revision when the watch was opened. */
  #floor = 0;
  #isReading = false;
  /** The revision of the last batch of the open watch. */
  #reportedTo = 0;
  /** Some of the events since `#next` have waited for the disk. */
  #hasWaited = false;
  /** The store had reported everything, and got no snapshot since: by `restores` at that time. */
  #syncedAt: number | undefined;

  constructor(cluster: WatchedCluster, range: KeyRange, random: Random) {
    this.#cluster = cluster;
    this.#range = range;
    this.#random = random;
    this.#move();
  }

  /** Has seen all events that there are. */
  get isComplete(): boolean {
    return this.#next > 0 && this.#missed(this.#cluster.replay.model.revision).length === 0;
  }

  /** The connection breaks, and the client tries the next node. */
  #move(): void {
    const { run, stores } = this.#cluster;
    judge(run, () => this.#checkCalled());
    this.#watch?.close();
    this.#watch = undefined;
    this.#isReading = false;
    this.#node = (this.#node % run.plan.nodes) + 1;
    this.#store = stores[this.#node - 1];
    if (this.#store !== undefined && run.isUp(this.#node)) this.#connect(this.#store);
    run.scheduler.after(1 + this.#random.below(STAY_MS), () => this.#move());
  }

  #connect(store: ObservedStore): void {
    const before = this.#next;
    if (before === 0) this.#next = store.store.revision + 1;
    else this.#cluster.mark("store: a watch goes on at another node");
    const request = { ...this.#range, startRevision: before, prevKv: true };
    this.#watch = store.store.watch(request, () => this.#readSoon());
    this.#floor = store.store.compactedRevision;
    this.#reportedTo = 0;
    const isBehind = this.#next <= store.store.revision;
    this.#syncedAt = isBehind ? undefined : store.restores;
    if (isBehind) this.#readSoon();
    judge(this.#cluster.run, () => this.#readHere(store));
  }

  #readSoon(): void {
    const { run } = this.#cluster;
    const watch = this.#watch;
    if (this.#waiting === watch && watch !== undefined) return;
    this.#isReading = true;
    const isSlow = this.#random.chance(1, SLOW_OF);
    run.scheduler.after(this.#random.below(isSlow ? STAY_MS : READ_MS), () => {
      if (
        watch !== undefined &&
        watch === this.#watch &&
        watch !== this.#waiting &&
        this.#isConnected()
      ) {
        this.#isReading = false;
        judge(run, () => this.#read(watch));
      }
    });
  }

  #isConnected(): boolean {
    const { run, stores } = this.#cluster;
    return run.isUp(this.#node) && this.#store === stores[this.#node - 1];
  }

  /** `events` have been read before a wait for the disk. */
  #read(watch: Watch, events: WatchEvent[] = []): void {
    const { replay, mark } = this.#cluster;
    const store = this.#store?.store;
    if (store === undefined) return;
    for (;;) {
      const batch = watch.read();
      if ("error" in batch) {
        const { compactedRevision } = store;
        const lost = this.#firstLost(events);
        if (lost >= compactedRevision || !this.#mayLack(lost)) {
          const message = `Next is ${lost}, compacted is ${compactedRevision}`;
          throw new CheckFailed("watch: refused without a reason", message);
        }
        mark("store: a watch needs compacted history");
        this.#next = compactedRevision;
        this.#watch = undefined;
        watch.close();
        return;
      }
      events.push(...batch.events);
      const { hasMore, revision } = batch;
      // Clients may rely on the revision of each batch.
      const complete = hasMore ? events.filter(({ kv }) => kv.modRevision <= revision) : events;
      this.#check(complete, revision);
      this.#reportedTo = revision;
      if (batch.arrival !== undefined) {
        this.#readAfter(batch.arrival, watch, events);
        return;
      }
      if (hasMore) continue;
      this.#hasWaited = false;
      this.#next = Math.max(this.#next, batch.revision + 1);
      this.#syncedAt = this.#store?.restores;
      replay.seen(batch.revision);
      return;
    }
  }

  #readAfter(arrival: Promise<void>, watch: Watch, events: WatchEvent[]): void {
    this.#isReading = true;
    this.#hasWaited = true;
    this.#waiting = watch;
    void arrival.catch(unreadable).then(() => {
      this.#cluster.run.scheduler.after(1, () => {
        if (watch !== this.#watch || !this.#isConnected()) return;
        this.#isReading = false;
        this.#waiting = undefined;
        judge(this.#cluster.run, () => this.#read(watch, events));
      });
    });
  }

  /** Events that have waited for the disk keep previous values that were compacted meanwhile. */
  #check(events: readonly WatchEvent[], revision: number): void {
    const owed = this.#missed(revision);
    const all = this.#hasWaited ? this.#missed(revision, 0) : owed;
    const expected = owed.map((event, nth) => (events[nth]?.prevKv ? all[nth] : event));
    same("watch: wrong events", events, expected);
  }

  /**
   * The first revision that the watch still needs. Once it has caught up, that is the one of the
   * next event, unless a snapshot without that event may have arrived.
   */
  #firstLost(read: readonly WatchEvent[]): number {
    const store = this.#store;
    const next = Math.max(this.#next, this.#reportedTo + 1);
    if (store === undefined || this.#syncedAt !== store.restores) return next;
    return (
      this.#missed(store.store.revision)[read.length]?.kv.modRevision ?? Number.POSITIVE_INFINITY
    );
  }

  /** A watch that isn't called would miss events. */
  #checkCalled(): void {
    const store = this.#store?.store;
    if (this.#watch === undefined || this.#isReading || store === undefined) return;
    const missed = this.#missed(store.revision);
    if (missed.length > 0) {
      throw new CheckFailed("watch: not called", `${missed.length} events from ${this.#next} on`);
    }
  }

  #missed(to: number, keptFrom: number = this.#keptFrom): readonly WatchEvent[] {
    const watch = { ...this.#range, prevKv: true };
    return this.#cluster.replay.model.events(watch, this.#next, to, keptFrom);
  }

  /** The oldest revision that the node owes this watch. Later events have previous values. */
  get #keptFrom(): number {
    const store = this.#store;
    if (store?.isPatient === true) return Math.max(this.#floor, store.restoredFrom);
    return store?.store.compactedRevision ?? 0;
  }

  /** Whether this revision may be gone, or the previous values that the watch was owed with it. */
  #mayLack(revision: number): boolean {
    return revision < this.#keptFrom || (revision === this.#keptFrom && revision > this.#floor);
  }

  /** Reads from the node itself, which may be behind the others or in the middle of a command. */
  #readHere(store: ObservedStore): void {
    const { run, replay, mark } = this.#cluster;
    const revision = Math.max(1, store.store.revision - this.#random.below(16));
    const request = { ...this.#range, revision };
    const answer = store.read(request);
    replay.read(run, request, answer, 0);
    replay.read(run, this.#range, store.read(this.#range), 0);
    if (store.restores > 0 && revision < answer.revision && !isRefused(answer.response)) {
      mark("store: a restored member answers an old revision");
    }
  }
}

function isRefused(response: unknown): boolean {
  return typeof response === "object" && response !== null && "error" in response;
}
