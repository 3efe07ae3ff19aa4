/** What keys with `ttlMs` promise: they never end early, and in a healthy cluster hardly late. */

import { Unknown } from "@holdfast/library";
import { ResultLostError } from "@holdfast/replica";
import { PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";

interface Life {
  readonly ttlMs: number;
  readonly calledAt: number;
  storedAt: number;
  goneAt?: number;
}

export interface Keys {
  /** A member and a client. */
  readonly callers: readonly [Program, Program];
  /** Also the name of a map. */
  readonly prefix: string;
  /** The keys of the largest transaction. */
  readonly bulk: number;
  readonly ttlMsMax: number;
  readonly isOnTime: (ttlMs: number, lateMs: number) => boolean;
}

/** Writes keys in each way from a member and a client, and resolves when all are gone. */
export async function expiringKeys(cluster: ScriptedCluster, keys: Keys): Promise<void> {
  const lives = new Map<string, Life>();
  const stop = new AbortController();
  const { kv } = keys.callers[0].cluster;
  const changes = kv.watch({ prefix: `${keys.prefix}/` }, { signal: stop.signal });
  let gone = 0;
  const follow = async (): Promise<void> => {
    for await (const { key, item } of changes) {
      const life = lives.get(key);
      if (item !== undefined || life === undefined) continue;
      life.goneAt = cluster.clock.now();
      gone++;
    }
  };
  cluster.judge.spawn(follow());
  // The watch has begun once a later write of its process is done.
  await kv.put("begun", "", PATIENT);
  await Promise.all(keys.callers.map((program) => write(cluster, program, keys, lives)));
  await cluster.until("ttlMs: then it is deleted", () => gone === lives.size, keys.prefix);
  stop.abort();
  for (const [key, { ttlMs, calledAt, storedAt, goneAt = 0 }] of lives) {
    const detail = `${key} of ${ttlMs} ms: called ${calledAt}, stored ${storedAt}, gone ${goneAt}`;
    cluster.expect("ttlMs: the key stays that long", goneAt >= calledAt + ttlMs, detail);
    const lateMs = goneAt - storedAt - ttlMs;
    cluster.expect("ttlMs: it ends on time", keys.isOnTime(ttlMs, lateMs), detail);
  }
}

async function write(
  cluster: ScriptedCluster,
  program: Program,
  { prefix, bulk, ttlMsMax }: Keys,
  lives: Map<string, Life>,
): Promise<void> {
  const { dice } = cluster;
  const { kv } = program.cluster;
  const map = await program.cluster.map<number>(prefix);
  // Writes with the same TTL share the lease that their writer brings along.
  const usualMs = dice.spreadWhole(500, 3000);
  const ifApplied = (error: unknown): void => expectApplied(cluster, program, error);
  for (const way of ["put", "txn", "set", "put", "set", "put"]) {
    const puts = Array.from({ length: way === "txn" ? bulk : 1 }, () => {
      const ttlMs = way === "put" ? usualMs : dice.spreadWhole(1, 2 * ttlMsMax) / 2;
      const life: Life = { ttlMs, calledAt: cluster.clock.now(), storedAt: 0 };
      const name = `${lives.size}`;
      lives.set(`${prefix}/${name}`, life);
      return { name, life, operation: { put: `${prefix}/${name}`, value: "1", ttlMs } };
    });
    if (way === "txn") {
      const unused = [{ put: "unused", value: "1", ttlMs: 1 }];
      const operations = puts.map(({ operation }) => operation);
      const txn = { if: [{ key: "begun", revision: 0 }], do: unused, else: operations };
      await kv.txn(txn, PATIENT).catch(ifApplied);
    }
    for (const { name, life, operation } of puts) {
      const options = { ttlMs: life.ttlMs, ...PATIENT };
      if (way === "put") await kv.put(operation.put, "1", options).catch(ifApplied);
      if (way === "set") await map.set(name, 1, options).catch(ifApplied);
      life.storedAt = cluster.clock.now();
    }
    await program.sleep(dice.between(0, 900));
  }
}

/** A leader's own write has no session, so its result is lost if it returns in a snapshot. */
function expectApplied(cluster: ScriptedCluster, program: Program, error: unknown): void {
  if (!(error instanceof Unknown && error.cause instanceof ResultLostError)) throw error;
  const snapshotIndex = program.member?.parts?.replica.status().snapshotIndex ?? 0;
  const isKept = cluster.judge.excuses("result-in-a-snapshot", error.cause.index <= snapshotIndex);
  cluster.expect("ttlMs: a write has its result", isKept, error.message);
}
