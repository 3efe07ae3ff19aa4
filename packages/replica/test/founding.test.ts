/** Founding a cluster: from empty directories, once, and with all nodes in the list. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

test("a cluster is founded when all founders are running, not when a majority is", async () => {
  await inCluster({ isUnfounded: true }, async (cluster) => {
    await cluster.start(1);
    await cluster.start(2);

    await cluster.clock.sleep(20_000);

    for (const id of [1, 2]) {
      const { clusterId, term, trouble } = cluster.replica(id).status();
      assert.deepEqual({ clusterId, term }, { clusterId: 0, term: 0 });
      assert.match(
        trouble ?? "",
        /^is waiting for member 3: a new cluster starts once all its members are running$/,
      );
    }
    await assert.rejects(cluster.replica(1).propose(bytes("early"), { timeoutMs: 100 }), {
      reason: "no-leader",
    });
    await cluster.start(3);
    await cluster.replica(await cluster.leader()).propose(bytes("first"));
    assert.deepEqual(await cluster.agreed(), ["first"]);
    const ids = cluster.members.map(({ replica }) => replica?.status().clusterId);
    assert.notEqual(ids[0], 0);
    assert.deepEqual(ids, Array(3).fill(ids[0]));
    assert.equal(cluster.replica(1).status().trouble, undefined);
  });
});

test("a cluster of one is founded and has a leader at once", async () => {
  await inCluster({ size: 1, isUnfounded: true }, async (cluster) => {
    const startedAt = cluster.clock.now();
    const replica = await cluster.start(1);
    await replica.propose(bytes("a"));
    assert.ok(cluster.clock.now() - startedAt < 20, "no election timeout is waited for");
  });
});

test("nodes of a new cluster take their snapshots in turns", async () => {
  const replica = { snapshotEveryEntries: 30 };
  await inCluster({ isUnfounded: true, replica }, async (cluster) => {
    await cluster.startAll();
    const leader = cluster.replica(await cluster.leader());
    for (let i = 0; i < 31; i++) await leader.propose(bytes(`${i}`));
    await cluster.agreed();
    const indexes = cluster.members.map(({ replica }) => replica?.status().snapshotIndex);
    assert.deepEqual(indexes, [30, 20, 10]);
  });
});

test("a founder that crashes before it learns of the founding learns of it later", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    await inCluster({ isUnfounded: true, seed }, async (cluster) => {
      await cluster.startAll();
      await cluster.until("the first has founded", () => cluster.replica(1).status().clusterId > 0);
      const unaware = [2, 3].filter((id) => cluster.replica(id).status().clusterId === 0);
      for (const id of unaware) cluster.crash(id);
      await cluster.clock.sleep(1000);
      for (const id of unaware) await cluster.start(id);
      await cluster.replica(await cluster.leader()).propose(bytes("first"));
      assert.deepEqual(await cluster.agreed(), ["first"]);
    });
  }
});

test("when all founders crash again and again, there is one cluster in the end", async () => {
  let founded = 0;
  for (let seed = 1; seed <= 40; seed++) {
    await inCluster({ isUnfounded: true, seed }, async (cluster) => {
      const random = cluster.random.fork("crashes");
      for (let round = 0; round < 4; round++) {
        await Promise.all(cluster.members.map(({ id }) => cluster.start(id)));
        await cluster.clock.sleep(random.fraction() * 30);
        for (const { id } of cluster.members) cluster.crash(id, "some");
      }

      await cluster.startAll();
      await cluster.replica(await cluster.leader()).propose(bytes("first"));
      await cluster.agreed();

      const ids = new Set(cluster.members.map(({ replica }) => replica?.status().clusterId));
      assert.equal(ids.size, 1);
      founded++;
    });
  }
  assert.equal(founded, 40);
});

/** Starts nodes, each with its own list of founders. */
async function startWith(cluster: Cluster, lists: Record<number, number[]>): Promise<void> {
  for (const [id, voters] of Object.entries(lists)) {
    await cluster.start(Number(id), { members: membersOf(voters) });
  }
}

test("founders with different lists don't found a cluster", async () => {
  await inCluster({ isUnfounded: true }, async (cluster) => {
    await startWith(cluster, { 1: [1, 2], 2: [1, 2, 3], 3: [1, 2, 3] });
    await cluster.clock.sleep(10_000);
    for (const { replica } of cluster.members) assert.equal(replica?.status().clusterId, 0);
  });
});

test("C17 once there is a cluster, a changed list of members changes nothing", async () => {
  await inCluster({ isUnfounded: true }, async (cluster) => {
    await cluster.startAll();
    await cluster.replica(await cluster.leader()).propose(bytes("a"));
    cluster.crash(3);
    cluster.crash(2);
    await startWith(cluster, { 3: [1, 2, 3, 4, 5], 2: [2] });
    await cluster.replica(await cluster.leader()).propose(bytes("b"));
    assert.deepEqual(await cluster.agreed(), ["a", "b"]);
  });
});
