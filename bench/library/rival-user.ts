/**
 * A process that uses a store with three servers in closed loops: as a member of a Holdfast
 * cluster, as a client of it, or through the npm client `etcd3`. Ends with its parent process.
 */

import { connect, type Kv, type Lease, open } from "holdfast";
import { processorMs } from "../harness/processor-time.ts";
import { type Load, runLoops } from "../replicas/closed-loops.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";

export interface RivalLoad extends Load {
  readonly call: "put" | "get" | "watch" | "lock";
}

const VALUE = "v".repeat(256);
const WATCHED = "watched/";
const LOCK = "order:42";
const FIRST_PUT_MS = 50;

/** What is measured. */
interface Store {
  readonly role: string;
  put(key: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  /** Reports the keys below `WATCHED` that are put from now on. */
  watch(onPut: (key: string) => void): void;
  /** Waits for its turn. Returns how to release the lock. */
  lock(): Promise<() => PromiseLike<unknown>>;
  close(): Promise<unknown>;
}

interface HoldfastHandle {
  readonly kv: Kv;
  lock(name: string): Promise<Lease>;
  close(): Promise<void>;
}

function holdfastStore(cluster: HoldfastHandle, role: string): Store {
  return {
    role,
    put: (key) => cluster.kv.put(key, VALUE),
    get: (key) => cluster.kv.get(key),
    async watch(onPut) {
      for await (const { key } of cluster.kv.watch({ prefix: WATCHED })) onPut(key);
    },
    async lock() {
      const lease = await cluster.lock(LOCK);
      return () => lease[Symbol.asyncDispose]();
    },
    close: () => cluster.close(),
  };
}

/** The parts of `etcd3` that are used here. The benchmark installs it, so its types are missing. */
interface Etcd3 {
  put(key: string): { value(value: string): Promise<unknown> };
  get(key: string): Promise<unknown>;
  watch(): { prefix(prefix: string): { create(): Promise<Watcher> } };
  election(name: string): { campaign(value: string): Campaign };
  close(): void;
}
interface Watcher {
  on(event: "put", listener: (item: { readonly key: Buffer }) => void): void;
}
interface Campaign {
  wait(): Promise<unknown>;
  resign(): Promise<void>;
}

async function etcdStore(module: string, hosts: readonly string[]): Promise<Store> {
  const { Etcd3 } = (await import(module)) as { readonly Etcd3: new (options: object) => Etcd3 };
  const client = new Etcd3({ hosts });
  return {
    role: "etcd3",
    put: (key) => client.put(key).value(VALUE),
    get: (key) => client.get(key),
    async watch(onPut) {
      const watcher = await client.watch().prefix(WATCHED).create();
      watcher.on("put", ({ key }) => onPut(key.toString()));
    },
    // Its locks don't wait for their turn. Its elections do, and have the same keys.
    async lock() {
      const campaign = client.election(LOCK).campaign("");
      await campaign.wait();
      return () => campaign.resign();
    },
    close: async () => client.close(),
  };
}

async function openStore([kind = "", place = "", ...addresses]: string[]): Promise<Store> {
  if (kind === "etcd3") return await etcdStore(place, addresses);
  if (kind === "client") return holdfastStore(await connect({ members: addresses }), kind);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const member = await open({ id: Number(kind), dir: place, members });
  await member.kv.get("");
  return holdfastStore(member, member.status().role);
}

/** The time from the start of a put until the watch has shown it. */
class WatchedPuts {
  readonly #store: Store;
  readonly #waiting = new Map<string, () => void>();
  #isOn = false;
  #puts = 0;

  constructor(store: Store) {
    this.#store = store;
    store.watch((key) => {
      this.#isOn = true;
      this.#waiting.get(key)?.();
      this.#waiting.delete(key);
    });
  }

  async start(): Promise<void> {
    while (!this.#isOn) {
      await this.#store.put(`${WATCHED}first`);
      await new Promise((resolve) => setTimeout(resolve, FIRST_PUT_MS));
    }
  }

  async put(): Promise<void> {
    const key = `${WATCHED}${this.#puts++ % 1000}`;
    const seen = new Promise<void>((resolve) => this.#waiting.set(key, resolve));
    await Promise.all([seen, this.#store.put(key)]);
  }
}

/** `clients` wait while one more holds the lock. Measures from its release to the next holder. */
async function handOver(store: Store, { clients, durationMs }: Load): Promise<LoadAnswer> {
  const latenciesMs: number[] = [];
  const startedAt = performance.now();
  let releasedAt: number | undefined;
  const loops = Array.from({ length: clients + 1 }, async () => {
    while (performance.now() - startedAt < durationMs) {
      const release = await store.lock();
      if (releasedAt !== undefined) latenciesMs.push(performance.now() - releasedAt);
      releasedAt = performance.now();
      await release();
    }
  });
  await Promise.all(loops);
  return { kind: "loaded", latenciesMs, tookMs: performance.now() - startedAt, failures: 0 };
}

const store = await openStore(process.argv.slice(2));
let watched: WatchedPuts | undefined;
let calls = 0;

async function run({ call, ...load }: RivalLoad): Promise<LoadAnswer> {
  if (call === "lock") return await handOver(store, load);
  if (call !== "watch") return await runLoops(() => store[call](`key/${calls++ % 1000}`), load);
  watched ??= new WatchedPuts(store);
  const puts = watched;
  await puts.start();
  return await runLoops(() => puts.put(), load);
}

process.on("message", (request: RivalLoad | "cpu") => {
  if (request === "cpu") process.send?.(1000 * processorMs());
  else void run(request).then((answer) => process.send?.(answer));
});
process.on("disconnect", () => void store.close().finally(() => process.exit(0)));
process.send?.(store.role);
