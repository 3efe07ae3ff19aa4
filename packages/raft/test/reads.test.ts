/** Linearizable reads (thesis §6.4): `reads-1` to `reads-7` and F1 to F10 of the catalogue. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message, NodeId } from "@holdfast/raft";
import { EMPTY, isVoter } from "@holdfast/raft";
import { READS_MAX } from "../src/reads.ts";
import { Cluster } from "./cluster.ts";
import {
  acknowledge,
  Bench,
  entryOf,
  leader,
  matchedLeader,
  membersUpTo,
  type Overrides,
} from "./kit.ts";
import { appendRequest, appendResponse, only, pick } from "./messages.ts";

const NOOP: Overrides = { noop: true };

function read(node: Bench, id: number): void {
  node.step({ kind: "read", id });
}

/** An answer to `request` that arrives from its receiver. */
function answer(request: Message): Message {
  assert.ok(request.kind === "append-request");
  const { from, to, term, seq, prevIndex: index } = request;
  return appendResponse({ from: to, to: from, term, seq, index });
}

test("thesis §6.4 a read is confirmed at the commit index once a majority has answered", () => {
  const node = matchedLeader({ voters: 5, log: [1, 1], config: NOOP });
  read(node, 7);
  const round = pick(node.settle(), "append-request");
  assert.deepEqual(
    round.map(({ to, entries, prevIndex }) => [to, entries.length, prevIndex]),
    [2, 3, 4, 5].map((to) => [to, 0, 3]),
  );
  node.receive(answer(round[0] as Message));
  node.settle();
  assert.equal(node.reads.size, 0, "two of five");
  node.receive(answer(round[1] as Message));
  node.settle();
  assert.deepEqual([...node.reads], [[7, 3]]);
});

/** A leader that has sent its commit index to all peers. */
function idleLeader(voters: number): Bench {
  const node = matchedLeader({ voters, log: [1, 1], config: NOOP });
  node.later(node.raft.config.heartbeatMs);
  node.settle();
  return node;
}

test("reads-7 among three voters, a follower's request confirms its own read and no other", () => {
  const node = idleLeader(3);
  node.step({ kind: "read", id: 1, from: 2 });
  assert.deepEqual(node.settle(), []);
  read(node, 2);
  node.step({ kind: "read", id: 3, from: 2 });
  node.settle();
  assert.deepEqual(Object.fromEntries(node.reads), { 1: 3, 3: 3 });
});

test("reads-7 a request needs a round unless its sender and the leader are a majority", () => {
  const changes = [
    { voters: [1, 2, 3, 4] },
    { voters: [1, 3, 4], learners: [2] },
    { outgoing: [1, 4, 5] },
  ];
  for (const change of changes) {
    const node = idleLeader(5);
    node.raft.log.members = { ...membersUpTo(3), ...change };
    for (const peer of node.leader.peers) peer.hasVote = isVoter(node.raft.log.members, peer.id);
    node.step({ kind: "read", id: 1, from: 2 });
    node.settle();
    assert.equal(node.reads.size, 0, JSON.stringify(change));
  }
});

test("reads-7 a follower with entries in flight gets a round, which ends their pacing", () => {
  const node = idleLeader(3);
  node.step({ kind: "propose", commands: [EMPTY] });
  node.settle();
  node.step({ kind: "read", id: 1, from: 2 });
  assert.equal(pick(node.settle(), "append-request").length, 2);
});

test("F4 reads-7 a follower's read waits for the first entry of a new leader", () => {
  const node = leader({ log: [1, 1, 1], commit: 1, config: NOOP });
  node.settle();
  node.step({ kind: "read", id: 1, from: 2 });
  node.settle();
  assert.equal(node.reads.size, 0);
});

test("F5 a leader without a majority answers no read, and a single server needs no other", () => {
  const cutOff = matchedLeader({ config: NOOP });
  read(cutOff, 1);
  for (let ms = 0; ms < 1000; ms += 20) cutOff.later(20);
  cutOff.settle();
  assert.equal(cutOff.reads.size, 0);
  const single = leader({ voters: 1, log: [1], config: NOOP });
  read(single, 1);
  single.settle();
  assert.deepEqual([...single.reads], [[1, 2]]);
});

