/** Saving messages without blocking progress (docs/decisions 7, 8 and 9). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_NODE, type NodeId } from "@holdfast/raft";
import { Cluster } from "./cluster.ts";
import {
  acknowledge,
  Bench,
  bytesOf,
  candidate,
  entriesOf,
  leader,
  matchedLeader,
  type Overrides,
} from "./kit.ts";
import { appendRequest, only, pick, voteResponse } from "./messages.ts";

/**
 * As in the course suite: heartbeats and commit indexes wait for entries, and there is pre-vote.
 */
const SAVING = { coalesceMs: 5, preVote: true };

/** A leader of term 2 in a cluster of five, elected by 2 and 3. Nodes 4 and 5 haven't answered. */
function electedByTwo(coalesceMs: number): Bench {
  const bench = candidate({ voters: 5, term: 1, config: { ...SAVING, coalesceMs } });
  for (const from of [2, 3]) bench.receive(voteResponse({ from, to: 1, term: 2, granted: true }));
  assert.equal(bench.role.kind, "leader");
  return bench;
}

function contacted(bench: Bench): readonly number[] {
  return pick(bench.settle(), "append-request").map((request) => request.to);
}

test("Fig. 2 without coalesceMs a new leader contacts every server at once", () => {
  const bench = electedByTwo(0);

  assert.deepEqual(contacted(bench), [2, 3, 4, 5]);
});

test("with coalesceMs a new leader first contacts its voters, and the others at the next heartbeat", () => {
  const bench = electedByTwo(5);

  assert.deepEqual(contacted(bench), []);
  bench.later(5);
  assert.deepEqual(contacted(bench), [2, 3]);
  bench.later(10);
  assert.deepEqual(contacted(bench), [4, 5], "20 ms, a heartbeat interval, after the election");
});

test("new entries are sent to every server at once", () => {
  const bench = electedByTwo(5);

  bench.propose("a");

  assert.deepEqual(contacted(bench), [2, 3, 4, 5]);
});

test("a node asks for votes at once in term 0, and for pre-votes from term 1 on", () => {
  for (const [term, preVote] of [
    [0, false],
    [1, true],
  ] as const) {
    const bench = new Bench({ term, config: { preVote: true } });
    bench.timeout();
    const asked = pick(bench.settle(), "vote-request");
    assert.deepEqual(
      asked.map((request) => request.preVote),
      [preVote, preVote],
      `term ${term}`,
    );
  }
});

test("a candidate repeats lost requests, but only twice per voter", () => {
  const bench = candidate({ voters: 3 });
  let sent = 0;
  for (let losses = 0; losses < 50; losses++) {
    bench.step({ kind: "unreachable", peer: 2 });
    sent += pick(bench.settle(), "vote-request").length;
  }
  assert.equal(sent, 6, "two per voter");
});

test("lost entries wait for new ones, and are sent with them in one request", () => {
  const bench = matchedLeader({ config: { coalesceMs: 5 } });
  bench.later(5);
  bench.settle();
  bench.propose("a");
  bench.settle();
  bench.now += 1;
  bench.step({ kind: "unreachable", peer: 2 });
  bench.propose("b");
  assert.equal(pick(bench.settle(), "append-request").filter(({ to }) => to === 2).length, 0);

  bench.later(5);

  const [again, ...more] = pick(bench.settle(), "append-request").filter(({ to }) => to === 2);
  assert.equal(again?.entries.length, 2);
  assert.equal(more.length, 0);
});

test("a silent peer gets heartbeats without entries until it answers", () => {
  const bench = leader({ voters: 3, log: [1], config: { retransmitMs: 20, heartbeatMs: 20 } });
  bench.propose("a");
  bench.settle();
  for (let beat = 0; beat < 5; beat++) {
    bench.later(20);
    const sent = pick(bench.settle(), "append-request").filter(({ to }) => to === 2);
    assert.equal(sent.length, 1, `beat ${beat}`);
    assert.equal(sent[0]?.entries.length, 0, `beat ${beat}`);
  }
});

/** A leader that has just committed an entry with the help of peer 3. */
function afterCommit(config: Overrides, forwardedBy: NodeId): Bench {
  const bench = matchedLeader({ config });
  bench.later(1);
  bench.settle();
  bench.step({ kind: "propose", commands: [bytesOf("a")], forwardedBy });
  assert.deepEqual(recipients(bench), [2, 3]);
  acknowledge(bench, 3);
  assert.equal(bench.raft.commit, 1);
  return bench;
}

