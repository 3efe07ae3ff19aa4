/** Memory keeps less of the log than the disk, unless a peer needs it (§7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Index, NodeId, Raft, RaftConfig } from "@holdfast/raft";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { bytes } from "./journal.ts";

/** Runs nodes that keep two snapshots. `inMemory` says after which index a core's log begins. */
function withTwoSnapshots(
  size: number,
  config: Partial<RaftConfig>,
  scene: (cluster: Cluster, inMemory: (id: NodeId) => Index | undefined) => Promise<void>,
): Promise<void> {
  const cores = new Map<NodeId, Raft>();
  const probe = (id: NodeId) => ({ opened: (raft: Raft) => void cores.set(id, raft) });
  const replica = { snapshotsKept: 2, segmentBytes: 512 };
  return inCluster({ size, config, replica, probe }, async (cluster) => {
    await cluster.startAll();
    await scene(cluster, (id) => cores.get(id)?.log.startIndex);
  });
}

/** Proposes 20 commands, and returns the index of a snapshot that all running nodes then take. */
async function interval(cluster: Cluster): Promise<Index> {
  await proposeMany(cluster, 20);
  await cluster.agreed();
  const taken = await Promise.all(cluster.members.map(({ replica }) => replica?.snapshot() ?? 0));
  await cluster.clock.sleep(100);
  return Math.max(...taken);
}

test("space-5 memory keeps the trailing entries, and the disk the log after the older snapshot", async () => {
  await withTwoSnapshots(3, { trailingEntries: 3 }, async (cluster, inMemory) => {
    await interval(cluster);
    const [older, newest] = [await interval(cluster), await interval(cluster)];
    const starts = (id: NodeId) => [inMemory(id), cluster.replica(id).status().logStart];
    for (const { id } of cluster.members) assert.deepEqual(starts(id), [newest - 3, older]);

    const id = await cluster.follower();
    cluster.crash(id);
    const { disk } = cluster.member(id);
    const name = (await disk.list()).findLast((one) => one.endsWith(".snap")) ?? "";
    disk.flipBit(name, disk.bytesOf(name).length - 9, 2);
    await cluster.start(id);
    assert.deepEqual(starts(id), [older, older]);
    assert.equal((await cluster.agreed()).length, 60);
    assert.equal(cluster.member(id).machine.given.length, 20);
  });
});

for (const [config, trailing] of [
  [{ trailingEntries: 0 }, 0],
  [{ trailingEntries: 7 }, 7],
  [{ trailingBytes: 2500 }, 2],
] as const) {
  test(`space-5 a start with ${JSON.stringify(config)} gives the core ${trailing} entries before the snapshot`, async () => {
    const starts: Index[] = [];
    const probe = () => ({ opened: ({ log }: Raft) => void starts.push(log.startIndex) });
    await inCluster({ size: 1, config, replica: { snapshotsKept: 2 }, probe }, async (cluster) => {
      const replica = await cluster.start(1);
      await cluster.leader();
      for (let nth = 0; nth < 30; nth++) await replica.propose(bytes("-".repeat(1000)));
      const index = await replica.snapshot();
      await proposeMany(cluster, 5);
      cluster.crash(1);

      await cluster.start(1);
      assert.deepEqual(starts, [0, index - trailing]);
      assert.equal(cluster.replica(1).status().logStart, 0);
      assert.equal((await cluster.agreed()).length, 35);
    });
  });
}

test("space-6 a leader keeps what a silent follower lacks, until that has caught up", async () => {
  await withTwoSnapshots(3, { trailingEntries: 0 }, async (cluster, inMemory) => {
    await interval(cluster);
    await proposeMany(cluster, 5);
    await cluster.agreed();
    await cluster.clock.sleep(100);
    const [leader, away] = [await cluster.leader(), await cluster.follower()];
    const { lastIndex } = cluster.replica(away).status();
    cluster.crash(away);
    await cluster.clock.sleep(10_000);
    const newest = await interval(cluster);
    assert.equal(inMemory(leader), lastIndex);
    assert.equal(inMemory(cluster.otherThan(leader, away)), newest);

    await cluster.start(away);
    await cluster.agreed();
    assert.equal(cluster.member(away).machine.given.length, 25, "it needed no newer snapshot");
    await cluster.until("the leader drops the entries", () => inMemory(leader) === newest);
  });
});

test("space-6 a leader keeps nothing for a follower that lacks the older snapshot", async () => {
  await withTwoSnapshots(3, { trailingEntries: 0 }, async (cluster, inMemory) => {
    await interval(cluster);
    const [leader, away] = [await cluster.leader(), await cluster.follower()];
    cluster.crash(away);
    await interval(cluster);
    const newest = await interval(cluster);
    assert.equal(inMemory(leader), newest);

    await cluster.start(away);
    assert.equal((await cluster.agreed()).length, 60);
  });
});

test("space-6 a leader keeps at most 64 MiB for a follower", async () => {
  await withTwoSnapshots(3, { trailingEntries: 0 }, async (cluster, inMemory) => {
    const [leader, away] = [await cluster.leader(), await cluster.follower()];
    cluster.crash(away);
    for (const { machine } of cluster.members) machine.apply = () => 0;
    const command = new Uint8Array(6 << 20);
    for (let nth = 0; nth < 11; nth++) await cluster.replica(leader).propose(command);
    const index = await cluster.replica(leader).snapshot();
    assert.ok((inMemory(leader) ?? 0) >= index - 10);
  });
});
