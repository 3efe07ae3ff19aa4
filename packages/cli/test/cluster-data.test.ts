/** The size of a local cluster, which is fixed. */

import assert from "node:assert/strict";
import fs, { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { openClusterData } from "../src/local-cluster/cluster-data.ts";

test("another number of nodes is rejected, as majorities need not overlap (§6)", async (t) => {
  const dir = tmpDir(t);
  await openClusterData(dir, 3);
  await openClusterData(dir, 3);
  await assert.rejects(openClusterData(dir, 5), {
    code: "CLI_FAILED",
    message:
      `The data in ${dir} belongs to a cluster of 3 members: start it with --nodes 3, ` +
      "or choose another --dir",
  });
});

test("a file that can't be read isn't taken for a missing one", async (t) => {
  const dir = tmpDir(t);
  mkdirSync(join(dir, "cluster.json"));
  await assert.rejects(openClusterData(dir, 3), { message: /^Cannot read the data directory/ });
});

test("the file gets its name only when it is synced", async (t) => {
  const dir = tmpDir(t);
  const sync = t.mock.method(fs, "fsyncSync", () => assert.fail("EIO"));
  await assert.rejects(openClusterData(dir, 3), { message: /^Cannot write to .*EIO/ });
  sync.mock.restore();
  assert.equal(existsSync(join(dir, "cluster.json")), false);
});

test("a damaged file and a directory that can't be created are named in the error", async (t) => {
  const dir = tmpDir(t);
  const file = join(dir, "cluster.json");
  for (const text of ["{", "{}", '{"nodes":"3"}']) {
    writeFileSync(file, text);
    await assert.rejects(openClusterData(dir, 3), { message: `The file ${file} is damaged` });
  }
  await assert.rejects(openClusterData(join(file, "sub"), 3), {
    code: "CLI_FAILED",
    message: /^Cannot (read|write to) the data directory /,
  });
});
