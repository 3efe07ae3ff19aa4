/** An empty directory serves no cluster before its old peers could call it (identity-13). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { joinedId, openReplica, type Replica, type ReplicaOptions } from "@holdfast/replica";
import { foundedBy } from "@holdfast/testkit";
import { FORMATS } from "../src/basics/formats.ts";
import { decodeHello, encodeHello } from "../src/identity/hello.ts";
import { calleeOf } from "../src/identity/second-cluster.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes, Journal } from "./journal.ts";

const WAIT_MS = 2000;
const OPTIONS = { isUnfounded: true, hasConnections: true, replica: { replaceAfterMs: 2000 } };

async function start(
  cluster: Cluster,
  id: number,
  list: readonly number[],
  change: (options: ReplicaOptions<number>) => Partial<ReplicaOptions<number>> = () => ({}),
): Promise<Replica<number>> {
  const member = cluster.member(id);
  member.machine = new Journal();
  const options = cluster.options(id);
  member.replica = await openReplica({
    ...options,
    config: { ...options.config, members: membersOf(list) },
    addresses: Object.fromEntries(list.map((one) => [one, `${one}`])),
    network: Object.assign(options.network, { calledWithinMs: WAIT_MS }),
    ...change(options),
  });
  return member.replica;
}

async function timed(cluster: Cluster, action: () => Promise<unknown>): Promise<number> {
  const since = cluster.clock.now();
  await action();
  return cluster.clock.now() - since;
}

async function add(cluster: Cluster, number: number): Promise<void> {
  const isLeader = ({ replica }: Cluster["members"][number]): boolean =>
    replica?.status().role === "leader";
  const { id } = await cluster.until("a leader", () => cluster.members.find(isLeader));
  const leader = cluster.replica(id);
  await leader.propose(bytes(`before ${number}`));
  const { voters, nodes } = leader.members;
  const node = { id: joinedId(number, 2 ** 40), storeId: 0, name: `n${number}` };
  const all = [...nodes, { ...node, address: `${number}` }].sort((a, b) => a.id - b.id);
  const change = { voters: [...voters, node.id], learners: [], nodes: all };
  assert.ok(leader.request({ kind: "change-members", ...change }).ok);
}

async function grow(cluster: Cluster, founders: readonly number[]): Promise<void> {
  await Promise.all(founders.map((id) => start(cluster, id, founders)));
  for (const { id } of cluster.members.slice(founders.length)) {
    await add(cluster, id);
    const replica = await start(cluster, id, [1, id]);
    await cluster.until("it has joined", () => replica.status().trouble === undefined, 30_000);
    await cluster.clock.sleep(500);
  }
}

function wipe(cluster: Cluster, id: number): void {
  cluster.crash(id);
  cluster.member(id).disk = cluster.newDisk(id);
}

/** Starts the node alone in its list, and kills it before it has listened to the end. */
async function startAndKill(cluster: Cluster, id: number): Promise<void> {
  const opening = start(cluster, id, [id]).catch(() => {});
  await cluster.clock.sleep(WAIT_MS - 200);
  cluster.crash(id, "all");
  await opening;
}

test("a lone founder listens at its first start, says so once, and starts at once from then on", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    const said: number[] = [];
    const open = (): Promise<unknown> =>
      start(cluster, 1, [1], () => ({ onListening: (forMs) => said.push(forMs) }));

    const firstMs = await timed(cluster, open);
    assert.ok(firstMs >= WAIT_MS && firstMs < WAIT_MS + 100, `${firstMs} ms`);
    await cluster.replica(1).propose(bytes("first"), { timeoutMs: 100 });
    cluster.crash(1);

    assert.ok((await timed(cluster, open)) < 100);
    assert.deepEqual(said, [WAIT_MS]);
  });
});

test("fault:founder-wiped a wiped founder whose peers call at their slowest doesn't open", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    await grow(cluster, [1]);
    for (let round = 0; round < 5; round++) {
      wipe(cluster, 1);
      await cluster.clock.sleep(5000 + 210 * round);
      await assert.rejects(start(cluster, 1, [1]), { code: "SECOND_CLUSTER" });
    }

    await (await start(cluster, 1, [1])).propose(bytes("back"), { timeoutMs: 20_000 });
    assert.deepEqual(await cluster.agreed(), ["before 2", "before 3", "back"]);
  });
});

test("a founder that was killed while it listened listens again, from the beginning", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    await startAndKill(cluster, 1);
    await startAndKill(cluster, 1);

    assert.ok((await timed(cluster, () => start(cluster, 1, [1]))) >= WAIT_MS);
  });
});

test("an added node that is alone in its list stops, also at its second start", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    await start(cluster, 1, [1]);
    await startAndKill(cluster, 2);
    await add(cluster, 2);

    await assert.rejects(start(cluster, 2, [2]), { code: "SECOND_CLUSTER" });
  });
});

