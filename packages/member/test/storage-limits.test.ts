/** The limits on the cache, the log, snapshots and replication, on three members. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import type { Raft } from "@holdfast/raft";
import { budgetFor } from "../src/index.ts";
import { bytes, withCached } from "./cache-scene.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { counter, startThree, zeros } from "./three-scene.ts";

const diskOf = (stage: MemberScene, id: number) => stage.disks.get(id) ?? assert.fail("no disk");
const filesOf = (stage: MemberScene, id: number, pattern: RegExp) =>
  diskOf(stage, id)
    .names()
    .filter((name) => pattern.test(name));
const SNAPSHOTS = /\.snap$/;
const SEGMENTS = /^wal-\d+\.log$/;

/** Members with 300 kB of data that have each taken three snapshots. */
async function startSaved(stage: MemberScene) {
  stage.config = { trailingEntries: 0 };
  stage.options = { segmentBytes: 1 << 16, snapshotChunkBytes: 10_000 };
  const three = await startThree(stage);
  const save = async (): Promise<void> => {
    for (const { cluster } of three.all) await cluster.do.take(zeros(30_000));
    await stage.clock.sleep(3000);
    for (const { replica } of three.all) await replica.snapshot();
    await stage.clock.sleep(1000);
  };
  await three.leader.cluster.kv.put("data", zeros(300_000));
  for (let nth = 0; nth < 3; nth++) await save();
  return { ...three, save };
}

function fillDisks(stage: MemberScene): void {
  for (const disk of stage.disks.values()) disk.faults.capacityBytes = disk.usedBytes();
}

test("members keep only cacheBytes of values in memory, besides small ones and those of locks", () =>
  withCached([1, 2, 3], async (all, stage) => {
    for (const [id, cacheBytes] of [
      [2, 10_000],
      [3, Number.POSITIVE_INFINITY],
    ] as const) {
      stage.memory = { cacheBytes };
      await all.crash(id);
      await all.start(id);
    }
    const { cluster } = all.at(2);
    await cluster.kv.delete({ prefix: "key/" });
    for (let nth = 0; nth < 20; nth++) await cluster.kv.put(`${nth}`, zeros(1000));
    await cluster.kv.put("short", zeros(128));
    await cluster.kv.compact();
    const { store } = all.at(2).port;
    await store.execute({ kind: "lease-grant", id: 1n, ttl: 600 });
    await store.execute({ kind: "put", key: bytes("lock/1"), value: zeros(500), lease: 1n });

    await all.save();

    const onDisk = stage.voters.map((id) => all.at(id).port.store.local.sizes.onDiskBytes);
    assert.deepEqual(onDisk, [20_000, 10_000, 0]);
    for (const id of stage.voters)
      assert.equal((await all.at(id).cluster.kv.get("0"))?.bytes.length, 1000);
  }));

for (const isDamaged of [false, true]) {
  test(`space-7 a long log stays on disk, and a follower gets ${isDamaged ? "a snapshot if it is damaged" : "it from there"}`, () =>
    withMembers(async (stage) => {
      const cores: Raft[] = [];
      stage.options = {
        logMemoryBytes: 3000,
        segmentBytes: 4096,
        probe: { opened: (raft) => void cores.push(raft) },
      };
      const { leader, follower } = await startThree(stage);
      const [from, late] = [leader.replica.status().id, follower.replica.status().id];
      await stage.crash(late);
      for (let nth = 0; nth < 60; nth++) await leader.cluster.do.take(`<${nth}>`.padEnd(100));
      // Packets that were on their way to the follower must be gone.
      await stage.clock.sleep(5000);
      const disk = diskOf(stage, from);
      for (const name of filesOf(stage, from, SEGMENTS)) {
        const at = Buffer.from(disk.bytesOf(name)).indexOf("<40>");
        if (isDamaged && at >= 0) disk.flipBit(name, at, 0);
      }

      for (let starts = 0; starts < 2; starts++) {
        const { cluster, replica } = await stage.start(late, counter);
        assert.equal(await cluster.with({ timeoutMs: 30_000 }).ask.runs(), 60);
        await stage.clock.sleep(100);
        assert.equal(replica.status().snapshotIndex > 0, isDamaged);
        assert.ok(cores.length > 3 && cores.every(({ log }) => log.entries.length <= 15));
        await stage.crash(late);
      }
    }));
}

test("members keep two snapshots, and the log from the older one on", () =>
  withMembers(async (stage) => {
    await startSaved(stage);
    for (const id of stage.voters) {
      const [, newest = "", ...more] = filesOf(stage, id, SNAPSHOTS);
      assert.deepEqual(more, []);
      assert.ok(stage.bytesIn(id, ".log") < 300_000, "the put is still in the log");
      await stage.crash(id);
      diskOf(stage, id).flipBit(newest, 5000, 0);
    }

    assert.equal(await (await startThree(stage)).follower.cluster.ask.runs(), 9);
  }));

test("space-2 members with full disks give up the older snapshot and a stalled backup, and go on", () =>
  withMembers(async (stage) => {
    const { all, leader, save } = await startSaved(stage);
    const backups = all.map(({ replica }) => replica.backup());
    for (const backup of backups) await backup.next();
    await save();
    fillDisks(stage);

    await leader.cluster.with({ timeoutMs: 60_000 }).do.take(zeros(200_000));
    await stage.clock.sleep(20_000);

    for (const backup of backups) await assert.rejects(backup.next(), { code: "SNAPSHOT_MISSING" });
  }));

