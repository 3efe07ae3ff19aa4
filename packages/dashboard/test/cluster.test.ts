/** What the page concludes from views, also when they are incomplete. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { observe } from "../src/cluster.ts";
import { FakeCluster } from "./fake-cluster.ts";

function running(size = 3): FakeCluster {
  const cluster = new FakeCluster(size, 1_700_000_000_000);
  cluster.run(20_000);
  return cluster;
}

test("a restarted server keeps its known commit index until a leader contacts it", () => {
  const cluster = running();
  const before = observe(cluster.view());
  const known = before.servers[1]?.commit ?? 0;
  assert.ok(known > 0);
  cluster.patches.set(2, { status: { commit: 0, applied: 0 } });
  const after = observe(cluster.view(), before).servers[1];
  assert.equal(after?.commit, known);
  assert.equal(after?.applied, known);
});

test("a member that answers the page, but not the leader, is out of touch", () => {
  const cluster = running();
  const peers = [20, 5000].map((heardMsAgo, k) => ({ id: k + 2, roundTripMs: 1, heardMsAgo }));
  cluster.patches.set(1, { status: { peers } });

  const { servers } = observe(cluster.view());

  assert.deepEqual(
    servers.map(({ isInTouch }) => isInTouch),
    [true, true, false],
  );
});

test("a leader that hears no majority doesn't count as one", () => {
  const cluster = running();
  const id = cluster.leader;
  assert.equal(observe(cluster.view()).leader?.id, id);
  const peers = [1, 2, 3]
    .filter((peer) => peer !== id)
    .map((peer) => ({ id: peer, roundTripMs: null, heardMsAgo: 1200 }));
  cluster.patches.set(id, { status: { peers } });
  assert.equal(observe(cluster.view()).leader, undefined);
});

test("a server is level if it has what the log had a second ago", () => {
  const cluster = running();
  const id = (cluster.leader % 3) + 1;
  let known = observe(cluster.view());
  const look = (ms: number): boolean | undefined => {
    for (let passed = 0; passed < ms; passed += 200) {
      cluster.run(200);
      known = observe(cluster.view(), known);
    }
    return known.servers[id - 1]?.isLate;
  };
  assert.equal(look(2000), false);
  cluster.control(id, "pause");
  assert.equal(look(600), false);
  assert.equal(look(3000), true);
  cluster.control(id, "resume");
  assert.equal(look(1000), false);
});

test("entries of a leader that was cut off don't hide what it lacks", () => {
  const cluster = running();
  const id = cluster.leader;
  cluster.control(id, "cut-off");
  cluster.run(1000);
  const { servers, log, leader } = observe(cluster.view());
  const old = servers[id - 1];
  assert.notEqual(leader?.id, id);
  assert.equal(log, leader?.log);
  // It appended entries that no majority has.
  assert.ok((old?.log.last ?? 0) > (old?.commit ?? 0));
  assert.equal(old?.behind, log.last - (old?.commit ?? 0));
});

test("nothing is claimed about a server that never answered", () => {
  const cluster = running();
  cluster.patches.set(3, { view: { status: null, statusAgeMs: null } });
  const server = observe(cluster.view()).servers[2];
  assert.equal(server?.behind, 0);
  assert.equal(server?.fault?.tag, "no answer");
});
