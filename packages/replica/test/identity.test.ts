/** Nodes whose directory was emptied, restored from a copy, swapped or damaged must not vote. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { IdentityDamagedError, openReplica, StoreOutdatedError } from "@holdfast/replica";
import { decodeIdentity, encodeIdentity } from "../src/store/identity-bytes.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { allOutcomes, crashingCopy } from "./crashes.ts";
import { bytes } from "./journal.ts";

/** Proposes the numbers from `from` to `to - 1`, and waits until all nodes have applied them. */
async function write(cluster: Cluster, from: number, to: number): Promise<void> {
  const replica = cluster.replica(await cluster.leader());
  for (let i = from; i < to; i++) await replica.propose(bytes(`${i}`));
  await cluster.agreed();
}

/** Replaces the disk of a node that is not running by an empty one. */
function empty(cluster: Cluster, id: number): void {
  cluster.crash(id);
  cluster.member(id).disk = cluster.newDisk(id);
}

test("D7 when all directories but one are emptied, their nodes don't found a cluster without the last one", async () => {
  await inCluster({ isUnfounded: true, replica: { replaceAfterMs: 1000 } }, async (cluster) => {
    await cluster.startAll();
    await write(cluster, 0, 3);
    for (const { id } of cluster.members) cluster.crash(id);
    for (const id of [1, 2]) {
      empty(cluster, id);
      await cluster.start(id);
    }
    await cluster.clock.sleep(60_000);
    await cluster.start(3);
    await cluster.clock.sleep(60_000);

    for (const id of [1, 2]) {
      const { clusterId, lastIndex, trouble } = cluster.replica(id).status();
      assert.deepEqual({ clusterId, lastIndex }, { clusterId: 0, lastIndex: 0 });
      assert.match(
        trouble ?? "",
        /^is new, and takes the place of the old member \d once the leader/,
      );
    }
    // It has all acknowledged writes, and waits for one of the old directories.
    assert.equal(cluster.replica(3).status().lastIndex, 4);
    assert.notEqual(cluster.replica(3).status().role, "leader");
  });
});

/** The peers may answer before or after the node has applied its log again. */
function failureAtStart(cluster: Cluster, id: number): Promise<unknown> {
  return cluster.start(id).then(
    () => cluster.failureOf(id),
    (error: unknown) => error,
  );
}

test("D7 H13 a node on an older copy of its directory fails before it votes", async () => {
  for (const missing of ["writes", "a restart"]) {
    await inCluster({}, async (cluster) => {
      await cluster.startAll();
      await write(cluster, 0, 3);
      const old = cluster.member(3).disk.copy();
      if (missing === "writes") {
        await write(cluster, 3, 6);
      } else {
        cluster.crash(3, "all");
        await cluster.start(3);
        await cluster.leader();
        await cluster.clock.sleep(500);
      }
      cluster.crash(3, "all");
      const newest = cluster.member(3).disk;
      cluster.member(3).disk = old;
      cluster.member(3).events.length = 0;

      const error = await failureAtStart(cluster, 3);

      assert(error instanceof StoreOutdatedError);
      assert.equal(error.code, "STORE_OUTDATED");
      const kinds = cluster.member(3).events.map(({ kind }) => kind);
      assert.ok(!kinds.includes("voted"), `${kinds}`);

      // As the message says, the newest directory is accepted.
      await cluster.stop(3);
      cluster.member(3).disk = newest;
      await cluster.start(3);
      await write(cluster, 6, 8);
    });
  }
});

test("D7 H13 a leader on an older copy of its directory fails, even within the same term", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    await write(cluster, 0, 3);
    const leader = await cluster.leader();
    const old = cluster.member(leader).disk.copy();
    await write(cluster, 3, 6);
    cluster.crash(leader, "all");
    cluster.member(leader).disk = old;
    assert((await failureAtStart(cluster, leader)) instanceof StoreOutdatedError);
  });
});

test("two members with each other's directories refuse to start", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    await write(cluster, 0, 1);
    const [one, two] = [cluster.member(1), cluster.member(2)];
    for (const { id } of [one, two]) cluster.crash(id);
    [one.disk, two.disk] = [two.disk, one.disk];
    await assert.rejects(cluster.start(1), { code: "STORE_IDENTITY" });
    await assert.rejects(cluster.start(2), { code: "STORE_IDENTITY" });
  });
});

test("damage to any byte of the identity file is reported", async () => {
  await inCluster({ size: 1, isUnfounded: true }, async (cluster) => {
    await cluster.start(1);
    cluster.crash(1);
    const { disk } = cluster.member(1);
    const { length } = disk.bytesOf("identity.dat");
    assert.ok(length > 20);

    for (let offset = 0; offset < length; offset++) {
      const copy = disk.copy();
      copy.flipBit("identity.dat", offset, offset % 8);
      await assert.rejects(openReplica({ ...cluster.options(1), disk: copy }), (error) => {
        if (offset === 4) return (error as { code?: string }).code === "STORE_VERSION";
        assert(error instanceof IdentityDamagedError);
        return error.code === "IDENTITY_DAMAGED";
      });
    }
  });
});

test("restore-1 only the founder of a restored cluster has an identity that 0.4 refuses", () => {
  const origin = { clusterId: 7, index: 20, date: 1.8e12, isRecovered: true } as const;
  const founding = { clusterId: 9, founders: [{ id: 1, storeId: 11, address: "" }], origin };
  const versions = [11, 12].flatMap((storeId) =>
    [{}, { mayHavePacks: true as const }].map((packs) => {
      const content = { number: 1, storeId, founding, starts: 0, words: [], ...packs };
      const file = encodeIdentity(content);
      assert.deepEqual(decodeIdentity("identity.dat", file), content);
      return file[4];
    }),
  );
  assert.deepEqual(versions, [4, 4, 2, 3]);
});

test("after a crash at any operation of the first start, the next start works", async () => {
  await inCluster({ size: 1, isUnfounded: true }, async (cluster) => {
    const member = cluster.member(1);
    const empty = member.disk;
    let starts = 0;
    for (let crashAt = 1; ; crashAt++) {
      const disk = crashingCopy(empty, crashAt);
      const started = await openReplica({ ...cluster.options(1), disk }).catch(() => undefined);
      await started?.close();

      for (const left of allOutcomes(disk, `${crashAt}`, 2)) {
        const replica = await openReplica({ ...cluster.options(1), disk: left });
        await replica.propose(bytes("a"));
        await replica.close();
        starts++;
      }
      if (started !== undefined) break;
    }
    assert.ok(starts > 100, `${starts}`);
  });
});
