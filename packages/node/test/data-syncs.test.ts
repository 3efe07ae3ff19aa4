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
  #now = 0;
  readonly syncs = new DataSyncs(
    {
      syncData: async () => this.#sync("background"),
      syncDataNow: async () => this.#sync("main"),
    },
    () => this.#now,
  );

  /** Syncs `count` small writes; the thread of the last one. */
  async syncSmall(count: number): Promise<string | undefined> {
    for (let i = 0; i < count; i++) await this.syncs.run(3, SMALL);
    return this.threads.at(-1);
  }

  #sync(thread: "main" | "background"): void {
    this.threads.push(thread);
    this.#now += this.syncMs;
    if (this.error !== undefined) throw this.error;
  }
}

describe("syncs of file data", () => {
  it("run in the background until the disk has proved fast, then on the main thread", async () => {
    const disk = new TimedDisk();
    assert.equal(await disk.syncSmall(10), "background");
    assert.equal(await disk.syncSmall(50), "main");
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
    assert.equal(await disk.syncSmall(20), "background");
    disk.syncMs = 0.1;
    assert.equal(await disk.syncSmall(100), "main");
  });

  it("block the main thread for long only once (fault:disk-hang)", async () => {
    const disk = new TimedDisk();
    await disk.syncSmall(100);
    disk.syncMs = 500;
    assert.equal(await disk.syncSmall(1), "main");
    disk.syncMs = 0.1;
    await disk.syncSmall(1000);
    assert.equal(disk.threads.lastIndexOf("main"), 100);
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
