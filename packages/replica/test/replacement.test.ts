/**
 * A node whose disk was lost starts with the same options and an empty directory. The cluster takes
 * it in under a new id, without a command (identity-7).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Raft } from "@holdfast/raft";
import { numberOf, type Probe } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

const REPLACE_AFTER_MS = 2000;

/** The state of each running node. */
type Rafts = Map<number, Raft>;

function inScene(scene: (cluster: Cluster, rafts: Rafts) => Promise<void>): Promise<void> {
  const rafts: Rafts = new Map();
  const probe = (id: number): Probe => ({ opened: (raft) => rafts.set(id, raft) });
  const replica = { replaceAfterMs: REPLACE_AFTER_MS };
  return inCluster({ isUnfounded: true, replica, probe }, (cluster) => scene(cluster, rafts));
}

/** Starts a node again, with an empty disk. Returns the old one. */
async function loseDisk(cluster: Cluster, id: number): Promise<SimDisk> {
  cluster.crash(id);
  const member = cluster.member(id);
  const old = member.disk;
  member.disk = cluster.newDisk(id);
  await cluster.start(id);
  return old;
}

/** Waits until a change of members is complete on all nodes. Returns the ids of the voters. */
function settled(cluster: Cluster, rafts: Rafts): Promise<readonly number[]> {
  return cluster.until("the change of members is complete", () => {
    const all = [...rafts.values()].map(({ log }) => log.members);
    const [first] = all;
    const isDone = all.every(({ goal, outgoing, learners, voters }) => {
      const isSettled = goal.length + outgoing.length + learners.length === 0;
      return isSettled && String(voters) === String(first?.voters);
    });
    return isDone && first?.voters.map(numberOf).sort().join() === "1,2,3" && first.voters;
  });
}

test("D7 one lost disk after the other is replaced under load, and no write is lost", async () => {
  await inScene(async (cluster, rafts) => {
    await cluster.startAll();
    const written: string[] = [];
    let isDone = false;
    const load = (async (): Promise<void> => {
      for (let i = 0; !isDone; i++) {
        const leader = cluster.replica(await cluster.leader());
        await leader.propose(bytes(`${i}`)).then(
          () => written.push(`${i}`),
          () => undefined,
        );
        await cluster.clock.sleep(5);
      }
    })();
    assert.deepEqual(await settled(cluster, rafts), [1, 2, 3]);

    for (const id of [1, 2, 3]) {
      await loseDisk(cluster, id);
      const ids = await settled(cluster, rafts);
      const { id: newId, state } = cluster.replica(id).status();
      assert.ok(newId > 2 ** 32 && ids.includes(newId) && !ids.includes(id), `${newId} in ${ids}`);
      assert.equal(state, "running");
    }

    isDone = true;
    await load;
    const lines = await cluster.agreed();
    assert.ok(written.length > 100, `${written.length} writes`);
    assert.deepEqual(
      written.filter((line) => !lines.includes(line)),
      [],
    );
  });
});

test("D7 a node that takes the place of a lost one is healthy once the cluster survives the next loss", async () => {
  await inScene(async (cluster) => {
    await cluster.startAll();
    await cluster.replica(await cluster.leader()).propose(bytes("a"));
    await loseDisk(cluster, 2);
    await cluster.until("it is healthy", () => {
      return cluster.replica(2).status().trouble === undefined;
    });

    cluster.crash(1);
    await cluster.replica(2).propose(bytes("b"), { timeoutMs: 10_000 });
  });
});

test("D7 an empty directory waits for a while, and the old one can still be put back", async () => {
  await inScene(async (cluster, rafts) => {
    await cluster.startAll();
    await cluster.replica(await cluster.leader()).propose(bytes("a"));
    const old = await loseDisk(cluster, 2);
    await cluster.clock.sleep(REPLACE_AFTER_MS / 2);
    assert.match(
      cluster.replica(2).status().trouble ?? "",
      /^is new, but member 2 was heard a short time ago with another directory: start it with that/,
    );

    cluster.crash(2);
    cluster.member(2).disk = old;
    await cluster.start(2);
    await cluster.clock.sleep(2 * REPLACE_AFTER_MS);
    assert.deepEqual(await settled(cluster, rafts), [1, 2, 3]);
    assert.deepEqual(await cluster.agreed(), ["a"]);
  });
});

test("D6 a directory that was replaced disturbs nobody, and is taken in again if the new one is gone", async () => {
  await inScene(async (cluster, rafts) => {
    await cluster.startAll();
    await cluster.replica(await cluster.leader()).propose(bytes("a"));
    const old = await loseDisk(cluster, 2);
    const ids = await settled(cluster, rafts);
    cluster.crash(2);
    cluster.member(2).disk = old;
    const { term } = cluster.replica(await cluster.leader()).status();

    await cluster.start(2);
    const trouble =
      /^isn't a member of the cluster: it takes the place of the current member 2 when/;
    await cluster.until("it knows", () => trouble.test(cluster.replica(2).status().trouble ?? ""));
    assert.deepEqual(rafts.get(1)?.log.members.voters, ids);
    await cluster.until("it is a member", () => rafts.get(1)?.log.members.voters.includes(2));

    assert.deepEqual(await settled(cluster, rafts), [1, 2, 3]);
    const leader = cluster.replica(await cluster.leader());
    assert.equal(leader.status().term, term);
    await leader.propose(bytes("b"));
    assert.deepEqual(await cluster.agreed(), ["a", "b"]);
  });
});

test("H9 E16 a node with damaged data sets it aside, and joins again", async () => {
  await inScene(async (cluster, rafts) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    await cluster.replica(leader).propose(bytes("a"));
    cluster.crash(leader);
    const { disk } = cluster.member(leader);
    assert.equal(disk.lose("wal").length, 1);

    const { lostData } = (await cluster.start(leader)).status();
    assert.match(lostData ?? "", /^This directory has been used, but its log is missing/);
    await settled(cluster, rafts);
    assert.deepEqual(await cluster.agreed(), ["a"]);
    assert.equal(cluster.replica(leader).status().trouble, undefined);
    assert.ok((await disk.list()).includes("identity.dat.lost"));
  });
});
