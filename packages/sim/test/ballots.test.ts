/** Votes are counted as they are sent, so that a leader with too few of them is noticed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Members, Message, NodeId, Term } from "@holdfast/raft";
import { membersOf } from "@holdfast/raft";
import { Ballots } from "../src/world/ballots.ts";

/** A configuration of the nodes 1 to `count`. */
function votersUpTo(count: number): Members {
  return membersOf(Array.from({ length: count }, (_, at) => at + 1));
}

const UNVOTED = { message: "cluster: elected without a majority of votes" };

function request(from: NodeId, to: NodeId, term: Term, preVote = false): Message {
  const electionTerm = preVote ? term + 1 : term;
  return {
    kind: "vote-request",
    from,
    to,
    term,
    preVote,
    electionTerm,
    lastIndex: 0,
    lastTerm: 0,
    forced: false,
  };
}

function vote(from: NodeId, to: NodeId, term: Term, granted = true, preVote = false): Message {
  return {
    kind: "vote-response",
    from,
    to,
    term,
    preVote,
    electionTerm: term,
    granted,
    removedAt: 0,
  };
}

test("a candidate with the votes of a majority may lead, even if more votes arrive later", () => {
  const ballots = new Ballots();
  ballots.sent(request(1, 2, 7));
  ballots.sent(vote(2, 1, 7));
  ballots.sent(vote(3, 1, 7));

  ballots.elected(1, 7, votersUpTo(5));
  ballots.sent(vote(4, 1, 7));
  ballots.elected(1, 7, votersUpTo(5));
});

test("a node that is alone leads with its own vote, which it never sends", () => {
  new Ballots().elected(1, 1, votersUpTo(1));
});

test("pre-votes, refusals, repeated votes and votes of other terms don't count (A7)", () => {
  const ballots = new Ballots();
  ballots.sent(vote(2, 1, 7));
  ballots.sent(vote(2, 1, 7));
  ballots.sent(vote(3, 1, 6));
  ballots.sent(vote(3, 1, 7, false));
  ballots.sent(vote(4, 1, 7, true, true));
  ballots.sent(request(5, 1, 6, true));
  ballots.sent(vote(5, 3, 7));

  assert.throws(() => ballots.elected(1, 7, votersUpTo(5)), UNVOTED);
  assert.throws(() => ballots.elected(3, 6, votersUpTo(5)), UNVOTED);
});

test("half of an even number is not a majority (B7)", () => {
  const ballots = new Ballots();
  ballots.sent(vote(2, 1, 3));
  assert.throws(() => ballots.elected(1, 3, votersUpTo(4)), UNVOTED);
  ballots.sent(vote(4, 1, 3));
  ballots.elected(1, 3, votersUpTo(4));
});
