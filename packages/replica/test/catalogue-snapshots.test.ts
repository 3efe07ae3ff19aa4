/** Snapshots between running replicas: B23 and E1 to E16 of the bug catalogue (§7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePacket, laneOf } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany, snapshotAll, TIGHT } from "./compacted.ts";
import { tap } from "./interference.ts";
import { bytes } from "./journal.ts";

/** Stops a follower, and makes sure that it needs a snapshot to catch up. Returns its id. */
async function withLaggard(cluster: Cluster): Promise<number> {
  await cluster.startAll();
  const laggard = await cluster.follower();
  cluster.crash(laggard);
  await proposeMany(cluster, 30);
  await snapshotAll(cluster);
  return laggard;
}

test("E1 a chunk that is damaged on the way spoils only its own transfer: a later one is installed", async () => {
  await inCluster(TIGHT, async (cluster) => {
    const laggard = await withLaggard(cluster);
    let spoiled = 0;
    let firsts = 0;
    tap(cluster, (packet) => {
      if (packet.kind !== "snapshot-request") return true;
      if (packet.offset === 0) firsts++;
      if (packet.offset === 0 || packet.done || spoiled === 3 || firsts === spoiled) return true;
      spoiled++;
      const data = packet.data.slice();
      data[5] = (data[5] ?? 0) ^ 4;
      const wrong = encodePacket({ ...packet, data });
      cluster.network.deliver(packet.from, packet.to, laneOf(packet), wrong);
      return false;
    });

    await cluster.start(laggard);
    const lines = await cluster.agreed();

    assert.equal(lines.length, 30);
    assert.equal(spoiled, 3);
    assert.ok(firsts > 3, `${firsts} transfers`);
    assert.equal(cluster.member(laggard).machine.restores, 1, "no damaged one was installed");
  });
});

test("E1 a receiver whose disk fills up is sent the snapshot again, and installs it once there is space", async () => {
  await inCluster(TIGHT, async (cluster) => {
    const laggard = await withLaggard(cluster);
    let isFull = true;
    let refused = 0;
    cluster.member(laggard).disk.beforeOperation = (_count, operation, name) => {
      if (!isFull || operation !== "write" || !name.includes("snapshot")) return undefined;
      refused++;
      return refused % 3 === 0 ? "no-space" : undefined;
    };

    await cluster.start(laggard);
    await cluster.until("a write was refused", () => refused > 10);
    assert.equal(cluster.replica(laggard).status().state, "running");
    assert.equal(cluster.member(laggard).machine.restores, 0);

    isFull = false;
    assert.equal((await cluster.agreed()).length, 30);
    assert.equal(cluster.member(laggard).machine.restores, 1);
  });
});

test("E3 a state machine that takes longer to restore than every timeout still catches up, in one attempt", async () => {
  await inCluster(TIGHT, async (cluster) => {
    const laggard = await withLaggard(cluster);
    await cluster.start(laggard);
    const { machine } = cluster.member(laggard);
    const restore = machine.restore.bind(machine);
    machine.restore = async (chunks) => {
      await restore(chunks);
      await cluster.clock.sleep(3000);
    };

    const { term } = cluster.replica(await cluster.leader()).status();
    await proposeMany(cluster, 5, "meanwhile");

    assert.equal((await cluster.agreed()).length, 35);
    assert.equal(machine.restores, 1);
    assert.equal(
      cluster.replica(await cluster.leader()).status().term,
      term,
      "no member campaigned",
    );
  });
});

test("E5 a new follower of a leader with a fully compacted log catches up without new writes", async () => {
  await inCluster(TIGHT, async (cluster) => {
    await cluster.start(1);
    await cluster.start(2);
    await proposeMany(cluster, 20);
    await snapshotAll(cluster);
    const leader = cluster.replica(await cluster.leader()).status();
    assert.equal(leader.logStart, leader.lastIndex, "the whole log is compacted");

    await cluster.start(3);
    await cluster.until(
      "it has caught up",
      () => {
        return cluster.replica(3).status().applied === leader.lastIndex;
      },
      2000,
    );

    assert.equal((await cluster.agreed()).length, 20);
    assert.equal(cluster.replica(await cluster.leader()).status().lastIndex, leader.lastIndex);
  });
});

