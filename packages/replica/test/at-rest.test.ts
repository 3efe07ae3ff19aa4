/** A replica that has been through many faults holds no more in memory than before (G1, G2, G6). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { HeapRoot, heldByPart } from "./heap.ts";
import { bytes } from "./journal.ts";

const PARTS = [
  "ApplyPump",
  "DiskQueue",
  "Driver",
  "Handshakes",
  "LocalSession",
  "LocalSnapshots",
  "Log",
  "Proposals",
  "ProposalsByIndex",
  "Proposer",
  "ReadIndex",
  "Reads",
  "ReceivedSnapshots",
  "Replica",
  "SegmentList",
  "Sessions",
  "SnapshotChunks",
  "SnapshotStore",
  "Wal",
];
/** Classes of the objects that a replica is given: they are not part of it. */
const GIVEN = ["EventQueue", "Journal", "Scheduler", "SimDisk", "SimNetwork", "VirtualClock"];

const EVERY = 40;

/**
 * Additional objects that a part may hold: for its role, a timer, the members in a snapshot or a
 * number that has grown.
 */
const MORE_MAX = 20;
/** The same for `Sessions`, which has one for each node, with the answers of its last commands. */
const MORE_SESSIONS_MAX = 400;

/** Proposes and reads on all nodes at once. Some callers soon give up. */
function proposeEverywhere(cluster: Cluster): Promise<unknown> {
  const all = cluster.members.flatMap(({ id, replica }) =>
    Array.from({ length: 30 }, (_, i) => {
      const controller = new AbortController();
      if (i % 7 === 0) cluster.clock.setTimer(i, () => controller.abort());
      const options = { timeoutMs: 50 + i * 20, signal: controller.signal };
      if (i % 3 === 0) return replica?.read(() => i, options);
      return replica?.propose(bytes(`${id} ${i}`), options);
    }),
  );
  return Promise.allSettled(all);
}

/**
 * Isolates or crashes each node in turn under load, so that it needs a snapshot. In the end all
 * nodes restart from a log of some length.
 */
async function causeFaults(cluster: Cluster): Promise<void> {
  for (let round = 0; round < 12; round++) {
    const victim = 1 + (round % 3);
    const waiting = [proposeEverywhere(cluster)];
    await cluster.clock.sleep(20);
    if (round % 2 === 0) cluster.network.isolate(victim);
    else cluster.crash(victim);
    await cluster.clock.sleep(1000);
    waiting.push(proposeEverywhere(cluster));
    await cluster.clock.sleep(300);
    if (round % 2 === 0) cluster.network.heal();
    else await cluster.start(victim);
    await Promise.all(waiting);
  }
  await proposeMany(cluster, EVERY - 5);
  await cluster.agreed();
  for (const { id } of cluster.members) {
    cluster.crash(id);
    await cluster.start(id);
  }
}

/** The number of objects that each of these replicas holds when it is idle, by part. */
async function heldWhenIdle(cluster: Cluster, ids: readonly number[]) {
  await proposeMany(cluster, 1);
  await cluster.agreed();
  await cluster.clock.sleep(1000);
  const roots = ids.map((id) => new HeapRoot(cluster.replica(id)));
  const held = await heldByPart(PARTS, GIVEN);
  assert.equal(held.length, roots.length);
  return held;
}

test("G1 without a majority, nothing is kept of calls that have timed out or were aborted", async () => {
  await inCluster({}, async (cluster) => {
    const replica = await cluster.start(1);
    const root = new HeapRoot(replica);
    const heldAfter = async (calls: number): Promise<ReadonlyMap<string, number>> => {
      for (let seq = 1; seq <= calls; seq++) {
        const abort = new AbortController();
        const options = { timeoutMs: 20, signal: abort.signal };
        const ended = Promise.allSettled([
          replica.read(() => {}, options),
          replica.propose(bytes("x"), options),
          replica.clients.propose({ kind: "settle", session: 1, seq, floor: 1 }, options),
        ]);
        if (seq % 2 === 0) abort.abort();
        await ended;
      }
      const [held] = await heldByPart(
        ["Reads", "ReadIndex", "Proposals", "ClientCommands"],
        [...GIVEN, "Driver"],
      );
      assert.ok(held);
      return held;
    };

    const before = await heldAfter(10);
    const after = await heldAfter(200);

    for (const [part, count] of after) {
      assert.ok(count < (before.get(part) ?? 0) + 50, `${part} holds ${count} objects`);
    }
    assert.equal(root.object, replica);
  });
});

test("G1 G2 G6 after load, partitions, crashes and snapshots, no part of a replica holds more than before", async () => {
  const replica = { snapshotEveryEntries: EVERY, snapshotChunkBytes: 256 };
  await inCluster({ replica, config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 2 * EVERY);
    // Measure a leader, which holds more than a follower: the progress of its peers.
    const [before] = await heldWhenIdle(cluster, [await cluster.leader()]);
    assert.ok(before);
    assert.deepEqual([...before.keys()].sort(), PARTS);

    await causeFaults(cluster);

    for (const held of await heldWhenIdle(cluster, [1, 2, 3])) {
      for (const [part, count] of held) {
        const more = count - (before.get(part) ?? 0);
        const most = part === "Sessions" ? MORE_SESSIONS_MAX : MORE_MAX;
        // The log may hold one interval between snapshots, with up to four objects per entry.
        if (part !== "Log") assert.ok(more <= most, `${part}: ${more} objects more`);
        else assert.ok(count <= 4 * EVERY + MORE_MAX, `${count} objects of log`);
      }
    }
  });
});
