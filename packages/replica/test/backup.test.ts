/** Backups of a running replica: complete up to the request, and kept until they are read. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { readImage } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany, TIGHT } from "./compacted.ts";
import { bytes, text } from "./journal.ts";

async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

async function snapshotsOn(cluster: Cluster, id: number): Promise<number> {
  const names = await cluster.member(id).disk.list();
  return names.filter((name) => name.endsWith(".snap")).length;
}

test("recovery-4 a backup from a follower has everything that was acknowledged before, though it is behind", async () => {
  await inCluster({ hasConnections: true }, async (cluster) => {
    await cluster.startAll();
    const follower = await cluster.follower();
    await proposeMany(cluster, 20);
    cluster.member(follower).machine.before = () => cluster.clock.sleep(10);
    const { index } = await cluster.replica(await cluster.leader()).propose(bytes("the last one"));
    assert.ok(cluster.replica(follower).status().applied < index);

    const backup = await readAll(cluster.replica(follower).backup());

    assert.ok(readImage("backup", backup, undefined).meta.index >= index);
    assert.match(text(backup), /the last one\n$/);
  });
});

test("the snapshot of a backup stays while newer ones are taken, and a second backup must wait", async () => {
  await inCluster({ size: 1, ...TIGHT }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 20);
    const replica = cluster.replica(1);
    const backup = replica.backup();
    const { value: first } = await backup.next();
    for (let round = 0; round < 3; round++) {
      await proposeMany(cluster, 1, `more ${round}`);
      await replica.snapshot();
    }
    assert.equal(await snapshotsOn(cluster, 1), 2);
    await assert.rejects(replica.backup().next(), { code: "SNAPSHOT_REFUSED" });

    const rest = await readAll(backup);
    const { meta } = readImage("backup", Buffer.concat([first ?? bytes(""), rest]), undefined);
    assert.ok(meta.index < replica.status().snapshotIndex);

    await proposeMany(cluster, 1, "after");
    await replica.snapshot();
    assert.equal(await snapshotsOn(cluster, 1), 1);
    for await (const _chunk of replica.backup()) break;
    assert.ok((await readAll(replica.backup())).length > 0, "one that was left early has ended");
  });
});

test("without a majority there is no backup, as it might lack acknowledged writes", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 3);
    const leader = await cluster.leader();
    for (const { id } of cluster.members) if (id !== leader) cluster.crash(id);
    const refused = { code: "RAFT_NOT_COMMITTED", reason: "no-leader" };
    await assert.rejects(readAll(cluster.replica(leader).backup()), refused);
  });
});
