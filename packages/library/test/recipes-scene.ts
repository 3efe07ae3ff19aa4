/** Processes that use recipes on one store, in virtual time. Messages take 1 ms each way. */

import type { CommandResponse, KeyValue } from "@holdfast/kv";
import { hostPump, NodeClock, Process, Random, Scheduler } from "@holdfast/virtual";
import { Recipes } from "../src/handle/recipes.ts";
import { SimulatedPort, SimulatedStore } from "./simulated-store.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export interface Member {
  readonly recipes: Recipes;
  readonly port: SimulatedPort;
  readonly process: Process;
  readonly clock: NodeClock;
  /** How wrong the wall clock is. */
  dateOffsetMs: number;
}

export class Scene {
  readonly store: SimulatedStore;
  readonly #scheduler: Scheduler;
  readonly #random = new Random(1);

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.store = new SimulatedStore(scheduler);
  }

  get now(): number {
    return this.#scheduler.now;
  }

  /** Starts a process. */
  open(holder = "test"): Member {
    const random = this.#random.fork(this.#random.word());
    const process = new Process(this.#scheduler);
    const clock = new NodeClock({ scheduler: this.#scheduler, process, random, slackMs: 0 });
    const port = new SimulatedPort(this.store, this.#scheduler, process, clock);
    const recipes = new Recipes({
      store: port,
      clock,
      date: () => this.now + member.dateOffsetMs,
      createController: () => new AbortController(),
      drawLeaseId: () => BigInt(random.word()) + 1n,
      holder,
    });
    const member: Member = { recipes, port, process, clock, dateOffsetMs: 0 };
    return member;
  }

  sleep(forMs: number): Promise<void> {
    return new Promise((resolve) => this.#scheduler.after(forMs, resolve));
  }

  /** All keys in the store, with their values as text. */
  get keys(): Record<string, string> {
    return Object.fromEntries(this.items.map(({ key, value }) => [text(key), text(value)]));
  }

  get items(): readonly KeyValue[] {
    const response = this.store.machine.store.range(ALL);
    return "kvs" in response ? response.kvs : [];
  }

  /** What a client in another language does. */
  put(key: string, value: string, lease = 0n): Promise<CommandResponse> {
    return this.store.apply({ kind: "put", key: bytes(key), value: bytes(value), lease });
  }

  delete(key: string): Promise<CommandResponse> {
    return this.store.apply({ kind: "delete-range", key: bytes(key) });
  }
}

export function play(scene: (stage: Scene) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 1_000_000 });
  return scheduler.run(() => scene(new Scene(scheduler)), hostPump);
}

export function fired(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

export function bytes(value: string): Uint8Array {
  return new Uint8Array(Buffer.from(value));
}

function text(value: Uint8Array): string {
  return Buffer.from(value).toString();
}