test("space-2 a start on full disks takes the space of the older snapshot, or waits for more", () =>
  withMembers(async (stage) => {
    await startSaved(stage);
    for (const id of stage.voters) await stage.crash(id);
    fillDisks(stage);

    const { follower } = await startThree(stage);

    assert.equal(await follower.cluster.do.take(0), 10);
    assert.equal(filesOf(stage, 1, SNAPSHOTS).length, 1);
    await stage.crash(1);
    diskOf(stage, 1).faults.capacityBytes = 0;
    await assert.rejects(stage.start(1, counter), { code: "no-space" });
    await stage.crash(1);
    diskOf(stage, 1).faults.capacityBytes = Number.POSITIVE_INFINITY;
    assert.equal(await (await stage.start(1, counter)).cluster.do.take(0), 11);
  }));

test("commands wait for a snapshot only while its state exceeds the memory for reading ahead", () =>
  withMembers(async (stage) => {
    const blocks = machine({
      state: () => Array.from({ length: 40 }, () => zeros(100_000)),
      commands: { count: (state) => state.length },
    });
    let aheadBytes = 0;
    stage.memory = { aheadBytes: () => aheadBytes };
    const [{ cluster, replica }] = await stage.startAll(blocks);
    const written: number[] = [];
    for (aheadBytes of [10e6, 1e6]) {
      await cluster.do.count();
      await stage.clock.sleep(5000);
      const disk = diskOf(stage, 1);
      const before = disk.usedBytes();
      disk.faults.otherMs = 10;
      const saved = replica.snapshot();
      await stage.clock.sleep(1);
      await cluster.with({ timeoutMs: 60_000 }).do.count();
      written.push(disk.usedBytes() - before);
      await saved;
    }

    assert.deepEqual(
      written.map((bytes) => bytes > 2e6),
      [false, true],
      `${written}`,
    );
  }));

test("G7 a silent follower is sent one window in short messages, and catches up at 8 Mbit/s", () =>
  withMembers(async (stage) => {
    // All sizes and the speed of the link are a 32nd of the documented ones.
    const mib = 1 << 15;
    stage.config = { messageBytesMax: mib, windowBytes: 8 * mib };
    const { leader, follower } = await startThree(stage);
    const [from, to] = [leader.replica.status().id, follower.replica.status().id];
    let sizes: number[] = [];
    let isSilent = false;
    stage.network.filter = (sender, receiver, _lane, { length }) => {
      if (receiver === to && length > 1000) sizes.push(length);
      return !isSilent || (receiver !== to && sender !== to);
    };
    const sendUnanswered = async (count: number, bytes: number): Promise<void> => {
      await stage.clock.sleep(2000);
      [sizes, isSilent] = [[], true];
      for (let nth = 0; nth < count; nth++) await leader.cluster.do.take(zeros(bytes));
      isSilent = false;
    };
    const sentMib = (): number => sizes.splice(0).reduce((sum, size) => sum + size, 0) / mib;

    await sendUnanswered(70, 2000);
    // The members' own entries take places in the window too.
    assert.ok(sizes.length > 60 && sizes.length <= 64, `${sizes.length}`);
    await sendUnanswered(40, mib / 4);
    assert.equal(Math.round(sentMib()), 8);

    stage.network.slow([{ from, to }], 1e6 / 32);
    assert.equal(await follower.cluster.with({ timeoutMs: 25_000 }).ask.runs(), 110);
    assert.ok(Math.max(...sizes) <= mib);
    assert.ok(sentMib() < 12, "entries were sent twice");
  }));

test("space-9 on a volume of 64 MiB, a file of the log has 1 MiB and a snapshot follows 2 MiB", () =>
  withMembers(async (stage) => {
    const budget = budgetFor({ memoryBytes: 4e9, volumeBytes: () => 64 << 20 });
    stage.memory = { ...budget, budget, hasFixedSnapshots: true };
    stage.options = {
      snapshotEveryBytes: budget.snapshotEveryBytes,
      segmentBytes: budget.segmentBytes,
    };
    const { all, follower } = await startThree(stage);
    const snapshots = new Set<string>();

    for (let nth = 0; nth < 45; nth++) {
      await follower.cluster.do.take(zeros(105_000));
      for (const { replica } of all) {
        const { id, snapshotIndex, lastIndex } = replica.status();
        snapshots.add(`${id} ${snapshotIndex}`);
        assert.ok(lastIndex - snapshotIndex < 35, `${snapshotIndex} of ${lastIndex}`);
      }
    }

    assert.ok(snapshots.size <= 3 * 4, `${[...snapshots]}`);
    for (const id of stage.voters) {
      const sizes = filesOf(stage, id, SEGMENTS).map(
        (name) => diskOf(stage, id).bytesOf(name).length,
      );
      assert.equal(Math.round(Math.max(...sizes) / 2 ** 18), 4);
    }
    for (const { parts } of all) assert.equal(parts.quota.bytes, 6.7e6);
  }));
