/** What a node remembers of a member that is away. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskError } from "../src/ports.ts";
import { FormatsFile } from "../src/store/formats-file.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";

const FILE = "peers.dat";

function withOneAway(scene: (cluster: Cluster) => Promise<void>): Promise<void> {
  const options = { hasConnections: true, replica: { release: Uint8Array.of(1) } };
  return inCluster(options, async (cluster) => {
    await cluster.startAll();
    await cluster.clock.sleep(2000);
    await cluster.stop(3);
    await scene(cluster);
  });
}

async function notedAfterPowerFailure(cluster: Cluster, meanwhile = () => {}) {
  cluster.crash(1, "none");
  meanwhile();
  const replica = await cluster.start(1);
  await cluster.clock.sleep(2000);
  await proposeMany(cluster, 1);
  return replica.formatsFile.newestOf(3);
}

test("identity-17 the file keeps a member that is away, start after start", () =>
  withOneAway(async (cluster) => {
    for (let count = 0; count < 3; count++) assert.equal(await notedAfterPowerFailure(cluster), 8);
  }));

test("identity-17 the file counts only if it is whole, and from the last start of its directory", () =>
  inCluster({}, async (cluster) => {
    const read = async (storeId: number, start: number, bit?: number) => {
      const disk = cluster.newDisk(1);
      const [first, second] = [new FormatsFile(7, 4), new FormatsFile(storeId, start)];
      await first.open(disk, []);
      first.note(2, 5);
      await first.close();
      if (bit !== undefined) disk.flipBit(FILE, bit >> 3, bit & 7);
      await second.open(disk, [2]);
      return second.newestOf(2);
    };
    assert.equal(await read(7, 5), 5);
    assert.equal(await read(7, 4), 5, "the last start ended before it was counted");
    assert.equal(await read(7, 6), undefined, "an earlier release has run in between");
    assert.equal(await read(8, 5), undefined, "the directory was set aside, or recovered");
    for (let bit = 0; bit < 8 * 15; bit++) assert.equal(await read(7, 5, bit), undefined);
  }));

for (const method of ["write", "sync"] as const) {
  test(`identity-17 fault:disk-full a node goes on if each ${method} of the file fails`, (context) =>
    withOneAway(async (cluster) => {
      let failures = 0;
      const fail = (): never => {
        failures++;
        throw new DiskError("no-space", "The disk is full");
      };
      const format = await notedAfterPowerFailure(cluster, () => {
        const { disk } = cluster.member(1);
        const open = disk.open.bind(disk);
        context.mock.method(disk, "open", async (name: string) => {
          return Object.assign(await open(name), name === FILE && { [method]: fail });
        });
      });
      assert.deepEqual([format, failures], [8, 1]);
    }));
}
