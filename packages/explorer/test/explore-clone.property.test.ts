/** Copies of a core behave like the original and don't affect it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  createRaft,
  deadlineOf,
  makeConfig,
  membersOf,
  NOTHING_RESTORED,
  type Raft,
  step,
  takeEffects,
} from "@holdfast/raft";
import fc from "fast-check";
import { cloneRaft } from "../src/clone.ts";
import { CHOICES, SCOPES, walk } from "./explore-walk.ts";

test("a copy equals its original, and the same inputs lead to the same state and effects", () => {
  let followed = 0;
  const property = fc.property(SCOPES, CHOICES, (scope, choices) => {
    walk(scope, choices, ({ before, action }) => {
      const message = action.kind === "deliver" ? before.wire[action.target] : undefined;
      if (message === undefined) return;
      const server = before.servers[message.to - 1];
      assert.ok(server);
      const one = cloneRaft(server.raft);
      assert.deepStrictEqual(one, server.raft);
      const other = cloneRaft(one);
      for (const raft of [one, other]) {
        step(raft, { kind: "received", message }, raft.now);
        step(raft, { kind: "tick" }, deadlineOf(raft));
      }
      assert.deepStrictEqual(takeEffects(one), takeEffects(other));
      assert.deepStrictEqual(one, other);
      followed++;
    });
  });
  fc.assert(property, { numRuns: 60, seed: 11 });
  assert.ok(followed > 200, `only ${followed} copies were compared`);
});

test("a turn doesn't change the world that it starts from", () => {
  let turns = 0;
  const property = fc.property(SCOPES, CHOICES, (scope, choices) => {
    let kept = "";
    walk(scope, choices, ({ before, after }) => {
      if (kept !== "") assert.equal(JSON.stringify(before), kept);
      kept = JSON.stringify(after);
      turns++;
    });
  });
  fc.assert(property, { numRuns: 60, seed: 12 });
  assert.ok(turns > 500, `only ${turns} turns`);
});

/**
 * Every new field of the core must be copied, and either encoded or left out for a reason. No scope
 * changes members, hands leadership over or has hints, and time is not part of a state.
 */
const FIELDS: Readonly<Record<string, string>> = {
  raft: `config term vote isElectionOpen role suspicion losses log commit removedAt handed applied snapshot compactableTo reads durableTerm
    durableVote writtenTerm writtenVote written inFlight writeSeq now random outbox`,
  // Only a replica packs or unloads entries. The last five fields follow from the entries.
  log: `startIndex startTerm startTime packed packedCount recent durable configurations
    unloadedTo outline loaded unreadable lastIndex lastTerm lastTime members membersIndex`,
  outbox:
    "send afterWrite truncateFrom snapshot restore compactTo sendChunks keepChunks reads failedReads events",
  follower: "kind leader heardAt electionAt incoming",
  "pre-candidate": "kind granted refused votes resends electionAt incoming",
  candidate: "kind granted refused asked resends electionAt forced",
  // No scope names `successors`. The times of losses matter only for check-quorum.
  leader:
    "kind peers seq firstIndex quorumCheckAt uncommittedBytes time transfer failedTransferAt successors",
  // No scope has forwarded commands or reads, so `awaited`, `watchedUntil`, `answered` and `asked`
  // don't matter.
  peer: `id match next flow outgoing receivedBytes floorSeq matchSeq silent sentAt commitIndexDueAt heardAt commitSent awaited
    watchedUntil answered asked overdueSeq windowMovedAt hasVote roundEnd roundAt roundMs lostAt losingSince
    windowSeq windowFirst windowLast windowBytes windowSentAt bytesInWindow`,
  // `since` matters only for check-quorum, which has its own move. There are no snapshots in any
  // scope.
  write: "seq last term vote snapshot since",
};

test("the explorer knows every field of the core's state: copy and encode a new one, then add it here", () => {
  const seen = new Set<string>();
  const check = (what: string, value: object): void => {
    seen.add(what);
    assert.deepEqual(Object.keys(value).sort(), (FIELDS[what] ?? "").split(/\s+/).sort(), what);
  };
  for (const raft of onePerRole()) {
    check("raft", raft);
    check("log", raft.log);
    check("outbox", raft.outbox);
    check(raft.role.kind, raft.role);
    for (const write of raft.inFlight) check("write", write);
    if (raft.role.kind === "leader") for (const peer of raft.role.peers) check("peer", peer);
  }
  assert.deepEqual([...seen].sort(), Object.keys(FIELDS).sort());
});

/** A core in each role. */
function onePerRole(): Raft[] {
  const config = makeConfig({ id: 1, members: membersOf([1, 2]) });
  const hardState = { term: 1, vote: 0 };
  const raft = createRaft(config, { ...NOTHING_RESTORED, hardState }, 0);
  const cores = [cloneRaft(raft)];
  step(raft, { kind: "tick" }, deadlineOf(raft));
  cores.push(cloneRaft(raft));
  const vote = {
    kind: "vote-response",
    from: 2,
    to: 1,
    granted: true,
    removedAt: 0,
    electionTerm: 2,
  } as const;
  step(raft, { kind: "received", message: { ...vote, term: 1, preVote: true } }, raft.now);
  takeEffects(raft);
  cores.push(cloneRaft(raft));
  step(raft, { kind: "received", message: { ...vote, term: 2, preVote: false } }, raft.now);
  step(raft, { kind: "persisted", seq: 1 }, raft.now);
  cores.push(raft);
  return cores;
}
