/**
 * Members that come, go and return: bugs from other implementations, mostly from section D of the
 * catalogue (paper §6, thesis §4).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, Members, NodeId } from "@holdfast/raft";
import { EMPTY, membersOf } from "@holdfast/raft";
import { clusterOf, isolate, leaderOf, membersIn, request, settleOn } from "./changing-cluster.ts";
import type { Cluster, Member } from "./cluster.ts";
import { Bench, entriesOf, matchedLeader } from "./kit.ts";
import { appendRequest, snapshotRequest, voteResponse } from "./messages.ts";

/** A follower in term 1 whose log begins after a snapshot of entry 5 with these members. */
function followerOf(members: Members): Bench {
  const node = new Bench();
  node.receive(snapshotRequest({ lastIndex: 5, members }));
  node.step({ kind: "snapshot-checked", index: 5, term: 1, ok: true });
  node.settle();
  return node;
}

function entryWith(members: Members, index: number): Entry {
  return { index, term: 1, time: 0, kind: "members", data: EMPTY, members };
}

/** Delivers messages until the leader's newest configuration is joint, but not yet committed. */
function untilJoint(cluster: Cluster, leader: Member): void {
  for (let round = 0; membersIn(leader).outgoing.length === 0; round++) {
    assert.ok(round < 10_000, "the configuration never becomes joint");
    if (!cluster.deliverRound()) cluster.pass(1, () => undefined);
  }
  assert.ok(leader.raft.commit < leader.raft.log.membersIndex);
}

function othersThan(id: NodeId, ids: readonly NodeId[]): readonly NodeId[] {
  return ids.filter((other) => other !== id);
}

test("A7 the votes of learners elect no leader", () => {
  const node = followerOf({ ...membersOf([1, 2, 3]), learners: [4, 5, 6] });
  node.timeout();
  node.settle();
  for (const from of [4, 5, 6]) node.receive(voteResponse({ from, term: 2 }));
  assert.equal(node.role.kind, "candidate");
  node.receive(voteResponse({ from: 2, term: 2 }));
  assert.equal(node.role.kind, "leader");
});

test("B6 B21 while members change, an entry needs a majority of the old and of the new voters", () => {
  for (const missing of ["old", "new"]) {
    const cluster = clusterOf(3, 6);
    const leader = leaderOf(cluster);
    const old = othersThan(leader.id, [1, 2, 3]);
    assert.ok(request(leader, [4, 5, 6]).ok);
    untilJoint(cluster, leader);
    const { membersIndex } = leader.raft.log;

    // Of the new voters only 6 answers. The leader isn't one of them, so it must not count.
    for (const id of missing === "old" ? old : [4, 5]) isolate(cluster, leader.id, id);
    cluster.run(100);
    assert.ok(leader.raft.commit < membersIndex, `without the ${missing} voters`);

    cluster.cut.clear();
    settleOn(cluster, [4, 5, 6]);
  }
});

test("C10 a removed server that returns as a learner after a long time deposes no leader", () => {
  const cluster = clusterOf(3, 3);
  const leader = leaderOf(cluster);
  const [other = 0, gone = 0] = othersThan(leader.id, [1, 2, 3]);
  for (const id of [leader.id, other]) isolate(cluster, id, gone);
  const stay = [leader.id, other].sort();
  assert.ok(request(leader, stay).ok);
  settleOn(cluster, stay);
  cluster.run(5000);
  const { term } = leader.raft;

  assert.ok(request(leader, stay, [gone]).ok);
  cluster.cut.clear();
  cluster.run(2000);

  assert.deepEqual([cluster.leaders(), leader.raft.term], [[leader.id], term]);
  assert.equal(cluster.server(gone).raft.commit, leader.raft.commit);
});

test("D2 D8 members apply once they are in the log, and the former ones again if they are truncated", () => {
  const [four, five] = [membersOf([1, 2, 3, 4]), membersOf([1, 2, 3, 4, 5])];
  const node = followerOf(four);
  const prev = { prevIndex: 5, prevTerm: 1 };
  node.receive(appendRequest({ ...prev, entries: [entryWith(five, 6)], commit: 5 }));
  node.settle();
  assert.deepEqual([node.raft.commit, node.raft.log.members], [5, five]);
  assert.deepEqual(node.restart().raft.log.members, five);

  // The next leader has another entry there. The former members are only in the snapshot.
  node.receive(appendRequest({ ...prev, from: 3, term: 2, entries: entriesOf(6, [2]) }));
  node.settle();
  assert.deepEqual(node.raft.log.members, four);
  assert.deepEqual(node.restart().raft.log.members, four);
});