test("E14 a proposal whose entry is skipped by a snapshot ends as not committed if the snapshot is another leader's, and the node goes on", async () => {
  await inCluster(TIGHT, async (cluster) => {
    await cluster.startAll();
    const old = await cluster.leader();
    await proposeMany(cluster, 3, "before");
    cluster.network.isolate(old);
    const outcomes = [1, 2].map((i) =>
      cluster
        .replica(old)
        .propose(bytes(`stranded ${i}`), { timeoutMs: 600_000 })
        .then(
          () => "applied",
          (error: { code: string }) => error.code,
        ),
    );
    const next = cluster.replica(await cluster.nextLeader(old));
    for (let i = 1; i <= 10; i++) await next.propose(bytes(`after ${i}`));
    await next.snapshot();
    await cluster.clock.sleep(50);
    cluster.network.heal();
    const since = cluster.clock.now();

    assert.deepEqual(await Promise.all(outcomes), ["RAFT_NOT_COMMITTED", "RAFT_NOT_COMMITTED"]);
    assert.ok(cluster.clock.now() - since < 2000, "long before their timeout");
    assert.equal(
      cluster.member(old).machine.restores,
      1,
      "it was the snapshot that ended the wait",
    );
    assert.equal((await cluster.replica(old).propose(bytes("last"))).result, 14);
    assert.equal((await cluster.agreed()).at(-1), "last");
    assert.equal(cluster.replica(old).status().waitingProposals, 0);
  });
});

test("E16 a node whose snapshots are damaged on disk keeps the files, and removes nothing elsewhere", async () => {
  await inCluster(TIGHT, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 10);
    await snapshotAll(cluster);
    const victim = await cluster.leader();
    const left = (await cluster.stop(victim)).kill();
    cluster.member(victim).disk = left;
    const stored = (await left.list()).filter((name) => name.endsWith(".snap"));
    for (const name of stored) left.flipBit(name, 50, 3);
    const before = stored.map((name) => left.bytesOf(name).join());

    const { lostData } = (await cluster.start(victim)).status();

    assert.match(
      lostData ?? "",
      /^The log starts after index \d+, but the newest usable snapshot ends/,
    );
    assert.doesNotMatch(lostData ?? "", /restore|leave this member down/);
    assert.deepEqual(
      stored.map((name) => left.bytesOf(`${name}.lost`).join()),
      before,
    );
    await proposeMany(cluster, 5, "without it");
    await cluster.stop(victim);
    assert.equal((await cluster.agreed()).length, 15);
  });
});

const KEPT = [
  ["a log only", 0, 100],
  ["a snapshot only", 12, 0],
  ["a snapshot and a tail of the log", 8, 0],
  ["a snapshot within the log", 8, 100],
] as const;

for (const size of [1, 3]) {
  for (const [what, snapshotAt, trailingEntries] of KEPT) {
    test(`B23 a cluster of ${size} that restarts with ${what} commits every answered command before a new one`, async () => {
      await inCluster({ size, config: { trailingEntries } }, async (cluster) => {
        await cluster.startAll();
        const leader = await cluster.leader();
        for (let i = 1; i <= 12; i++) {
          await cluster.replica(leader).propose(bytes(`${i}`));
          if (i === snapshotAt) await snapshotAll(cluster);
        }
        await cluster.agreed();
        const { commit, snapshotIndex, logStart } = cluster.replica(leader).status();
        assert.equal(snapshotIndex > 0, snapshotAt > 0);
        assert.equal(logStart > 0, trailingEntries === 0 && snapshotAt > 0);

        for (const { id } of cluster.members) cluster.crash(id);
        await cluster.startAll();
        for (const { id } of cluster.members) {
          const status = cluster.replica(id).status();
          assert.ok(status.applied >= snapshotIndex && status.applied <= commit);
        }

        const next = cluster.replica(await cluster.leader());
        assert.equal((await next.propose(bytes("new"))).result, 13);
        assert.ok(next.status().commit > commit);
      });
    });
  }
}
