/** Where syncs run: on the main thread only while they are short. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DataSyncs } from "../src/disk/data-syncs.ts";

const SMALL = 300;
const LARGE = 64 << 10;

/** A disk whose syncs take `syncMs`, and on which thread each of them ran. */
class TimedDisk {
  syncMs = 0.1;
  error: Error | undefined;
  readonly threads: ("main" | "background")[] = [];
  now = 0;
  readonly syncs = new DataSyncs(
    {
      syncData: async () => this.#sync("background"),
      syncDataNow: async () => this.#sync("main"),
    },
    () => this.now,
  );

  /** Syncs `count` small writes; the thread of the last one. */
  async syncSmall(count: number): Promise<string | undefined> {
    for (let i = 0; i < count; i++) await this.syncs.run(3, SMALL);
    return this.threads.at(-1);
  }

  /** One small write whose sync takes `ms`; its thread. */
  async stall(ms: number): Promise<string | undefined> {
    const { syncMs } = this;
    this.syncMs = ms;
    const thread = await this.syncSmall(1);
    this.syncMs = syncMs;
    return thread;
  }

  #sync(thread: "main" | "background"): void {
    this.threads.push(thread);
    this.now += this.syncMs;
    if (this.error !== undefined) throw this.error;
  }
}

describe("syncs of file data", () => {
  it("run in the background until the disk has proved fast, then on the main thread", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(3);
    assert.deepEqual(disk.threads, ["background", "main", "main"]);
  });

  it("allow for the thread switches in that proof", async () => {
    const disk = new TimedDisk();
    await disk.stall(1.5);
    assert.equal(await disk.syncSmall(1), "main");
  });

  it("don't take a sync without new bytes as that proof", async () => {
    const disk = new TimedDisk();
    for (let i = 0; i < 100; i++) await disk.syncs.run(3, 0);
    assert.equal(await disk.syncSmall(1), "background");
  });

  it("need one new proof after slow large writes, such as those of a snapshot", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    disk.syncMs = 200;
    for (let i = 0; i < 100; i++) await disk.syncs.run(3, LARGE);
    disk.syncMs = 0.1;
    assert.equal(await disk.syncSmall(1), "background");
    assert.equal(await disk.syncSmall(1), "main");
  });

  it("stay in the background on a slow disk that has a short sync now and then", async () => {
    const disk = new TimedDisk();
    for (let i = 1; i < 1000; i++) {
      disk.syncMs = i % 3 === 0 ? 0.1 : 50;
      await disk.syncSmall(1);
    }
    assert.equal(disk.threads.includes("main"), false);
  });

  it("run in the background for large writes, which many clients share", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    await disk.syncs.run(3, LARGE);
    assert.equal(disk.threads.at(-1), "background");
  });

  it("never run on the main thread on a disk that takes milliseconds", async () => {
    const disk = new TimedDisk();
    disk.syncMs = 2;
    await disk.syncSmall(1000);
    assert.equal(disk.threads.includes("main"), false);
  });

  it("return to the background while the disk is slower than usual", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    disk.syncMs = 3;
    assert.equal(await disk.syncSmall(9), "background");
    await disk.syncSmall(100);
    disk.syncMs = 0.1;
    assert.equal(await disk.syncSmall(10), "main");
  });

  it("return to the main thread after a stall, later each time (fault:disk-hang)", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    for (const backoffMs of [50_000, 100_000, 150_000]) {
      assert.equal(await disk.stall(500), "main");
      disk.now += backoffMs - 1000;
      assert.equal(await disk.syncSmall(1000), "background");
      disk.now += 1000;
      assert.equal(await disk.syncSmall(1), "main");
    }
  });

  it("block only once on a disk that keeps stalling (fault:disk-hang)", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    for (let i = 0; i < 100; i++) {
      await disk.stall(500);
      disk.now += 30_000;
      await disk.syncSmall(100);
    }
    assert.equal(disk.threads.lastIndexOf("main"), 100);
  });

  it("return within an hour, however long the process was paused in a sync", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    await disk.stall(86_400_000);
    disk.now += 3_600_001;
    assert.equal(await disk.syncSmall(1), "main");
  });

  it("reject when they fail, on either thread (fault:sync-failed)", async () => {
    const disk = new TimedDisk();
    disk.error = new Error("EIO");
    await assert.rejects(disk.syncSmall(1), /EIO/);
    disk.error = undefined;
    assert.equal(await disk.syncSmall(100), "main");
    disk.error = new Error("EIO");
    await assert.rejects(disk.syncSmall(1), /EIO/);
  });
});
