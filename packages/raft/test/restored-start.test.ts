/** The two changes of a node's state that no input makes, and their preconditions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  beginFromSnapshot,
  checkState,
  createRaft,
  deadlineOf,
  holdElectionUntil,
  makeConfig,
  NOTHING_RESTORED,
  type Raft,
  type Restored,
  step,
} from "@holdfast/raft";
import { membersUpTo, PAPER } from "./kit.ts";

const BACKUP: Restored = {
  ...NOTHING_RESTORED,
  snapshot: { index: 7, term: 2, time: 0, members: membersUpTo(1) },
  start: { index: 7, term: 2 },
};

function nodeAmong(voters: number): Raft {
  const config = makeConfig({ ...PAPER, id: 1, members: membersUpTo(voters) });
  return createRaft(config, NOTHING_RESTORED, 0);
}

test("restore-8 only a node without a cluster begins from a snapshot", () => {
  const raft = nodeAmong(0);
  assert.throws(() => beginFromSnapshot(raft, NOTHING_RESTORED, 5), /no snapshot/);

  beginFromSnapshot(raft, BACKUP, 5);

  checkState(raft);
  assert.deepEqual([raft.commit, raft.applied, deadlineOf(raft)], [7, 0, 5]);
  assert.throws(() => beginFromSnapshot(raft, BACKUP, 5), /has taken part/);
  assert.throws(() => beginFromSnapshot(nodeAmong(3), BACKUP, 5), /has a cluster/);
});

test("restore-3 a lone voter holds no election until it is released", () => {
  const raft = nodeAmong(1);
  holdElectionUntil(raft, Number.POSITIVE_INFINITY);
  step(raft, { kind: "tick" }, 60_000);
  assert.equal(raft.term, 0);

  holdElectionUntil(raft, 60_000);
  step(raft, { kind: "tick" }, 60_000);

  assert.equal(raft.term, 1);
  assert.throws(() => holdElectionUntil(raft, 0), /has begun an election/);
  assert.throws(() => holdElectionUntil(nodeAmong(3), 0), /isn't the only voter/);
});