function recipients(bench: Bench): readonly number[] {
  return pick(bench.settle(), "append-request").map(({ to }) => to);
}

test("§5.3 a commit index is sent with the next entries, and without entries only after commitIndexDelayMs", () => {
  const bench = afterCommit({ commitIndexDelayMs: 5 }, NO_NODE);

  assert.deepEqual(recipients(bench), []);
  bench.later(4);
  assert.deepEqual(recipients(bench), []);
  bench.propose("b");
  const [request] = pick(bench.settle(), "append-request");
  assert.deepEqual([request?.commit, request?.entries.length], [1, 1]);
  bench.later(4);
  assert.deepEqual(recipients(bench), [], "the peers already know the commit index");

  acknowledge(bench, 3);
  assert.deepEqual(recipients(bench), []);
  bench.later(5);
  assert.deepEqual(recipients(bench), [2, 3]);
});

test("§5.3 the peer that forwarded a command learns at once that it is committed, whatever its own disk does", () => {
  const bench = afterCommit({ commitIndexDelayMs: 5 }, 2);

  const request = only(bench.settle(), "append-request");

  // Peer 2 has not acknowledged the entry: 1 and 3 have it on disk.
  assert.deepEqual([request.to, request.commit, request.prevIndex], [2, 1, 1]);
  assert.equal(bench.peer(2).match, 0);
  bench.later(5);
  assert.deepEqual(recipients(bench), [3]);
});

test("§5.3 a peer that forwards no commands learns of each commit at once, for an election timeout", () => {
  const bench = afterCommit({ commitIndexDelayMs: 5, checkQuorum: false }, NO_NODE);
  const commitNext = () => {
    bench.propose("b");
    bench.settle();
    acknowledge(bench, 3);
    return recipients(bench);
  };

  assert.ok(bench.step({ kind: "propose", commands: [], forwardedBy: 2 }).ok);

  assert.deepEqual(recipients(bench), [2]);
  assert.deepEqual(commitNext(), [2]);
  bench.later(bench.raft.config.electionTimeoutMs);
  bench.settle();
  assert.deepEqual(commitNext(), []);
});

test("§5.3 a follower applies an entry as soon as it is committed, even from memory, and doesn't answer", () => {
  const bench = new Bench({ term: 1 });
  bench.receive(appendRequest({ entries: entriesOf(1, [1]) }));
  bench.take();

  bench.receive(appendRequest({ seq: 0, prevIndex: 1, prevTerm: 1, commit: 1 }));

  const { apply, send } = bench.take();
  assert.deepEqual([apply.length, send.length, bench.raft.log.durable], [1, 0, 0]);
  assert.equal(only(bench.persist(), "append-response").index, 1);
});

test("§5.3 a commit index that overtakes its entry changes nothing, and the next heartbeat repeats it", () => {
  const bench = new Bench({ term: 1 });
  bench.receive(appendRequest({ seq: 0, prevIndex: 1, prevTerm: 1, commit: 1 }));
  assert.deepEqual(bench.settle(), []);
  bench.receive(appendRequest({ entries: entriesOf(1, [1]) }));
  bench.settle();
  assert.equal(bench.raft.commit, 0);

  bench.receive(appendRequest({ seq: 2, prevIndex: 1, prevTerm: 1, commit: 1 }));

  assert.equal(bench.raft.commit, 1);
  assert.equal(only(bench.settle(), "append-response").seq, 2);
});

test("thesis §6.2 a leader that sends commit indexes without answers stays, because heartbeats are answered", () => {
  const config = { commitIndexDelayMs: 5, checkQuorum: true };
  const cluster = new Cluster([1, 2, 3].map(() => ({ config })));
  const id = cluster.elect();
  const { term } = cluster.server(id).raft;

  for (let round = 0; round < 60; round++) {
    cluster.server(id).propose("a");
    cluster.run(7 + (round % 20));
  }

  assert.deepEqual(cluster.leaders(), [id]);
  assert.equal(cluster.server(id).raft.term, term);
  assert.equal(cluster.commitMax(), 60);
});
