/** `npm run sim -- --heap`: members and clients keep nothing for calls that have ended. */

import { setMaxListeners } from "node:events";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { CommandFailed, NotDone, Refused, Unknown } from "@holdfast/library";
import { hostPump, Scheduler } from "@holdfast/virtual";
import { grouped } from "../number-text.ts";
import { drawLibraryPlan } from "./plan.ts";
import type { Handle, Program } from "./world/program.ts";
import { World } from "./world/world.ts";

/** `signal` lives as long as the process, like one that is for its shutdown. */
type MixedCall = (cluster: Handle, nth: number, signal: AbortSignal) => Promise<unknown>;

const SAMPLES = 10;
/** Caches and bounded queues fill, and code is compiled, during the first samples. */
const WARM_UP = 3;
/** Less than 3 bytes for each call, if there are a million. */
const GROWTH_BYTES_MAX = 2e6;
const CALL_MS_MAX = 60_000;
/** Of each process. Without a majority a call takes seconds, so many more are needed. */
const CALLERS = 40;
const WAITING_CALLERS = 2000;
const RETRY_MS = 1000;
/** Calls between two compactions of the history, which is kept on purpose. */
const COMPACT_EVERY = 5000;

const CALLS: readonly MixedCall[] = [
  (cluster, id, signal) => cluster.with({ signal }).do.write({ id }),
  (cluster, id) => cluster.with({ timeoutMs: 2 }).do.write({ id }),
  (cluster, id) => cluster.do.refuse({ id }),
  (cluster, id) => cluster.do.fail({ id }),
  (cluster, id) => cluster.do.arm({ id, key: `${id}`, afterMs: 100 }),
  (cluster, _nth, signal) => cluster.with({ signal }).ask.count(),
  (cluster, _nth, signal) => firstOf(cluster.with({ signal }).watch.count()),
  (cluster, nth, signal) => cluster.kv.put(`keys/${nth % 100}`, `${nth}`, { signal }),
  (cluster, nth) => cluster.kv.put(`timed/${nth}`, "", { ttlMs: 1 }),
  (cluster, nth, signal) => cluster.kv.get(`keys/${nth % 100}`, { signal }),
  (cluster, nth) => cluster.kv.delete(`keys/${nth % 100}`),
  async (cluster, nth) => (await cluster.map("map")).set(`${nth % 100}`, nth),
  async (cluster, nth) => (await cluster.map("map")).delete(`${nth % 100}`),
  (cluster, nth, signal) => cluster.lock(`lock/${nth % 101}`, () => {}, { signal }),
  async (cluster, nth, signal) => (await cluster.tryLock(`try/${nth}`, { signal }))?.release(),
  async (cluster) => (await cluster.semaphore("permits", 5, { waitMs: 20 })).release(),
  (cluster, nth, signal) => cluster.once(`job/${nth}`, () => {}, { signal, rememberMs: 1000 }),
  (cluster, nth) => cluster.holder(`lock/${nth % 101}`),
];

/** Makes `calls` calls with a majority, and as many without. Resolves with the exit code. */
export async function heapCommand(calls: number, write: (text: string) => void): Promise<number> {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const scheduler = new Scheduler({ eventsMax: Number.POSITIVE_INFINITY });
  const load = new Load(scheduler);
  const phase = async (name: string): Promise<boolean> => {
    write(`${name}\n`);
    const sizes: number[] = [];
    for (let sample = 1; sample <= SAMPLES; sample++) {
      const failed = await load.make(calls / SAMPLES);
      collect();
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      sizes.push(heapUsed);
      const made = grouped((sample * calls) / SAMPLES).padStart(11);
      const memory = `heap ${megabytes(heapUsed)}, buffers ${megabytes(arrayBuffers)}`;
      write(`${made} calls: ${memory}, ${grouped(failed)} failed\n`);
    }
    const growth =
      Math.min(...sizes.slice(-2)) - Math.max(...sizes.slice(WARM_UP - 1, WARM_UP + 1));
    const isLevel = growth <= GROWTH_BYTES_MAX;
    write(`${isLevel ? "level" : "FAILED"}: the heap has grown by ${megabytes(growth)}\n`);
    return isLevel;
  };
  return scheduler.run(async () => {
    await load.start();
    const isLevel = await phase("with a majority");
    load.loseMajority();
    return (await phase("without a majority")) && isLevel ? 0 : 1;
  }, hostPump);
}

