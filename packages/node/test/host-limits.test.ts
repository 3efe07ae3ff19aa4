/** The disk space and the memory that a member finds on its host. */

import assert from "node:assert/strict";
import fs, { statfsSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { budgetFor } from "@holdfast/member";
import { tmpDir } from "@holdfast/testkit";
import { ThreadDisk } from "../src/backups/thread-disk.ts";
import { type CallName, SpareThread } from "../src/disk/spare-thread.ts";
import { freeBytesAt, volumeBytesOf } from "../src/disk/volume.ts";
import { cgroupMemoryBytes } from "../src/system/cgroup.ts";

const SHARED_FOLDER = { type: 0x65735546, bsize: 1 << 20, blocks: 100, bavail: 10 };
const ZFS = { type: 0x2fc12fc1, bsize: 1 << 17, blocks: 900, bavail: 800 };
const BTRFS = { type: 0x9123683e, bsize: 4096, blocks: 1e6, bavail: 25_000 };
const EXT4 = { ...BTRFS, type: 0xef53 };
const skip = process.platform !== "linux" && "needs Linux";

test("a volume with a block size of 0 has unknown space", () => {
  const statfs = () => ({ type: 0, bsize: 0, blocks: 100, bavail: 10 });
  assert.equal(freeBytesAt("shared", statfs), Number.POSITIVE_INFINITY);
});

test("free blocks count in frsize, not in the size of a transfer", () => {
  const statfs = () => ({ ...SHARED_FOLDER, frsize: 4096 });
  assert.equal(freeBytesAt("shared", statfs), 40_960);
});

test("if Node doesn't report frsize, df has the unit of a shared folder", { skip }, (t) => {
  const dir = tmpDir(t);
  const { blocks, bsize } = statfsSync(dir);
  const statfs = () => ({ ...SHARED_FOLDER, blocks });
  assert.equal(freeBytesAt(dir, statfs), 10 * bsize);
  assert.equal(freeBytesAt(`${dir}/unknown-to-df`, statfs), 10 << 20);
});

test("space-9 a ZFS pool that fills up lowers the free space, but not the quota", (t) => {
  const dir = tmpDir(t);
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  let bavail = 0;
  t.mock.method(fs, "statfsSync", () => ({ ...ZFS, blocks: 10 + bavail, bavail }));
  syncBuiltinESMExports();

  for (bavail of [1e6, 100, 0]) {
    const budget = budgetFor({ memoryBytes: 1e9, volumeBytes: () => volumeBytesOf(dir) });
    assert.deepEqual([budget.quotaBytes, freeBytesAt(dir)], [8e9, bavail * ZFS.bsize]);
  }
});

for (const [name, ofData, ofBackups, isShared] of [
  ["another Btrfs subvolume", BTRFS, { ...BTRFS, bavail: 24_900 }, true],
  ["another ZFS dataset", ZFS, { ...ZFS, bsize: 1 << 20, blocks: 5000, bavail: 100 }, true],
  ["another Btrfs disk", BTRFS, { ...BTRFS, blocks: 2e6 }, false],
  ["another ZFS pool", ZFS, { ...ZFS, bavail: 400 }, false],
  ["an equal disk with ext4", EXT4, EXT4, false],
] as const) {
  test(`recovery-11 backups on ${name} ${isShared ? "take" : "don't take"} the data's space`, async (t) => {
    const [backups, data] = [tmpDir(t), tmpDir(t)];
    t.mock.method(SpareThread.prototype, "call", async (call: CallName, path: string) => {
      if (call === "statSync") return { dev: Number(path === data) };
      if (call === "realpathSync") return path;
      if (call === "readdirSync") return [];
      return path === data ? ofData : ofBackups;
    });
    const disk = new ThreadDisk(backups, data);
    t.after(() => disk.close());

    await disk.list();

    assert.equal(disk.sharesVolume, isShared);
  });
}

test("the memory limit is the lowest of a control group and its ancestors", () => {
  const limitOf = (groups: string, files: Record<string, string>): number =>
    cgroupMemoryBytes((file) =>
      file === "/proc/self/cgroup" ? groups : (files[file.replace("/sys/fs/cgroup/", "")] ?? ""),
    );
  const slice = { "a/b/memory.max": "max\n", "a/memory.max": "500\n", "c/memory.max": "1\n" };
  assert.equal(limitOf("0::/a/b\n", slice), 500);
  assert.equal(limitOf("0::/a/b\n", { ...slice, "a/b/memory.high": "400\n" }), 400);
  assert.equal(limitOf("0::/\n", { "memory.max": "300\n" }), 300);
  const stat = { "memory/memory.stat": "rss 7\nhierarchical_memory_limit 200\n" };
  assert.equal(limitOf("4:memory:/docker/a\n0::/\n", stat), 200);
  assert.equal(limitOf("", {}), Number.POSITIVE_INFINITY);
});
