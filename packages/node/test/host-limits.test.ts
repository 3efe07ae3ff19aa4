/** The disk space and the memory that a member finds on its host. */

import assert from "node:assert/strict";
import { statfsSync } from "node:fs";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { freeBytesAt } from "../src/disk/volume.ts";
import { cgroupMemoryBytes } from "../src/system/cgroup.ts";

const SHARED_FOLDER = { type: 0x65735546, bsize: 1 << 20, blocks: 100, bavail: 10 };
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
