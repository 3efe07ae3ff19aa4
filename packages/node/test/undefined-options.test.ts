/** An option that is undefined has its default. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { openServer } from "@holdfast/server";
import { simulate, testCluster } from "@holdfast/sim";
import { tmpDir } from "@holdfast/testkit";
import { type Cluster, connect, machine, open, simulated } from "holdfast";
import { OPTIONS, type Taker } from "../src/settings/node-options.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const counter = machine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
const [CALL, LEASE] = [unset("timeoutMs", "signal"), unset("ttlMs", "signal")];

function unset<const Name extends string>(...names: Name[]): Record<Name, undefined> {
  return Object.fromEntries(names.map((name) => [name, undefined])) as Record<Name, undefined>;
}

/** Every option in the table, so that new ones are tried too. */
function allUnset(taker: Taker, isNested: boolean): object {
  const taken = Object.entries(OPTIONS).filter(([, { of }]) => of.includes(taker));
  return Object.fromEntries(
    taken.map(([name, { fields }]) => [
      name,
      isNested && fields ? unset(...Object.keys(fields)) : undefined,
    ]),
  );
}

async function useAndClose(cluster: Cluster<typeof counter.commands>): Promise<void> {
  const { kv } = cluster;
  assert.ok(await cluster.with({ ...CALL, lease: undefined }).do.add());
  const changes = kv.watch("k", unset("revision", "signal"));
  await kv.put("k", "v", { ...CALL, ...unset("lease", "ttlMs") });
  for await (const _change of changes) break;
  await kv.list({ prefix: "k" }, { ...CALL, ...unset("limit", "after") });
  await kv.txn(unset("if", "do", "else"), CALL);
  await kv.lease(LEASE);
  assert.equal(await cluster.lock("a", () => 1, { ...LEASE, waitMs: undefined }), 1);
  assert.ok(await cluster.tryLock("b", LEASE));
  await cluster.once("c", () => 1, { ...LEASE, ...unset("waitMs", "rememberMs") });
  for await (const _term of cluster.lead("d", LEASE)) break;
  await (await cluster.map("e")).set("k", 1, { ...CALL, ttlMs: undefined });
  await cluster.schedules.list(CALL);
  await cluster.close(unset("graceMs"));
}

test("a member, a client and their calls take undefined for each option", async (t) => {
  const backup = { dir: tmpDir(t), ...unset("everyMs", "keep", "restore") };
  const member = await open({
    ...allUnset("open", true),
    dir: tmpDir(t),
    machine: counter,
    backup,
    log,
  });
  try {
    const members = [member.status().address];
    await useAndClose(
      await connect({ members, machine: counter, ...unset("discover", "tls", "log") }),
    );
    assert.deepEqual(
      member.members.plan({ do: "replace", id: 1, address: undefined }),
      member.members.plan({ do: "replace", id: 1 }),
    );
    await useAndClose(member);
  } finally {
    await member.close();
  }
});

test("a server takes undefined for each option", async (t) => {
  const listen = "127.0.0.1:0";
  const needed = { id: 1, dir: tmpDir(t), listen, peers: { 1: listen }, client: listen, log };
  await (await openServer({ ...allUnset("openServer", false), ...needed })).close();
});

test("the simulator takes undefined for options and knobs", async () => {
  await (await testCluster(unset("machine", "date"))).close();
  await simulate({
    ...unset("plan", "recipe", "clients", "thinkMs", "invariant", "state", "shrinkRuns", "pump"),
    ...{ seed: 1, nodes: 1, faults: "none", durationMs: 100 },
    machine: () => simulated(counter),
    workload: () => ({ add: undefined }),
    knobs: unset("heartbeatMs", "snapshotEveryEntries"),
  });
});