test("F4 reads-1 a new leader confirms reads only at its first entry, which commits all earlier ones", () => {
  // Its predecessor has committed entry 3, which this leader doesn't know yet.
  const node = leader({ log: [1, 1, 1], commit: 1, config: NOOP });
  assert.equal(node.raft.commit, 1);
  read(node, 1);
  for (const request of pick(node.settle(), "append-request")) node.receive(answer(request));
  node.settle();
  assert.equal(
    node.reads.size,
    0,
    "the majority has answered, but the first entry isn't committed",
  );
  acknowledge(node, 2);
  node.settle();
  assert.deepEqual([...node.reads], [[1, 4]]);
});

test("F1 reads-2 an answer to a request from before the read doesn't confirm it", () => {
  const node = matchedLeader({ config: NOOP });
  read(node, 1);
  const early = only(node.settle(), "append-request", 2);
  read(node, 2);
  const late = only(node.settle(), "append-request", 2);
  for (const request of [early, early]) node.receive(answer(request));
  node.settle();
  assert.deepEqual([...node.reads.keys()], [1]);
  node.receive(answer(late));
  node.settle();
  assert.deepEqual([...node.reads.keys()], [1, 2]);
});

test("reads-2 an answer that arrives late doesn't cancel a later one", () => {
  const node = matchedLeader({ voters: 5, config: NOOP });
  read(node, 1);
  const early = only(node.settle(), "append-request", 2);
  read(node, 2);
  const late = pick(node.settle(), "append-request");
  for (const request of [late[0], early, late[1]]) node.receive(answer(request as Message));
  node.settle();
  assert.deepEqual([...node.reads.keys()], [1, 2]);
});

test("F1 reads-2 delayed answers don't let a deposed leader serve a read", () => {
  const past = { log: [1], config: { ...NOOP, electionTimeoutMs: 100, electionTimeoutMaxMs: 200 } };
  const cluster = new Cluster([past, past, past]);
  const old = cluster.server(cluster.elect());
  const others = cluster.servers.filter(({ id }) => id !== old.id);
  cluster.stabilize();
  // The answers to read 1 are delayed, and then the old leader is cut off.
  for (const { id } of others) cluster.held.add(`${id}>${old.id}`);
  read(old, 1);
  cluster.stabilize();
  const delayed = cluster.wire.filter(({ to }) => to === old.id);
  assert.ok(delayed.length > 0);
  for (const { id } of others) cluster.cut.add(`${old.id}>${id}`);
  while (!others.some(({ role }) => role.kind === "leader")) cluster.run(10);
  const next = others.find(({ role }) => role.kind === "leader");
  next?.propose("new");
  cluster.stabilize();
  assert.ok(cluster.commitMax() > old.raft.commit);
  // Read 2 begins after that command was committed, so the old answers must not confirm it.
  read(old, 2);
  cluster.settle(old);
  for (const message of [...delayed, ...delayed]) cluster.deliver(message);
  cluster.settle(old);
  assert.deepEqual([...old.reads.keys()], [1]);
});

test("reads-3 thesis §6.4 all reads of a turn share one round, whatever their number", () => {
  const node = matchedLeader({ config: NOOP });
  for (let id = 1; id <= 500; id++) read(node, id);
  const round = node.settle();
  assert.equal(round.length, 2);
  for (const request of round) node.receive(answer(request));
  node.settle();
  assert.equal(node.reads.size, 500);
  assert.equal(node.raft.reads.length, 0);
});

test("reads-3 a read doesn't wait for the disks of the followers", () => {
  const past = { log: [1], config: NOOP };
  const cluster = new Cluster([past, past, past]);
  const top = cluster.server(cluster.elect());
  cluster.stabilize();
  for (const { id } of cluster.servers) cluster.slow.add(id);
  top.propose("waits for the disk");
  read(top, 1);
  cluster.stabilize();
  assert.equal(top.raft.log.lastIndex, top.raft.commit + 1);
  assert.deepEqual([...top.reads], [[1, top.raft.commit]]);
});

