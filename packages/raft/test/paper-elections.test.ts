/** Terms, elections, and which candidates can win (paper §5.1, §5.2, §5.4.1). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { deadlineOf, leaderOf, majorityOf } from "@holdfast/raft";
import { Cluster } from "./cluster.ts";
import { Bench, candidate, entriesOf, leader, termsOf } from "./kit.ts";
import { appendRequest, only, pick, voteRequest, voteResponse } from "./messages.ts";

test("§5.1 a term has at most one leader: of two candidates only one can get a majority", () => {
  // Two candidates of term 1 in a cluster of five. Try every split of the other three votes.
  for (let split = 0; split < 8; split++) {
    const nodes = [candidate({ voters: 5, id: 1 }), candidate({ voters: 5, id: 2 })] as const;
    for (const voter of [3, 4, 5]) {
      const node = new Bench({ voters: 5, id: voter });
      const first = (split >> (voter - 3)) & 1;
      for (const which of [first, 1 - first]) {
        node.receive(voteRequest({ from: which + 1, to: voter }));
        const answer = only(node.settle(), "vote-response");
        nodes[which]?.receive(answer);
      }
    }
    const leaders = nodes.filter((node) => node.role.kind === "leader");
    assert.equal(leaders.length, 1, `split ${split}`);
  }
});

test("§5.1 the term never decreases, and every message has it", () => {
  const node = new Bench({ term: 7 });
  node.receive(voteRequest({ term: 3 }));
  node.receive(appendRequest({ term: 2 }));
  const answers = node.settle();
  assert.deepEqual(
    answers.map((answer) => answer.term),
    [7, 7],
  );
  node.receive(appendRequest({ term: 8 }));
  assert.equal(node.raft.term, 8);
  assert.equal(only(node.settle(), "append-response").term, 8);
});

test("§5.1 a leader that sees a higher term steps down at once, and can vote in that term", () => {
  const node = leader({ term: 1, log: [1] });
  node.receive(voteRequest({ from: 3, term: 6, lastIndex: 2, lastTerm: 2 }));
  assert.equal(node.role.kind, "follower");
  assert.equal(only(node.settle(), "vote-response", 3).granted, true);
  assert.equal(leaderOf(node.raft), 0, "a candidate isn't the leader yet");
});

test("§5.1 an answer of an earlier term is ignored", () => {
  const node = candidate({ term: 3 });
  node.timeout();
  node.settle();
  for (const from of [2, 3]) node.receive(voteResponse({ from, term: 4 }));
  assert.equal(node.role.kind, "candidate");
  assert.equal(node.raft.term, 5);
});

test("§5.2 a candidate wins with a majority of the full cluster, for 1 to 9 servers", () => {
  for (let voters = 1; voters <= 9; voters++) {
    const node = candidate({ voters });
    let votes = 1;
    for (let from = 2; from <= voters && node.role.kind !== "leader"; from++) {
      assert.ok(votes * 2 <= voters, `${votes} of $membersOf(voters) did not win`);
      node.receive(voteResponse({ from }));
      votes++;
    }
    assert.equal(node.role.kind, "leader", `${votes} of $membersOf(voters)`);
    assert.equal(votes, majorityOf(voters));
    assert.ok(
      votes * 2 > voters && (votes - 1) * 2 <= voters,
      `${votes} of $membersOf(voters) is the smallest majority`,
    );
  }
});

test("§5.2 a server votes for at most one candidate per term, first come first served", () => {
  const node = new Bench({ voters: 5 });
  const granted: number[] = [];
  for (const from of [4, 2, 3, 5, 4]) {
    node.receive(voteRequest({ from, term: 2 }));
    if (only(node.settle(), "vote-response").granted) granted.push(from);
  }
  assert.deepEqual(granted, [4, 4]);
});

test("§5.2 a new leader contacts all others, which ends their elections", () => {
  const cluster = new Cluster([{}, {}, {}]);
  const first = cluster.server(2);
  cluster.now = deadlineOf(first.raft);
  cluster.tick(first);
  cluster.stabilize();
  assert.equal(first.raft.role.kind, "leader");
  for (const id of [1, 3]) {
    assert.equal(leaderOf(cluster.server(id).raft), 2);
    assert.ok(deadlineOf(cluster.server(id).raft) > cluster.now);
  }
});

test("§5.2 a candidate follows a leader of its own or a later term, but not of an earlier one", () => {
  for (const [term, kind] of [
    [3, "candidate"],
    [4, "follower"],
    [5, "follower"],
  ] as const) {
    const node = candidate({ term: 3 });
    node.receive(appendRequest({ term }));
    assert.equal(node.role.kind, kind, `append of term ${term} at a candidate of term 4`);
    const answer = only(node.settle(), "append-response");
    assert.equal(answer.accepted, kind === "follower");
    assert.equal(answer.term, Math.max(4, term));
  }
});

test("§5.2 a split vote elects no leader, and the next timeout starts an election in a higher term", () => {
  const node = candidate({ voters: 4 });
  node.receive(voteResponse({ from: 2 }));
  for (const from of [3, 4]) node.receive(voteResponse({ from, granted: false }));
  assert.equal(node.role.kind, "candidate");
  node.timeout();
  assert.deepEqual([node.role.kind, node.raft.term], ["candidate", 2]);
});

test("§5.2 each election timeout is drawn again from the whole interval, and servers differ", () => {
  const drawn = new Set<number>();
  const node = new Bench();
  for (let round = 0; round < 300; round++) {
    const before = node.now;
    node.timeout();
    const waited = node.now - before;
    assert.ok(waited >= 100 && waited < 200, `waited ${waited}`);
    drawn.add(waited);
    node.settle();
  }
  assert.ok(drawn.size > 80, `only ${drawn.size} different timeouts of 100`);
  assert.ok(drawn.has(100) || drawn.has(101), "the shortest timeout occurs");
  assert.ok(drawn.has(199) || drawn.has(198), "the longest timeout occurs");
  const firsts = [1, 2, 3, 4, 5].map((id) => deadlineOf(new Bench({ id, voters: 5 }).raft));
  assert.ok(new Set(firsts).size >= 4, `first timeouts ${firsts}`);
});

test("§5.2 a server that isn't a voter never starts an election", () => {
  const node = new Bench({ id: 7, voters: 3, term: 2 });
  assert.equal(deadlineOf(node.raft), Number.POSITIVE_INFINITY);
  node.later(10_000);
  assert.equal(node.role.kind, "follower");
  assert.equal(deadlineOf(node.raft), Number.POSITIVE_INFINITY);
  assert.deepEqual(node.settle(), []);
});

const VOTER = { lastTerm: 3, lastIndex: 5, log: [1, 1, 2, 3, 3] } as const;

test("§5.4.1 a voter refuses a candidate with an earlier last term, or the same one and a shorter log", () => {
  for (let lastTerm = 1; lastTerm <= 5; lastTerm++) {
    for (let lastIndex = 1; lastIndex <= 8; lastIndex++) {
      const node = new Bench({ term: 6, log: VOTER.log });
      node.receive(voteRequest({ term: 6, lastIndex, lastTerm }));
      const { granted } = only(node.settle(), "vote-response");
      const expected =
        lastTerm > VOTER.lastTerm || (lastTerm === VOTER.lastTerm && lastIndex >= VOTER.lastIndex);
      assert.equal(granted, expected, `${lastIndex}^${lastTerm} against 5^3`);
      assert.equal(node.raft.vote, expected ? 2 : 0);
    }
  }
});

test("§5.4.1 a request for votes has the candidate's last index and term, even if the log is compacted", () => {
  for (const [past, end] of [
    [{ log: [1, 2] }, [2, 2]],
    [{ start: { index: 8, term: 2 }, log: [3] }, [9, 3]],
    [{ start: { index: 8, term: 2 } }, [8, 2]],
    [{}, [0, 0]],
  ] as const) {
    const node = candidate(past);
    const [request] = pick(node.settle(), "vote-request");
    assert.equal(request, undefined, "only one request per voter");
    node.timeout();
    const again = pick(node.settle(), "vote-request")[0];
    assert.deepEqual([again?.lastIndex, again?.lastTerm], end);
  }
});

test("§5.4.1 a voter that refuses because of the log still adopts the higher term", () => {
  const node = new Bench({ term: 2, log: [2] });
  node.receive(voteRequest({ term: 5 }));
  assert.deepEqual([node.raft.term, node.raft.vote], [5, 0]);
  assert.equal(only(node.settle(), "vote-response").term, 5);
});

test("§5.4.1 an election changes neither the winner's log nor the voter's", () => {
  const node = leader({ term: 2, log: [1, 2] });
  assert.deepEqual(termsOf(node), [1, 2]);
  const voter = new Bench({ term: 2, log: [1] });
  voter.receive(voteRequest({ term: 3, lastIndex: 2, lastTerm: 2 }));
  assert.deepEqual(termsOf(voter), [1]);
  assert.deepEqual(voter.raft.log.entries, entriesOf(1, [1]));
});