test("D4 E9 a joint configuration survives two compactions and restarts, with both halves", () => {
  const joint = { ...membersOf([1, 4, 5]), outgoing: [1, 2, 3], learners: [6], version: 6 };
  const node = followerOf(membersOf([1, 2, 3]));
  const entries = [entryWith(joint, 6), ...entriesOf(7, [1, 1])];
  node.receive(appendRequest({ prevIndex: 5, prevTerm: 1, entries, commit: 8 }));
  node.settle();
  for (const index of [7, 8]) {
    assert.ok(node.compact(index).ok);
    node.settle();
    assert.deepEqual([node.raft.log.startIndex, node.raft.snapshot?.members], [index, joint]);
  }
  assert.deepEqual(node.restart().raft.log.members, joint);
  assert.deepEqual(followerOf(joint).restart().raft.log.members, joint, "on another server");
});

test("D9 a leader in the minority can't remove the servers that it doesn't reach", () => {
  const cluster = clusterOf(5, 5);
  const leader = leaderOf(cluster);
  cluster.run(100);
  const [near = 0, ...far] = othersThan(leader.id, [1, 2, 3, 4, 5]);
  for (const id of far) for (const side of [leader.id, near]) isolate(cluster, side, id);
  const { commit } = leader.raft;

  assert.ok(request(leader, [leader.id, near].sort()).ok);
  cluster.run(2000);

  assert.equal(leader.raft.commit, commit);
  const [next = 0] = cluster.leaders();
  assert.ok(far.includes(next), "the majority has another leader");
  cluster.cut.clear();
  settleOn(cluster, [1, 2, 3, 4, 5]);
});

test("D13 a server that is removed and added again without a restart votes and leads as before", () => {
  const cluster = clusterOf(3, 3);
  const leader = leaderOf(cluster);
  const [other = 0, back = 0] = othersThan(leader.id, [1, 2, 3]);
  const stay = [leader.id, other].sort();
  for (const id of stay) isolate(cluster, id, back);
  assert.ok(request(leader, stay).ok);
  settleOn(cluster, stay);
  cluster.run(5000);
  cluster.cut.clear();
  cluster.run(1000);
  assert.ok(cluster.server(back).raft.removedAt > 0, "a voter has told it");

  assert.ok(request(leader, [1, 2, 3]).ok);
  settleOn(cluster, [1, 2, 3]);
  cluster.server(other).crash();
  leader.propose("a");
  cluster.run(100);
  assert.equal(leader.raft.commit, leader.raft.log.lastIndex, "it counts");
  leader.crash();
  cluster.run(1000);
  assert.deepEqual(cluster.leaders(), [], "it has one vote");
  cluster.server(other).restart();
  assert.equal(cluster.elect(5000), back, "only it has the whole log");
});

test("D15 one of two servers is removed and dies before it knows: the other goes on alone", () => {
  const cluster = clusterOf(2, 2);
  const leader = leaderOf(cluster);
  cluster.run(100);
  assert.ok(request(leader, [leader.id]).ok);
  cluster.server(leader.id === 1 ? 2 : 1).crash();

  leader.propose("a");
  cluster.run(1000);

  assert.equal(leader.role.kind, "leader");
  assert.equal(leader.raft.commit, leader.raft.log.lastIndex);
  leader.crash();
  leader.restart();
  assert.equal(cluster.elect(), leader.id);
});

test("D16 members-10 a learner that becomes a voter keeps its progress", () => {
  const cluster = clusterOf(3, 4);
  const leader = leaderOf(cluster);
  assert.ok(request(leader, [1, 2, 3], [4]).ok);
  cluster.run(1000);
  const { match, next } = leader.peer(4);
  assert.ok(match > 0);

  assert.ok(request(leader, [1, 2, 3, 4]).ok);

  assert.deepEqual(membersIn(leader).voters, [1, 2, 3, 4]);
  assert.deepEqual([leader.peer(4).match, leader.peer(4).next], [match, next]);
});

test("D17 a request with impossible ids changes nothing, and a server that doesn't exist gets no vote", () => {
  const node = matchedLeader({ log: [1], config: { noop: true } });
  const { members } = node.raft.log;
  const change = (voters: readonly NodeId[], learners: readonly NodeId[] = []) =>
    node.step({ kind: "change-members", voters, learners, nodes: [] });
  for (const id of [0, -1, 1.5, Number.NaN, 2 ** 53]) {
    for (const result of [change([1, 2, id]), change([1, 2, 3], [id])]) {
      assert.ok(!result.ok && result.reason === "malformed", `${id}`);
    }
  }
  assert.equal(node.raft.log.members, members);

  assert.ok(change([1, 2, 3, 99]).ok);
  node.settle();
  node.step({ kind: "unreachable", peer: 99 });
  node.later(50);
  node.settle();
  assert.deepEqual([node.raft.log.members.voters, node.role.kind], [[1, 2, 3], "leader"]);
});
