/** Members with the default budget, on volumes that fill up or are enlarged. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { foundedBy } from "@holdfast/testkit";
import { budgetFor } from "../src/index.ts";
import { withMembers } from "./member-scene.ts";
import { IDS, Ranked } from "./ranked-scene.ts";
import { counter, zeros } from "./three-scene.ts";

class OnVolumes extends Ranked {
  readonly sizes: Map<number, number> = new Map();

  override async start(id: number): Promise<void> {
    const budget = budgetFor({ memoryBytes: 4e9, volumeBytes: () => this.sizes.get(id) ?? 10e6 });
    this.stage.memory = { ...budget, budget };
    this.stage.options = { ...this.stage.options, segmentBytes: budget.segmentBytes };
    await super.start(id);
  }

  /** Other files leave space for small entries, but not for data. */
  async fill(...ids: number[]): Promise<void> {
    for (const [id, disk] of this.stage.disks)
      if (ids.includes(id)) disk.faults.capacityBytes = disk.usedBytes() + 200e3;
    await this.stage.clock.sleep(3000);
  }

  remove(id: number): Promise<void> {
    return this.at(1).members.change({ do: "remove", id });
  }

  async quotaAfterRestart(id: number): Promise<number> {
    await this.crash(id);
    await this.start(id);
    await this.stage.clock.sleep(5000);
    return this.at(id).member.parts.quota.bytes;
  }
}

/** Member 1 leads. */
function withVolumes(scene: (all: OnVolumes) => Promise<void>): Promise<void> {
  return withMembers(async (stage) => {
    const all = new OnVolumes(stage);
    stage.options = { addresses: { 1: "1", 2: "2", 3: "3" } };
    for (const id of IDS) await all.start(id);
    await stage.clock.sleep(3000);
    await all.at(1).members.change({ do: "lead", id: 1 });
    await scene(all);
  });
}

test("members-8 while one voter's disk is full, only that voter can be removed", () =>
  withVolumes(async (all) => {
    await all.fill(2);

    for (const id of [3, 1])
      await assert.rejects(all.remove(id), { message: /while member 2 can't store data: first/ });
    await all.remove(2);

    await all.at(1).member.cluster.kv.put("key", "value");
  }));

for (const state of ["full too", "down"]) {
  test(`members-8 beside a full voter, one that is ${state} can be removed`, () =>
    withVolumes(async (all) => {
      await (state === "down" ? all.crash(3) : all.fill(3));
      await all.fill(2);

      await all.remove(3);

      assert.equal(all.at(1).members.list().length, 2);
    }));
}

for (const [name, enlarged, quotaBytes] of [
  ["the raised quota", [1, 2, 3], 4e6],
  ["the quota that wasn't raised", [1, 2], 1e6],
] as const) {
  test(`space-9 after a restart, a member knows ${name} of one that is away`, () =>
    withVolumes(async (all) => {
      for (const id of enlarged) all.sizes.set(id, 40e6);
      await all.stage.clock.sleep(5000);
      assert.equal(await all.quotaAfterRestart(1), quotaBytes);

      await all.crash(3);

      for (const id of [1, 2]) assert.equal(await all.quotaAfterRestart(id), quotaBytes);
    }));
}

test("space-9 a restarted member knows the raised quotas before any report arrives", () =>
  withVolumes(async (all) => {
    for (const id of IDS) all.sizes.set(id, 40e6);
    await all.stage.clock.sleep(5000);
    all.callMs = 60_000;

    assert.equal(await all.quotaAfterRestart(2), 4e6);
  }));

for (const [hasPacks, writers] of [
  [false, 1],
  [true, 1],
  [true, 32],
] as const) {
  test(`space-10 a lone member ${hasPacks ? "with" : "without"} packs never fills a crowded volume (writers: ${writers})`, () =>
    withMembers(async (stage) => {
      const availableBytes = 4 << 20;
      const budget = budgetFor({ memoryBytes: 4e9, volumeBytes: () => 1e9, availableBytes });
      const { segmentBytes, snapshotEveryBytes } = budget;
      Object.assign(stage, { voters: [1], founding: foundedBy([1]) });
      stage.memory = { ...budget, budget };
      stage.options = { segmentBytes, snapshotEveryBytes };
      stage.config = { trailingEntries: 0 };
      if (!hasPacks) stage.packSizes = { thresholdBytes: 1e9, packBytes: 200e3 };
      const { cluster } = await stage.start(1, counter);
      const disk = stage.disks.get(1) ?? assert.fail();
      disk.faults.capacityBytes = availableBytes;
      let peakBytes = 0;
      // The member has the most files just before it removes one.
      const remove = disk.remove.bind(disk);
      disk.remove = (name) => {
        peakBytes = Math.max(peakBytes, disk.usedBytes());
        return remove(name);
      };
      const put = (key: string) => cluster.kv.put(key, zeros(10_000), { timeoutMs: 20_000 });
      let puts = 0;
      const fill = async (): Promise<void> => {
        for (;;) await put(`${puts % 2}/${puts++}`);
      };

      await Promise.all(
        Array.from({ length: writers }, () => assert.rejects(fill(), { reason: "no-space" })),
      );
      assert.equal(puts * 10_000 > availableBytes / 2, hasPacks);
      for (let nth = 0; nth < 50; nth++) await cluster.do.take(zeros(10_000));
      await cluster.lock("name", () => cluster.kv.delete({ prefix: "0/" }));
      await put("again");

      const leftBytes = availableBytes - peakBytes;
      assert.ok(leftBytes > segmentBytes && leftBytes < availableBytes / 4, `${leftBytes} bytes`);
    }));
}

test("space-10 a store gets packs and stays writable if its volume becomes crowded later", () =>
  withMembers(async (stage) => {
    const budget = budgetFor({
      memoryBytes: 4e9,
      volumeBytes: () => 1e9,
      availableBytes: 16 << 20,
    });
    const { segmentBytes, snapshotEveryBytes } = budget;
    Object.assign(stage, { voters: [1], founding: foundedBy([1]) });
    stage.memory = { ...budget, budget };
    stage.options = { segmentBytes, snapshotEveryBytes };
    stage.config = { trailingEntries: 0 };
    const { cluster, port, replica } = await stage.start(1, counter);
    const put = (nth: number) => cluster.kv.put(`${nth}`, zeros(10_000), { timeoutMs: 20_000 });
    for (let nth = 0; nth < 200; nth++) await put(nth);
    assert.equal(port.store.local.hasPacks, false);

    (stage.disks.get(1) ?? assert.fail()).faults.capacityBytes = 6e6;
    await stage.clock.sleep(3000);
    for (let nth = 0; nth < 20; nth++) await put(nth);

    assert.equal(port.store.local.hasPacks, true);
    await cluster.kv.delete({ prefix: "1" });
    await cluster.kv.compact();
    (stage.disks.get(1) ?? assert.fail()).faults.capacityBytes = 1e9;
    await stage.clock.sleep(3000);
    await replica.snapshot();
    assert.equal(port.store.local.hasPacks, true);
  }));
