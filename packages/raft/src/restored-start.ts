/**
 * The first node of a cluster that continues a backup (restore-3, restore-8). The protocol has no
 * input that gives a node a log without a leader, or that keeps a lone voter from electing itself.
 */

import { assert } from "./assert.ts";
import { votersOf } from "./membership.ts";
import { createRaft, type Raft, type Restored } from "./state.ts";

/**
 * Restarts a node that has promised nothing, with the snapshot and log that are now on its disk.
 * The driver must then load the snapshot into the state machine, and report it as `applied`.
 */
export function beginFromSnapshot(raft: Raft, restored: Restored, now: number): void {
  assert(raft.term === 0 && raft.log.lastIndex === 0, "begin: the node has taken part");
  assert(votersOf(raft.log.members).length === 0, "begin: the node has a cluster");
  assert(restored.snapshot !== undefined, "begin: no snapshot");
  // The driver's parts refer to this object, so it is changed in place.
  Object.assign(raft, createRaft(raft.config, restored, now), { applied: 0 });
}

/** Puts off the first election until `time`, which may be Infinity. A later call replaces it. */
export function holdElectionUntil({ role, log }: Raft, time: number): void {
  assert(role.kind === "follower", "hold: the node has begun an election");
  // A message from another voter would set the timer again.
  assert(votersOf(log.members).length === 1, "hold: the node isn't the only voter");
  role.electionAt = time;
}