test("a wiped founder stops also if it spells its address differently now", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    await grow(cluster, [1]);
    wipe(cluster, 1);

    const opening = start(cluster, 1, [1], () => ({ addresses: { 1: "01" } }));
    await assert.rejects(opening, { code: "SECOND_CLUSTER" });
  });
});

for (const [known, own, outcome] of [
  ["db1.staging:1", "db1.prod:1", "founds"],
  ["db1.prod:1", "DB1.prod.:1", "joins"],
  ["db1.prod:1", "10.0.0.1:1", "stops"],
  ["db1.prod.svc:1", "db1.prod:1", "stops"],
] as const) {
  test(`identity-14 a lone founder at ${own} that is called as ${known} ${outcome}`, async () => {
    await inCluster(OPTIONS, async (cluster) => {
      await grow(cluster, [1]);
      const { clusterId } = cluster.replica(2).status();
      wipe(cluster, 1);
      const open = (): Promise<Replica<number>> =>
        start(cluster, 1, [1], ({ network }) => {
          const begin = network.start.bind(network);
          network.start = (receiver) => {
            const greeted = receiver.greeted.bind(receiver);
            const place = { address: known, vacantMs: undefined };
            receiver.greeted = (hello, isHeard) =>
              greeted(encodeHello({ ...decodeHello(hello), place }), isHeard);
            begin(receiver);
          };
          return {
            addresses: { 1: own },
            network: Object.assign(network, { calledWithinMs: WAIT_MS }),
          };
        });

      if (outcome !== "founds") await assert.rejects(open(), { code: "SECOND_CLUSTER" });
      if (outcome === "stops") await assert.rejects(open(), { message: /calls it as the member/ });
      else assert.equal((await open()).status().clusterId === clusterId, outcome === "joins");
    });
  });
}

test("a wiped founder that has moved stops if the lists of the others have its new address", () => {
  const place = { address: "old:1", vacantMs: undefined, listed: "new:1" };
  const start = { number: 1, word: 1 };
  const sent = { from: 2, to: 1, storeId: 1, start, formats: FORMATS, name: "n2", address: "" };
  const founding = foundedBy([1, 2]);
  const hello = decodeHello(
    encodeHello({ ...sent, founding, members: [], memory: undefined, place }),
  );
  const identity = { number: 1, nodeId: 1, founding: undefined, start };
  assert.equal(calleeOf(hello, { identity, address: "new:1", isKnownByAddress: false }), "this");
});

for (const [pauseMs, leastMs] of [
  [900, WAIT_MS + 900],
  [1200, 1500 + 1200 + WAIT_MS],
] as const) {
  test(`fault:process-pause a pause of ${pauseMs} ms isn't listening`, async () => {
    await inCluster(OPTIONS, async (cluster) => {
      const { clock } = cluster;
      const from = clock.now() + 1500;
      const setTimer: typeof clock.setTimer = (delayMs, fire) => {
        const isPaused = clock.now() < from && clock.now() + delayMs >= from;
        return clock.setTimer(isPaused ? delayMs + pauseMs : delayMs, fire);
      };
      const paused = { now: () => clock.now(), soon: clock.soon.bind(clock), setTimer };

      const tookMs = await timed(cluster, () => start(cluster, 1, [1], () => ({ clock: paused })));
      assert.ok(tookMs >= leastMs, `${tookMs} ms`);
    });
  });
}

test("two wiped founders of a cluster of five found no other, and take their old places", async () => {
  await inCluster({ ...OPTIONS, size: 5 }, async (cluster) => {
    await grow(cluster, [1, 2]);
    const { clusterId } = cluster.replica(3).status();
    for (const id of [1, 2]) wipe(cluster, id);
    await cluster.clock.sleep(5000);

    for (const one of await Promise.all([1, 2].map((id) => start(cluster, id, [1, 2])))) {
      await one.propose(bytes("back"), { timeoutMs: 30_000 });
      assert.equal(one.status().clusterId, clusterId);
    }
  });
});

test("three wiped founders found no cluster if an old member has called any of them", async () => {
  for (const called of [1, 3]) {
    await inCluster({ ...OPTIONS, size: 4 }, async (cluster) => {
      const founders = [1, 2, 3];
      await grow(cluster, founders);
      for (const id of founders) wipe(cluster, id);
      const first = await start(cluster, called, founders);
      await cluster.clock.sleep(WAIT_MS);
      cluster.crash(4);

      for (const id of founders) if (id !== called) await start(cluster, id, founders);
      await cluster.clock.sleep(10_000);
      for (const id of founders) assert.equal(cluster.replica(id).status().clusterId, 0);
      assert.throws(() => first.peek(() => {}), { code: "RAFT_NOT_COMMITTED" });
      assert.match(first.status().trouble ?? "", /member 4 has called it as a member of a cluster/);
    });
  }
});
