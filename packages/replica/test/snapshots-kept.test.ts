/** What is kept in case the newest snapshot gets damaged, and how much space that takes (§7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { openReplica, type Replica, type ReplicaOptions } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { bytes, Journal } from "./journal.ts";

/** Opens member 1 with only those options that have no default. */
async function openWithDefaults(cluster: Cluster): Promise<Replica<number>> {
  const { config, disk, network, clock, machine, random } = cluster.options(1);
  const { id, members, electionTimeoutMs, electionTimeoutMaxMs, heartbeatMs } = config;
  const core = { id, members, electionTimeoutMs, electionTimeoutMaxMs, heartbeatMs };
  const needed = { disk, network, clock, machine, random };
  const replica = await openReplica({
    ...needed,
    config: core as ReplicaOptions<number>["config"],
  });
  cluster.member(1).replica = replica;
  return replica;
}

/** Proposes `count` commands of a little more than `size` bytes, many at a time. */
async function fill(cluster: Cluster, count: number, size = 0): Promise<void> {
  await cluster.leader();
  const padding = "-".repeat(size);
  for (let done = 0; done < count; ) {
    const batch = Math.min(size > 1000 ? 8 : 500, count - done);
    const lines = Array.from({ length: batch }, (_, at) => bytes(`${done + at} ${padding}`));
    await Promise.all(lines.map((line) => cluster.replica(1).propose(line)));
    done += batch;
  }
}

async function snapshotsOn(cluster: Cluster): Promise<readonly string[]> {
  const names = await cluster.member(1).disk.list();
  return names.filter((name) => name.endsWith(".snap"));
}

test("E16 D7 by default, a node whose newest snapshot is damaged starts from the older one and lacks nothing", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await openWithDefaults(cluster);
    await fill(cluster, 25_000);
    const { snapshotIndex } = cluster.replica(1).status();
    assert.ok(snapshotIndex >= 20_000);
    const lines = [...cluster.member(1).machine.lines];
    cluster.crash(1);
    const newest = (await snapshotsOn(cluster)).at(-1) ?? "";
    const { disk } = cluster.member(1);
    disk.flipBit(newest, disk.bytesOf(newest).length - 9, 2);
    cluster.member(1).machine.given.length = 0;

    await openWithDefaults(cluster);
    await proposeMany(cluster, 1, "after");
    assert.deepEqual(await cluster.agreed(), [...lines, "after 1"]);
    const status = cluster.replica(1).status();
    assert.ok((cluster.member(1).machine.given[0]?.index ?? snapshotIndex) < snapshotIndex);
    assert.match(status.damagedSnapshot ?? "", /snap is damaged: payload checksum does not match/);
  });
});

test("E16 a node whose only snapshot is damaged starts from the whole log", async () => {
  const options = { size: 1, replica: { snapshotsKept: 2 }, config: { trailingEntries: 0 } };
  await inCluster(options, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 20);
    await cluster.replica(1).snapshot();
    cluster.crash(1);
    const [only = ""] = await snapshotsOn(cluster);
    cluster.member(1).disk.flipBit(only, 60, 2);
    await cluster.start(1);
    assert.equal((await cluster.agreed()).length, 20);
    assert.equal(cluster.member(1).machine.restores, 0);
  });
});

test("the log kept for an older snapshot takes at most 2.5 times the bytes between two snapshots", async () => {
  const everyBytes = 1 << 20;
  const sizes = { snapshotEveryEntries: 10_000, snapshotEveryBytes: everyBytes, snapshotsKept: 2 };
  const replica = { ...sizes, segmentBytes: 64 << 10 };
  // Otherwise the growing state would make the interval longer.
  const machine = () => Object.assign(new Journal(), { rewrittenBytes: () => 0 });
  const options = { size: 1, replica, machine, config: { trailingBytes: 0 } };
  await inCluster({ ...options, syncMs: () => 1 }, async (cluster) => {
    await cluster.start(1);

    let most = 0;
    for (let round = 0; round < 80; round++) {
      await fill(cluster, 16, 10_000);
      most = Math.max(most, cluster.replica(1).status().walBytes);
    }

    assert.ok(cluster.replica(1).status().snapshotIndex > 1000);
    assert.ok(most > 2 * everyBytes && most < 2.5 * everyBytes, `${most} bytes`);
  });
});

test("a restart with snapshotsKept: 1 compacts the log that was kept for two snapshots", async () => {
  const kept = { snapshotsKept: 2 };
  await inCluster({ size: 1, config: { trailingEntries: 3 }, replica: kept }, async (cluster) => {
    await cluster.start(1);
    const taken: number[] = [];
    for (let round = 0; round < 3; round++) {
      await proposeMany(cluster, 10);
      taken.push(await cluster.replica(1).snapshot());
    }
    const [, older = 0, newest = 0] = taken;
    assert.equal((await snapshotsOn(cluster)).length, 2);
    assert.equal(cluster.replica(1).status().logStart, older);

    cluster.crash(1);
    kept.snapshotsKept = 1;
    await cluster.start(1);
    assert.equal(cluster.replica(1).status().logStart, newest - 3);
    await proposeMany(cluster, 1);
    await cluster.replica(1).snapshot();
    assert.equal((await snapshotsOn(cluster)).length, 1);
  });
});
