/** Files that are damaged while their node runs (fault:bit-rot). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { readImage } from "@holdfast/replica/internal";
import type { SimDisk } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany, snapshotAll, TIGHT } from "./compacted.ts";

function newest(disk: SimDisk, ending: string): string {
  return disk.names().findLast((name) => name.endsWith(ending)) ?? "";
}

/** Flips a bit in the newest snapshot, and returns its name. */
function rotSnapshot(disk: SimDisk): string {
  const name = newest(disk, ".snap");
  disk.flipBit(name, disk.bytesOf(name).length - 9, 2);
  return name;
}

/** Leaves a stopped follower that needs the snapshot of the leader. */
async function withLaggard(cluster: Cluster) {
  await cluster.startAll();
  const laggard = await cluster.follower();
  await cluster.stop(laggard);
  await proposeMany(cluster, 30);
  await snapshotAll(cluster);
  const leader = await cluster.leader();
  return { laggard, leader, disk: cluster.member(leader).disk };
}

test("E16 a leader whose snapshot has rotted says so, and sends a new one", async () => {
  for (const newEntries of [0, 3]) {
    await inCluster(TIGHT, async (cluster) => {
      const { laggard, leader, disk } = await withLaggard(cluster);
      await proposeMany(cluster, newEntries);
      const name = rotSnapshot(disk);
      const rotten = disk.bytesOf(name);

      await cluster.start(laggard);

      assert.equal((await cluster.agreed()).length, 30 + newEntries);
      assert.equal(cluster.member(laggard).machine.restores, 1);
      assert.equal(
        cluster.replica(leader).status().damagedSnapshot,
        `Snapshot ${name} is damaged: payload checksum does not match`,
      );
      assert.deepEqual(disk.bytesOf(`${name}.damaged`), rotten);
    });
  }
});

test("a leader replaces a snapshot that was removed or cut short", async () => {
  const damages = [
    (disk: SimDisk) => disk.remove(newest(disk, ".snap")),
    async (disk: SimDisk) => (await disk.open(newest(disk, ".snap"))).truncate(100),
  ];
  for (const damage of damages) {
    await inCluster(TIGHT, async (cluster) => {
      const { laggard, leader, disk } = await withLaggard(cluster);
      await damage(disk);

      await cluster.start(laggard);

      assert.equal((await cluster.agreed()).length, 30);
      assert.match(cluster.replica(leader).status().damagedSnapshot ?? "", /snapshot-\w+\.snap/);
    });
  }
});

test("a leader that can't save the new snapshot tries at growing intervals", async () => {
  await inCluster(TIGHT, async (cluster) => {
    const { laggard, leader, disk } = await withLaggard(cluster);
    const { machine } = cluster.member(leader);
    rotSnapshot(disk);
    const attempts: number[] = [];
    const { snapshot } = machine;
    machine.snapshot = () => {
      if (attempts.push(cluster.clock.now()) < 5) throw new Error("busy");
      return snapshot.call(machine);
    };

    await cluster.start(laggard);

    assert.equal((await cluster.agreed()).length, 30);
    const pauses = attempts.slice(1).map((at, nth) => (at - (attempts[nth] ?? 0)) / 150);
    assert.deepEqual(pauses.map(Math.round), [1, 2, 4, 8]);
  });
});

test("a follower whose disk damages every snapshot asks for it at growing intervals", async () => {
  await inCluster(TIGHT, async (cluster) => {
    const { laggard } = await withLaggard(cluster);
    const { disk } = cluster.member(laggard);
    const attempts: number[] = [];
    disk.afterOperation = (operation, name) => {
      if (!name.endsWith("-incoming.tmp")) return;
      if (operation === "create") attempts.push(cluster.clock.now());
      const isFirstChunk = operation === "write" && disk.bytesOf(name).length === 64;
      if (isFirstChunk && attempts.length < 6) disk.flipBit(name, 60, 1);
    };

    await cluster.start(laggard);

    assert.equal((await cluster.agreed()).length, 30);
    const pauses = attempts.slice(1).map((at, nth) => (at - (attempts[nth] ?? 0)) / 150);
    assert.deepEqual(pauses.map(Math.floor), [1, 2, 4, 8, 8]);
  });
});

test("a backup of an idle node doesn't copy a snapshot that has rotted", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    const replica = await cluster.start(1);
    await proposeMany(cluster, 10);
    const index = await replica.snapshot();
    rotSnapshot(cluster.member(1).disk);

    const bytes: number[] = [];
    for await (const chunk of replica.backup()) bytes.push(...chunk);

    assert.equal(readImage("backup", Uint8Array.from(bytes), undefined).meta.index, index);
  });
});