/** Three members and two clients, each with loops that stay open. */
class Load {
  readonly #world: World;
  readonly #stop = new AbortController();
  #calls = 0;
  #hasMajority = true;

  constructor(scheduler: Scheduler) {
    const fixed = { members: 3, clients: 2, features: ["aged"], upgrade: "none" } as const;
    const plan = {
      ...drawLibraryPlan(1, { recipe: "machine" }),
      ...fixed,
      latencyMs: 5,
      snapshotEvery: 2000,
    };
    this.#world = new World(plan, scheduler, {
      stopped: (_program, error) => {
        throw error;
      },
    });
    setMaxListeners(0, this.#stop.signal);
  }

  async start(): Promise<void> {
    const world = this.#world;
    for (const host of world.hosts) world.start(host);
    await world.clock.sleep(5000);
    for (const { cluster } of world.programs) {
      void drain(cluster.watch.count());
      void drain(cluster.kv.watch({ prefix: "keys/1" }));
      void drain((await cluster.map("map")).changes());
    }
  }

  /** Leaves the leader, which accepts commands for a while. */
  loseMajority(): void {
    this.#hasMajority = false;
    for (const host of this.#world.hosts) {
      const role = host.program?.member?.parts?.replica.status().role;
      if (host.node > 0 && role !== "leader") this.#world.kill(host, "all");
    }
  }

  /** Resolves with the number of calls that were `NotDone` or `Unknown`. */
  async make(calls: number): Promise<number> {
    const { programs, clock } = this.#world;
    const end = this.#calls + calls;
    let failed = 0;
    const caller = async ({ cluster }: Program): Promise<void> => {
      while (this.#calls < end) {
        if (++this.#calls % COMPACT_EVERY === 0) await this.#compact();
        if (await this.#call(cluster)) continue;
        failed++;
        // A client that has too many open commands refuses at once.
        if (!this.#hasMajority) await clock.sleep(RETRY_MS);
      }
    };
    const length = this.#hasMajority ? CALLERS : WAITING_CALLERS;
    await Promise.all(programs.flatMap((one) => Array.from({ length }, () => caller(one))));
    // Keys and marks expire.
    await clock.sleep(5000);
    await this.#compact();
    return failed;
  }

  /** Resolves with whether the cluster has answered. */
  async #call(cluster: Handle): Promise<boolean> {
    const { clock, dice } = this.#world;
    const call = dice.pick(CALLS);
    const limit = clock.setTimer(CALL_MS_MAX, () => {
      throw new Error(`This call has not ended within ${CALL_MS_MAX} ms: ${call}`);
    });
    try {
      await call(cluster, this.#calls, this.#stop.signal);
      return true;
    } catch (error) {
      if (error instanceof NotDone || error instanceof Unknown) return false;
      if (error instanceof Refused || error instanceof CommandFailed) return true;
      throw error;
    } finally {
      limit.cancel();
    }
  }

  async #compact(): Promise<void> {
    const [program] = this.#world.programs;
    const member = program?.member;
    if (!this.#hasMajority || member === undefined) return;
    // Not to the end, so that no watch is overtaken.
    const revision = member.store.revision - 1000;
    if (revision > 0) await member.parts?.port.store.execute({ kind: "compact", revision });
    await program?.cluster.do.clear();
  }
}

async function firstOf(values: AsyncIterable<unknown>): Promise<void> {
  for await (const _value of values) return;
}

async function drain(values: AsyncIterable<unknown>): Promise<void> {
  for await (const _value of values) {
    // Keeps none.
  }
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
