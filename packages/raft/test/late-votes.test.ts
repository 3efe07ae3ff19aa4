/**
 * Answers that take longer than the election timeout: votes granted in a term still count (§5.2;
 * course suite, test 17, seed 70).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Members } from "@holdfast/raft";
import { membersOf } from "@holdfast/raft";
import { Bench, candidate, entryOf, leader, membersUpTo } from "./kit.ts";
import { appendRequest, pick, snapshotRequest, voteResponse } from "./messages.ts";

const PRE_VOTE = { preVote: true };

/**
 * A candidate of term 2 in a cluster of five whose election has timed out. It now asks for
 * pre-votes for term 3.
 */
function timedOut(): Bench {
  const bench = candidate({ voters: 5, term: 1, config: PRE_VOTE });
  bench.receive(voteResponse({ from: 2, to: 1, term: 2, granted: true }));
  bench.timeout();
  assert.equal(bench.role.kind, "pre-candidate");
  return bench;
}

test("§5.2 a vote that arrives after the election has timed out still elects a leader of its term", () => {
  const bench = timedOut();
  bench.receive(voteResponse({ from: 2, to: 1, term: 2, granted: true }));
  assert.equal(bench.role.kind, "pre-candidate", "a repeated vote counts once");

  bench.receive(voteResponse({ from: 3, to: 1, term: 2, granted: true }));

  assert.equal(bench.role.kind, "leader");
  assert.equal(bench.raft.term, 2);
});

test("§5.2 a late vote counts even after several pre-votes", () => {
  const bench = timedOut();
  bench.timeout();
  bench.timeout();

  bench.receive(voteResponse({ from: 3, to: 1, term: 2, granted: true }));

  assert.equal(bench.role.kind, "leader");
});

test("§5.2 late refusals, votes of an earlier term and pre-votes elect no leader", () => {
  const bench = timedOut();
  bench.receive(voteResponse({ from: 3, to: 1, term: 2, granted: false }));
  bench.receive(voteResponse({ from: 4, to: 1, term: 1, electionTerm: 1, granted: true }));
  bench.receive(
    voteResponse({ from: 5, to: 1, term: 2, electionTerm: 3, preVote: true, granted: true }),
  );
  assert.equal(bench.role.kind, "pre-candidate");
});

test("§5.2 once a node has left a term, votes for that term don't count", () => {
  const bench = timedOut();
  bench.receive(voteResponse({ from: 4, to: 1, term: 3, electionTerm: 2, granted: false }));
  assert.equal(bench.role.kind, "follower");
  bench.receive(voteResponse({ from: 3, to: 1, term: 2, granted: true }));
  assert.equal(bench.role.kind, "follower");
});

test("thesis §3.8 a candidate with votes from all others isn't elected until its own vote is on disk", () => {
  const bench = new Bench({ voters: 3 });
  bench.timeout();
  assert.equal(bench.role.kind, "candidate");
  bench.take();
  bench.receive(voteResponse({ from: 2, to: 1, term: 1, granted: true }));
  bench.receive(voteResponse({ from: 3, to: 1, term: 1, granted: true }));
  assert.equal(bench.role.kind, "candidate");

  bench.persist();

  assert.equal(bench.role.kind, "leader");
});

test("thesis §3.8 a candidate's vote for itself counts when it reaches the disk, even during the next pre-vote", () => {
  const bench = new Bench({ voters: 3, config: PRE_VOTE });
  bench.timeout();
  bench.take();
  bench.timeout();
  assert.equal(bench.role.kind, "pre-candidate");
  bench.receive(voteResponse({ from: 2, to: 1, term: 1, granted: true }));
  assert.equal(bench.role.kind, "pre-candidate");

  bench.persist();

  assert.equal(bench.role.kind, "leader");
});

test("thesis §9.6 a repeated pre-vote keeps the votes it got, and asks only the other voters again", () => {
  const bench = new Bench({ voters: 5, term: 1, config: PRE_VOTE });
  bench.timeout();
  bench.settle();
  const yes = { to: 1, term: 1, electionTerm: 2, preVote: true, granted: true };
  bench.receive(voteResponse({ ...yes, from: 2 }));

  bench.timeout();

  const asked = pick(bench.settle(), "vote-request").map((request) => request.to);
  assert.deepEqual(asked, [3, 4, 5]);
  bench.receive(voteResponse({ ...yes, from: 3 }));
  assert.equal(bench.role.kind, "candidate");
  assert.equal(bench.raft.term, 2);
});

test("A10 a node that led a term and stepped down can't be elected in it again by a late vote", () => {
  const bench = leader({ voters: 5, term: 1, config: { ...PRE_VOTE, checkQuorum: true } });
  bench.propose("not on disk yet");
  bench.take();
  while (bench.role.kind !== "pre-candidate") bench.timeout();
  assert.equal(bench.raft.term, 2, "it has stepped down and asks for pre-votes for the next term");

  bench.persist();
  for (const from of [4, 5]) bench.receive(voteResponse({ from, to: 1, term: 2, granted: true }));

  assert.equal(bench.role.kind, "pre-candidate");
});

test("A10 votes for an election before a restart don't count, because the node may have led that term", () => {
  const bench = candidate({ voters: 3, term: 1, config: PRE_VOTE }).restart();
  assert.deepEqual([bench.raft.term, bench.raft.vote], [2, 1]);
  bench.timeout();
  assert.equal(bench.role.kind, "pre-candidate");
  bench.settle();

  for (const from of [2, 3]) bench.receive(voteResponse({ from, to: 1, term: 2, granted: true }));

  assert.equal(bench.role.kind, "pre-candidate");
});

/** The ways in which node 2, the winner of term 2, can give node 1 other members. */
const BRINGS: Record<string, (bench: Bench, members: Members) => void> = {
  "an entry": (bench, members) => {
    const entries = [{ ...entryOf(1, 2), kind: "members" as const, members }];
    bench.receive(appendRequest({ term: 2, entries }));
  },
  "an entry of an earlier term": (bench, members) => {
    const entries = [{ ...entryOf(1, 1), kind: "members" as const, members }];
    bench.receive(appendRequest({ term: 2, entries }));
  },
  "a snapshot": (bench, members) => {
    bench.receive(snapshotRequest({ term: 2, lastIndex: 5, lastTerm: 2, members }));
    bench.step({ kind: "snapshot-checked", index: 5, term: 2, ok: true });
  },
};

const CHANGES = [
  { what: "five voters become three", voters: 5, members: membersUpTo(3) },
  { what: "one of three voters is swapped", voters: 3, members: membersOf([1, 3, 4]) },
];

for (const [way, bring] of Object.entries(BRINGS)) {
  for (const { what, voters, members } of CHANGES) {
    test(`elections-2 a late vote elects no second leader after ${what} by ${way}`, () => {
      const bench = candidate({ voters, term: 1, config: PRE_VOTE });
      bring(bench, members);
      assert.equal(bench.raft.log.members, members);
      bench.take();
      bench.timeout();
      // The end of any write makes a pre-candidate count its own vote again.
      bench.persist();

      bench.receive(voteResponse({ from: 3, to: 1, term: 2, granted: true }));

      assert.deepEqual([bench.role.kind, bench.raft.term], ["pre-candidate", 2]);
    });
  }
}
