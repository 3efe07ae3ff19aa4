/** `status().spareVoters`: how many more voters may fail. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Raft } from "@holdfast/raft";
import { membersOf } from "@holdfast/raft";
import { spareVotersOf } from "../src/spare-voters.ts";
import { inCluster } from "./cluster.ts";
import { tap } from "./interference.ts";
import { bytes } from "./journal.ts";

/** What node 1 counts as a follower of node 2, if it reaches all nodes except those in `down`. */
function onFollower(lists: object, ...down: number[]): number | undefined {
  const log = { members: { ...membersOf([]), ...lists }, membersIndex: 1 };
  const raft = { role: { kind: "follower", leader: 2 }, config: { id: 1 }, log, removedAt: 0 };
  return spareVotersOf(
    raft as Raft,
    (id) => !down.includes(id),
    () => true,
  );
}

test("a whole cluster can spare the voters beyond its majority, and every member says so", async () => {
  for (const [at, spare] of [0, 0, 1, 1, 2].entries()) {
    await inCluster({ size: at + 1 }, async (cluster) => {
      await cluster.startAll();
      await cluster.replica(await cluster.leader()).propose(bytes("a"));
      await cluster.agreed();
      await cluster.clock.sleep(1000);
      for (const { replica } of cluster.members) assert.equal(replica?.status().spareVoters, spare);
    });
  }
});

test("the leader counts neither a voter that is down, nor one that answers but stays behind", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const leader = cluster.replica(await cluster.leader());
    const follower = await cluster.follower();
    await cluster.agreed();
    cluster.crash(follower);
    await cluster.clock.sleep(2000);
    assert.equal(leader.status().spareVoters, 0);

    await leader.propose(bytes("a"));
    await cluster.clock.sleep(6000);
    await leader.propose(bytes("b"));
    const isWithheld = (packet: { to: number; entries?: readonly unknown[] }): boolean =>
      packet.to === follower && (packet.entries?.length ?? 0) > 0;
    tap(cluster, (packet) => !isWithheld(packet));
    const returned = await cluster.start(follower);
    assert.equal(returned.status().spareVoters, undefined, "it knows no leader");
    await cluster.until("it follows", () => returned.status().leader !== 0);
    await cluster.clock.sleep(1000);
    assert.equal(leader.status().spareVoters, 0);

    cluster.network.filter = undefined;
    await cluster.until("it counts again", () => leader.status().spareVoters === 1);
  });
});

test("a follower counts the voters that it reaches, and learners don't count", () => {
  const lists = { voters: [1, 2, 3], learners: [4, 5] };
  assert.equal(onFollower(lists, 4, 5), 1);
  assert.equal(onFollower(lists, 3), 0);
  assert.equal(onFollower({ voters: [2, 3, 4], learners: [1] }, 4), 0);
  assert.equal(onFollower({ voters: [2, 3, 4] }), undefined, "it was removed");
});

test("thesis §4.3 the weaker half of a joint configuration decides", () => {
  const swap = { voters: [1, 2, 4], outgoing: [1, 2, 3] };
  assert.deepEqual([onFollower(swap), onFollower(swap, 3), onFollower(swap, 4)], [1, 0, 0]);
  assert.equal(onFollower({ voters: [1, 2, 3], outgoing: [2] }), 0);
});
