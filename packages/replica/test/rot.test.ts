/** Files that are damaged while their node runs (fault:bit-rot). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { readImage } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany, snapshotAll, TIGHT } from "./compacted.ts";
import { bytes } from "./journal.ts";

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

/** Each pause lasts one to two times its `least` election timeouts, and an attempt below one. */
function assertPauses(attempts: readonly number[], least: readonly number[]): void {
  assert.equal(attempts.length, least.length + 1);
  for (const [nth, timeouts] of least.entries()) {
    const took = ((attempts[nth + 1] ?? 0) - (attempts[nth] ?? 0)) / 150;
    assert.ok(took >= timeouts && took < 2 * timeouts + 1, `${took} instead of ${timeouts}`);
  }
}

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
    assertPauses(attempts, [1, 2, 4, 8]);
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
    assertPauses(attempts, [1, 2, 4, 8, 8]);
  });
});

test("a backup of an idle node doesn't copy a snapshot that has rotted", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    const replica = await cluster.start(1);
    await proposeMany(cluster, 10);
    const index = await replica.snapshot();
    rotSnapshot(cluster.member(1).disk);

    const file: number[] = [];
    for await (const chunk of replica.backup()) file.push(...chunk);

    assert.equal(readImage("backup", Uint8Array.from(file), undefined).meta.index, index);
  });
});

const ALONE = { size: 1, config: { trailingEntries: 0 }, replica: { scrubEveryMs: 1000 } };

const ROTS: Record<string, (disk: SimDisk) => unknown> = {
  "its only snapshot": rotSnapshot,
  "its identity": (disk) => disk.flipBit("identity.dat", 9, 0),
  "the header of its newest segment": (disk) => disk.flipBit(newest(disk, ".log"), 4, 0),
  "its last write": (disk) => {
    const name = newest(disk, ".log");
    disk.flipBit(name, disk.bytesOf(name).length - 6, 0);
  },
  "all its files, which are removed": (disk) => disk.lose("all"),
};

for (const [what, rot] of Object.entries(ROTS)) {
  test(`a running node reports damage to ${what}, and a crash after that loses nothing`, async () => {
    await inCluster(ALONE, async (cluster) => {
      const replica = await cluster.start(1);
      await proposeMany(cluster, 5);
      await replica.snapshot();
      await proposeMany(cluster, 5);
      const { term } = replica.status();

      rot(cluster.member(1).disk);
      await cluster.clock.sleep(1500);

      const { damagedFile, damagedSnapshot, trouble } = replica.status();
      assert.match(damagedFile ?? damagedSnapshot ?? "", /\.(snap|dat|log)/);
      assert.equal(trouble, undefined);
      cluster.crash(1);
      assert.ok((await cluster.start(1)).status().term >= term);
      await proposeMany(cluster, 1);
      assert.equal((await cluster.agreed()).length, 11);
    });
  });
}

test("a damaged segment that the log still has costs nothing at a start, and is kept when it is obsolete", async () => {
  for (const isRestarted of [true, false]) {
    const replica = { scrubEveryMs: 1000, snapshotsKept: 2, preallocate: true };
    await inCluster({ ...ALONE, replica }, async (cluster) => {
      await cluster.start(1);
      await proposeMany(cluster, 10);
      const name = newest(cluster.member(1).disk, ".log");
      for (const offset of [90, 91]) cluster.member(1).disk.flipBit(name, offset, 0);
      const rotten = cluster.member(1).disk.bytesOf(name);
      await cluster.clock.sleep(1500);
      await proposeMany(cluster, 2);

      if (isRestarted) {
        cluster.crash(1);
        await cluster.start(1);
      } else await snapshotAll(cluster);

      assert.equal((await cluster.agreed()).length, 12);
      assert.deepEqual(cluster.member(1).disk.bytesOf(`${name}.damaged`), rotten);
    });
  }
});

test("the background check reads 1 MiB per second, and finds nothing in files that come and go", async () => {
  const replica = { scrubEveryMs: 1, segmentBytes: 1 << 20, preallocate: true };
  await inCluster({ ...ALONE, replica }, async (cluster) => {
    const { disk } = cluster.member(1);
    const node = await cluster.start(1);
    await cluster.leader();
    let readBytes = 0;
    const open = disk.open.bind(disk);
    disk.open = async (name) => {
      const file = await open(name);
      const read = file.read.bind(file);
      file.read = (position, length) => {
        readBytes += length;
        return read(position, length);
      };
      return file;
    };
    cluster.member(1).machine.snapshot = () => [new Uint8Array(300_000)];
    const began = cluster.clock.now();

    for (let round = 1; round <= 20; round++) {
      const asked = cluster.clock.now();
      // Some records are longer than a read.
      await node.propose(bytes("x".repeat(round % 2 === 0 ? 300_000 : 90_000)));
      assert.ok(cluster.clock.now() - asked < 10, "commits don't wait for the check");
      if (round % 7 === 0) await node.snapshot();
      await cluster.clock.sleep(200);
    }

    const mebibytes = readBytes / 2 ** 20;
    const seconds = (cluster.clock.now() - began) / 1000;
    assert.ok(mebibytes > seconds / 2 && mebibytes < seconds + 0.5, `${mebibytes} in ${seconds} s`);
    const { damagedFile, damagedSnapshot } = node.status();
    assert.deepEqual([damagedFile, damagedSnapshot], [undefined, undefined]);
  });
});
