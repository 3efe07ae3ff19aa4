/**
 * Starting a replica on a log and a snapshot that don't fit together, or on the disk of another
 * node.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { openReplica, openSnapshots } from "@holdfast/replica";
import { foundedBy, IDENTITY } from "@holdfast/testkit";
import { encodePart } from "../src/sessions/snapshot-part.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { contents } from "./crashes.ts";
import { bytes } from "./journal.ts";

test("E6 E15 start: a snapshot beyond the log replaces the log, and the term never decreases", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await cluster.start(1);
    const disk = await cluster.stop(1);
    const snapshots = await openSnapshots(disk, { identity: IDENTITY, chunkBytes: 100 });
    const meta = { index: 9, term: 4, time: 0, members: membersOf([1]) };
    const sessions = encodePart({ sessions: new Map(), termStarts: [], format: 6 });
    await snapshots.save(meta, [sessions, bytes("one\n"), bytes("two\n")]);
    await snapshots.close();
    await cluster.start(1);
    const status = cluster.replica(1).status();
    assert.equal(status.lastIndex, 9);
    assert.equal(status.term, 4);
    assert.deepEqual(cluster.member(1).machine.lines, ["one", "two"]);

    await cluster.leader();
    assert.equal((await cluster.replica(1).propose(bytes("three"))).result, 3);

    cluster.crash(1);
    await cluster.start(1);
    assert.deepEqual(await cluster.agreed(), ["one", "two", "three"]);
  });
});

test("E15 H14 start: a log that begins after the newest snapshot is refused each time", async () => {
  await inCluster({ size: 1, config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 5);
    await cluster.replica(1).snapshot();
    await cluster.until("the log is compacted", () => cluster.replica(1).status().logStart > 0);
    await cluster.clock.sleep(10);
    const disk = await cluster.stop(1);
    for (const name of await disk.list()) if (name.endsWith(".snap")) await disk.remove(name);
    for (let round = 0; round < 2; round++) {
      await assert.rejects(cluster.start(1), { code: "STORE_GAP", snapshotIndex: 0, logStart: 6 });
    }
  });
});

/** Leaves a stopped node with a snapshot and without a log. */
async function loseLog(cluster: Cluster): Promise<void> {
  await cluster.start(1);
  await proposeMany(cluster, 5);
  await cluster.replica(1).snapshot();
  const disk = await cluster.stop(1);
  for (const name of await disk.list()) if (name.startsWith("wal-")) await disk.remove(name);
}

test("D7 H14 start: a snapshot without a log is refused each time, because the votes are lost", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await loseLog(cluster);
    for (let round = 0; round < 2; round++) {
      await assert.rejects(cluster.start(1), { code: "STORE_INCOMPLETE", missing: "log" });
    }
  });
});

test("D7 start: a damaged snapshot without a log is refused, too, because it shows that the node has voted", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await loseLog(cluster);
    const { disk } = cluster.member(1);
    for (const name of await disk.list()) {
      if (name.endsWith(".snap")) (await disk.open(name)).write(0, new Uint8Array(64));
    }

    const refused = {
      code: "STORE_INCOMPLETE",
      missing: "log",
      message: /its log is missing \(.*snap/,
    };
    for (let round = 0; round < 2; round++) await assert.rejects(cluster.start(1), refused);
  });
});

test("C17 D12 E7 start: the disk of another node or cluster is refused and not changed", async () => {
  await inCluster({ size: 2 }, async (cluster) => {
    await cluster.start(1);
    const disk = await cluster.stop(1);
    const before = await contents(disk);
    cluster.member(2).disk = disk;
    await assert.rejects(cluster.start(2), { code: "STORE_IDENTITY" });
    const founding = { ...foundedBy([1, 2]), clusterId: 8 };
    await assert.rejects(openReplica({ ...cluster.options(1), founding }), {
      code: "STORE_IDENTITY",
    });
    assert.deepEqual(await contents(disk), before);
  });
});

test("start: a state machine that can't be restored fails the start and doesn't keep the disk locked", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 3);
    await cluster.replica(1).snapshot();
    await cluster.stop(1);
    const { machine } = cluster.member(1);
    Object.assign(machine, { restore: () => Promise.reject(new Error("newer format")) });
    const options = { ...cluster.options(1), machine };
    await assert.rejects(openReplica(options), { code: "MACHINE_FAILED", index: 4 });
    await cluster.start(1);
    assert.equal((await cluster.agreed()).length, 3);
  });
});