test("reads-3 frequent reads don't delay entries that wait for `coalesceMs`", () => {
  const node = matchedLeader({ config: { ...NOOP, coalesceMs: 10 } });
  node.later(20);
  node.settle();
  node.propose("a");
  let sent = 0;
  for (let id = 1; id <= 12; id++) {
    read(node, id);
    for (const { entries } of pick(node.settle(), "append-request", 2)) sent += entries.length;
    node.later(1);
  }
  assert.equal(sent, 1);
});

test("B6 reads-4 thesis §4.3 while members change, a read needs a majority of the old and of the new voters", () => {
  const cases: readonly [readonly NodeId[], boolean][] = [
    [[2, 3], false],
    [[4, 5], false],
    [[2, 6], false],
    [[2, 4], true],
  ];
  for (const [answers, isEnough] of cases) {
    const node = matchedLeader({ config: NOOP });
    const learners = [2, 3, 6];
    node.step({ kind: "change-members", voters: [1, 4, 5], learners, nodes: [] });
    for (const { id } of node.leader.peers) acknowledge(node, id);
    node.take();
    assert.deepEqual(node.raft.log.members.outgoing, [1, 2, 3]);
    read(node, 1);
    const round = pick(node.settle(), "append-request").filter(
      ({ entries }) => entries.length === 0,
    );
    assert.deepEqual(
      round.map(({ to }) => to),
      [2, 3, 4, 5],
      "learners aren't asked",
    );
    for (const request of round) if (answers.includes(request.to)) node.receive(answer(request));
    node.settle();
    assert.equal(node.reads.has(1), isEnough, `answers of ${answers}`);
  }
});

test("reads-4 F8 a read that waits is confirmed when the majority becomes smaller", () => {
  const node = matchedLeader({ voters: 5, config: NOOP });
  read(node, 1);
  node.receive(answer(only(node.settle(), "append-request", 2)));
  node.settle();
  assert.equal(node.reads.size, 0);
  const { log, term } = node.raft;
  const members = membersUpTo(3);
  log.push({ ...entryOf(log.lastIndex + 1, term), kind: "members", data: EMPTY, members });
  for (const peer of node.leader.peers) peer.hasVote = isVoter(members, peer.id);
  node.take();
  assert.deepEqual([...node.reads.keys()], [1]);
});

test("F8 F3 reads-6 when a leader steps down its reads fail, even if a majority has answered in the same turn", () => {
  const node = matchedLeader({ config: NOOP });
  read(node, 1);
  const [first] = node.settle();
  node.receive(answer(first as Message));
  node.receive(appendRequest({ from: 3, term: 9, prevIndex: 0, prevTerm: 0 }));
  node.settle();
  assert.deepEqual([...node.reads], [[1, "failed"]]);
  assert.equal(node.raft.reads.length, 0);
});

test("F10 reads wait as long as the leader leads: neither losses nor refused appends end them", () => {
  const node = matchedLeader({ voters: 5, log: [1], config: NOOP });
  read(node, 1);
  const round = pick(node.settle(), "append-request");
  for (const peer of [2, 3, 4]) node.step({ kind: "unreachable", peer });
  node.settle();
  assert.equal(node.reads.size, 0);
  // A refusal shows as well that the peer knows no later term.
  for (const { to, seq } of round.slice(0, 2)) {
    const refusal = { seq, accepted: false, index: 2, hintTerm: 2 };
    node.receive(appendResponse({ from: to, term: node.raft.term, ...refusal }));
  }
  node.settle();
  assert.equal(node.reads.get(1), 2);
});

test("reads-6 a read fails at once on a follower, without the option noop, and when too many are waiting", () => {
  const full = leader({ config: NOOP });
  for (let id = 1; id <= READS_MAX; id++) read(full, id);
  assert.equal(full.raft.reads.length, READS_MAX);
  for (const node of [new Bench({ config: NOOP }), leader({ config: { noop: false } }), full]) {
    read(node, 0);
    node.take();
    assert.deepEqual([...node.reads], [[0, "failed"]]);
  }
});
