/**
 * The five everyday calls, and their equivalents on Redis and Postgres. Locks and jobs must survive
 * a failover on each store, so they are records with an owner and a TTL. Every write waits for the
 * replica. No call meets contention, and each fails if it has had no effect.
 */

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import type { Cluster } from "holdfast";

export const CALLS = ["do", "put", "get", "lock", "once"] as const;
export type CallName = (typeof CALLS)[number];
/** `nth` counts the calls of one kind, so a `get` finds the key of an earlier `put`. */
export type Calls = Readonly<Record<CallName, (nth: number) => Promise<unknown>>>;

export const VALUE: string = "v".repeat(256);
const OWNER = String(process.pid);
const load = createRequire(import.meta.url);

/** The definition of the machine that `do` calls. */
export const COUNTER = {
  state: (): { total: number } => ({ total: 0 }),
  commands: { add: (state: { total: number }): number => ++state.total },
};

export function holdfastCalls(cluster: Cluster<typeof COUNTER.commands>): Calls {
  return {
    do: () => cluster.do.add(),
    put: (nth) => cluster.kv.put(`key/${nth}`, VALUE),
    get: async (nth) => assert(await cluster.kv.get(`key/${nth}`)),
    lock: (nth) => cluster.lock(`lock-${nth}`, () => {}),
    once: (nth) => cluster.once(`job-${nth}`, () => {}),
  };
}

/** `module` is the path of `ioredis`. */
export function redisCalls(
  module: string,
  url: string,
  { hasReplica = true }: { readonly hasReplica?: boolean } = {},
): Calls {
  const redis = new (load(module))(url);
  // The write and its WAIT share one round trip.
  const write = async (...command: readonly (string | number)[]): Promise<void> => {
    if (!hasReplica) return assert(await redis.call(...command), "Redis has not written");
    const [[error, result], [, replicas]] = await redis.pipeline([command, ["wait", 1, 0]]).exec();
    assert(result && replicas === 1, error ?? "Redis has not written to both servers");
  };
  const hold = async (key: string, ending: string): Promise<void> => {
    await write("set", key, OWNER, "NX", "EX", 10);
    const script = `return redis.call('get', KEYS[1]) == ARGV[1] and redis.call(${ending})`;
    await write("eval", script, 1, key, OWNER);
  };
  return {
    do: () => write("incr", "total"),
    put: (nth) => write("set", `key/${nth}`, VALUE),
    get: async (nth) => assert(await redis.get(`key/${nth}`)),
    lock: (nth) => hold(`lock-${nth}`, "'del', KEYS[1]"),
    once: (nth) => hold(`job-${nth}`, "'set', KEYS[1], 'done'"),
  };
}

const TABLES = `CREATE TABLE counter AS SELECT 0 AS total;
  CREATE TABLE items (key text PRIMARY KEY, value text);
  CREATE TABLE claims (key text PRIMARY KEY, owner text, until timestamptz)`;
const STATEMENTS = {
  add: "UPDATE counter SET total = total + 1 RETURNING total",
  put: "INSERT INTO items VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2",
  get: "SELECT value FROM items WHERE key = $1",
  claim: `INSERT INTO claims VALUES ($1, $2, now() + '10 s') ON CONFLICT (key)
    DO UPDATE SET owner = $2, until = excluded.until WHERE claims.until < now()`,
  release: "DELETE FROM claims WHERE key = $1 AND owner = $2",
  finish: "UPDATE claims SET until = 'infinity' WHERE key = $1 AND owner = $2",
};

/** `module` is the path of `pg`, which prepares a statement that has a name. */
export async function postgresCalls(module: string, url: string): Promise<Calls> {
  const client = new (load(module).Client)(url);
  await client.connect();
  await client.query(TABLES);
  const run = async (name: keyof typeof STATEMENTS, ...values: string[]): Promise<void> => {
    assert.equal((await client.query({ name, text: STATEMENTS[name], values })).rowCount, 1);
  };
  const hold = async (key: string, ending: "release" | "finish"): Promise<void> => {
    await run("claim", key, OWNER);
    await run(ending, key, OWNER);
  };
  return {
    do: () => run("add"),
    put: (nth) => run("put", `key/${nth}`, VALUE),
    get: (nth) => run("get", `key/${nth}`),
    lock: (nth) => hold(`lock-${nth}`, "release"),
    once: (nth) => hold(`job-${nth}`, "finish"),
  };
}
