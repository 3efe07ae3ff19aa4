/** The client of the benchmark `overload`: it measures the capacity, and asks for ten times it. */

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, NotDone, Unknown } from "holdfast";

export const LOADS = ["commands", "locks", "jobs", "schedules", "watches"] as const;
export type LoadName = (typeof LOADS)[number];

export interface OverloadRequest {
  readonly overload: LoadName;
  readonly isWarmUp: boolean;
}

/** Units of work that were completed in a second. */
export interface OverloadAnswer {
  readonly capacity: number;
  /** Was asked for: ten times the capacity, unless the client is too slow for that. */
  readonly offered: number;
  readonly overloaded: number;
  readonly afterwards: number;
}

type Counter = Cluster<{ add: (state: never, by: number) => number }>;

const OVERLOAD = 10;
const CALLERS = 128;
/** Shorter than the default, so that the queues are soon as full as they get. */
const PATIENCE_MS = 3000;
/** Locks, jobs and schedules are completed in waves of a few seconds. */
const MEASURE_MS = 9000;
const OFFER_EVERY_MS = 10;
/** A client that has fallen further behind leaves calls out, or it would do nothing else. */
const ARREARS_MS_MAX = 200;
const SCHEDULE_EVERY_MS = 1000;

let names = 0;

/** Otherwise the compilers would take most of the members' CPU time while they are measured. */
export async function warmUp(cluster: Counter, name: LoadName): Promise<void> {
  const load = new Load(cluster, name);
  await load.measure(0, (signal) => load.saturate(signal));
}

export async function measureOverload(cluster: Counter, name: LoadName): Promise<OverloadAnswer> {
  const load = new Load(cluster, name);
  const capacity = await load.measure(PATIENCE_MS, (signal) => load.saturate(signal));
  const offer = (signal: AbortSignal) => load.offer(OVERLOAD * capacity, signal);
  const overloaded = await load.measure(PATIENCE_MS + 1000, offer);
  const afterwards = await load.measure(PATIENCE_MS, (signal) => load.saturate(signal));
  return { capacity, offered: load.offered, overloaded, afterwards };
}

class Load {
  /** The work in a second that `offer` has asked for. */
  offered = 0;
  readonly #cluster: Counter;
  readonly #name: LoadName;
  readonly #key = `key-${++names}`;
  #done = 0;

  constructor(cluster: Counter, name: LoadName) {
    this.#cluster = cluster;
    this.#name = name;
  }

  /** Runs `work` until its signal fires, and counts what is completed after `buildUpMs`. */
  async measure(buildUpMs: number, work: (signal: AbortSignal) => Promise<void>): Promise<number> {
    const end = new AbortController();
    setMaxListeners(0, end.signal);
    if (this.#name === "watches") void this.#watch(end.signal);
    void work(end.signal);
    await sleep(buildUpMs);
    const [done, beganAt] = [this.#done, performance.now()];
    await sleep(MEASURE_MS);
    end.abort();
    return (1000 * (this.#done - done)) / (performance.now() - beganAt);
  }

  /** Each caller waits for its answer. */
  async saturate(signal: AbortSignal): Promise<void> {
    if (this.#name === "schedules") return this.#schedule(CALLERS, 1, signal);
    const loop = async (): Promise<void> => {
      while (!signal.aborted) await Promise.all([this.#call(), sleep(1)]);
    };
    await Promise.all(Array.from({ length: CALLERS }, loop));
  }

  /** Calls arrive at this rate, however many are answered. */
  async offer(perSecond: number, signal: AbortSignal): Promise<void> {
    this.offered = perSecond;
    if (this.#name === "schedules") return this.#schedule(perSecond, SCHEDULE_EVERY_MS, signal);
    const beganAt = performance.now();
    let [made, due, lastAt] = [0, 0, beganAt];
    while (!signal.aborted) {
      const now = performance.now();
      due += (perSecond * Math.min(now - lastAt, ARREARS_MS_MAX)) / 1000;
      lastAt = now;
      for (; made < due; made++) void this.#call();
      await sleep(OFFER_EVERY_MS);
    }
    this.offered = (1000 * made) / (lastAt - beganAt);
  }

  #schedule(count: number, everyMs: number, signal: AbortSignal): void {
    for (let added = 0; added < count; added++) {
      this.#cluster.schedule(`schedule-${++names}`, { everyMs }, () => this.#done++, { signal });
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    for await (const _ of this.#cluster.kv.watch(this.#key, { signal })) this.#done++;
  }

  async #call(): Promise<void> {
    const cluster = this.#cluster;
    const [name, limit, wait] = [this.#name, { timeoutMs: PATIENCE_MS }, { waitMs: PATIENCE_MS }];
    try {
      if (name === "commands") await cluster.with(limit).do.add(1);
      else if (name === "locks") await cluster.lock(`lock-${++names}`, () => {}, wait);
      else if (name === "jobs") await cluster.once(`job-${++names}`, () => {}, wait);
      else await cluster.kv.put(this.#key, "changed", limit);
      if (name !== "watches") this.#done++;
    } catch (error) {
      if (!(error instanceof NotDone || error instanceof Unknown)) throw error;
    }
  }
}
