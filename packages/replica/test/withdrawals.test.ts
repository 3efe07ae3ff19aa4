/** When a leader withdraws a replacement, and what it asks for (identity-15). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type MembersRequest, membersOf } from "@holdfast/raft";
import { joinedId } from "../src/basics/node-id.ts";
import { Withdrawals } from "../src/identity/withdrawals.ts";

const NEW = joinedId(3, 2 ** 40);
const REPLACE_AFTER_MS = 5000;

/** A leader of 1, 2 and 3 that last heard the new directory of node 3 at time 0. */
function scene({ goal = [1, 2, NEW], acknowledgedMsAgo = Number.POSITIVE_INFINITY } = {}) {
  const members = { ...membersOf([1, 2, 3]), learners: [NEW], goal };
  const peer = { id: NEW, heardAt: 0 };
  const config = { electionTimeoutMaxMs: 2000, heartbeatMs: 100 };
  const raft = { now: 0, config, role: { kind: "leader", peers: [peer] }, log: { members } };
  let accepted: MembersRequest | undefined;
  const step = (request: MembersRequest) => {
    // The old directory doesn't answer either.
    if (!request.voters.includes(2)) return { ok: false, reason: "members-unsafe" };
    accepted = request;
    return { ok: true };
  };
  const withdrawals = new Withdrawals(
    { raft, now: () => raft.now, step } as never,
    { acknowledgedMsAgo: () => acknowledgedMsAgo },
    REPLACE_AFTER_MS,
  );
  /** The voters and learners that the leader gets after this much silence, if it asks. */
  const after = (silenceMs: number) => {
    accepted = undefined;
    raft.now += silenceMs;
    peer.heardAt = raft.now - silenceMs;
    withdrawals.update();
    const { voters, learners } = Object(accepted);
    return voters && { voters: voters.toSorted(), learners };
  };
  return { withdrawals, raft, after };
}

const BACK = { voters: [1, 2, 3], learners: [] };

test("the old directory is the member again after replaceAfterMs of silence", () => {
  const { after } = scene();
  assert.equal(after(REPLACE_AFTER_MS), undefined);
  assert.deepEqual(after(REPLACE_AFTER_MS + 1), BACK);
});

test("a new directory whose connection works gets four times as long", () => {
  const { after } = scene({ acknowledgedMsAgo: 100 });
  assert.equal(after(4 * REPLACE_AFTER_MS), undefined);
  assert.deepEqual(after(4 * REPLACE_AFTER_MS + 1), BACK);
});

test("a recorded removal is withdrawn too, if the majority needs that voter", () => {
  assert.deepEqual(scene({ goal: [1, NEW] }).after(REPLACE_AFTER_MS + 1), BACK);
});

test("a directory that stays silent is tried again after growing pauses", () => {
  const { withdrawals, raft, after } = scene();
  for (const pauseMs of [REPLACE_AFTER_MS, 2 * REPLACE_AFTER_MS]) {
    after(REPLACE_AFTER_MS + 1);
    raft.now += pauseMs - 1;
    assert.equal(withdrawals.isPaused(NEW), true);
    raft.now += pauseMs + 1;
    assert.equal(withdrawals.isPaused(NEW), false);
  }
});

test("a directory that was only slow is tried again at once, with twice the time", () => {
  const { withdrawals, after } = scene();
  after(REPLACE_AFTER_MS + 1);
  withdrawals.heard(NEW);
  assert.equal(withdrawals.isPaused(NEW), false);
  assert.equal(after(2 * REPLACE_AFTER_MS), undefined);
  assert.deepEqual(after(2 * REPLACE_AFTER_MS + 1), BACK);
});
