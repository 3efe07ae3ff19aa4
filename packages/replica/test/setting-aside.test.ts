/** The conditions under which a start renames a node's files, or gives it another identity. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskError } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import {
  IDENTITY_NAME,
  JOINING_NAME,
  openIdentity,
  readIdentity,
  writeIdentity,
} from "../src/store/identity.ts";
import { isDamage, setAside, setSecondClusterAside } from "../src/store/lost-store.ts";
import { StoreGapError, StoreIncompleteError } from "../src/store/store-errors.ts";
import { inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { makeDisk } from "./crashes.ts";

const SEGMENT = "wal-0000000000000001.log";
const OPTIONS = { number: 1, founding: undefined, random: () => 5 };

/** A directory with an identity, a log, and a file that isn't the node's. */
async function directory(): Promise<SimDisk> {
  const disk = makeDisk();
  await openIdentity(disk, OPTIONS);
  for (const name of [SEGMENT, "notes.txt"]) await disk.create(name);
  await disk.syncDirectory();
  return disk;
}

/** The node has decided to leave its cluster, and was killed before that was durable. */
async function leaving(): Promise<SimDisk> {
  const disk = await directory();
  disk.faults.failNext("sync-directory", "io", 1);
  await assert.rejects(writeIdentity(disk, await readIdentity(disk), JOINING_NAME));
  return disk.kill();
}

/** For each file that is renamed, the names that a power failure would have left just before. */
function durableAtRenames(disk: SimDisk): ReadonlyMap<string, readonly string[]> {
  const seen = new Map<string, readonly string[]>();
  disk.beforeOperation = (_count, operation, name) => {
    if (operation === "rename") seen.set(name, disk.copy().crash({ keep: "none" }).names());
    return undefined;
  };
  return seen;
}

test("data without an identity gets no new one", async () => {
  const disk = await directory();
  await disk.remove(IDENTITY_NAME);
  await assert.rejects(openIdentity(disk, OPTIONS), { code: "STORE_INCOMPLETE" });
  assert.deepEqual(disk.names(), ["notes.txt", SEGMENT]);
});

test("the identity is durably set aside before the data is, and other files stay", async () => {
  for (const [disk, run] of [
    [await directory(), (disk: SimDisk) => setAside(disk, () => 6)],
    [await leaving(), setSecondClusterAside],
  ] as const) {
    const durable = durableAtRenames(disk);
    await run(disk);
    assert.ok(durable.get(SEGMENT)?.includes(`${IDENTITY_NAME}.lost`));
    assert.deepEqual(disk.names().slice(2), ["notes.txt", `${SEGMENT}.lost`]);
  }
});

test("identity-10 the next identity is durable before the present one is set aside", async () => {
  const disk = await leaving();
  const durable = durableAtRenames(disk);
  await setSecondClusterAside(disk);
  assert.ok(durable.get(IDENTITY_NAME)?.includes(JOINING_NAME));
});

test("a snapshot that can't be read for now is no reason to set the data aside", () => {
  const causes = [new DiskError("io", "EIO"), new Error("checksum")];
  for (const errorFor of [
    (cause: Error) => new StoreGapError(0, 5, cause),
    (cause: Error) => new StoreIncompleteError("log", cause),
  ]) {
    assert.deepEqual(
      causes.map((cause) => isDamage(errorFor(cause))),
      [false, true],
    );
  }
});

test("a log that can't be read for now isn't salvaged, and costs no snapshot", () =>
  inCluster({ size: 1, replica: { snapshotsKept: 2 } }, async (cluster) => {
    await cluster.start(1);
    for (let round = 0; round < 2; round++) {
      await proposeMany(cluster, 5);
      await cluster.replica(1).snapshot();
    }
    const disk = await cluster.stop(1);
    const names = disk.names();
    let reads = 0;
    disk.beforeOperation = (_count, operation, name) =>
      operation === "read" && name.startsWith("wal-") && reads++ === 0 ? "io" : undefined;
    await assert.rejects(cluster.start(1), { code: "io" });
    assert.deepEqual(disk.names(), names);
  }));
