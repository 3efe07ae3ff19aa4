/** The four roles and the transitions between them (paper Fig. 4; pre-candidate: thesis §9.6). */

import { assert } from "./assert.ts";
import type { RaftConfig } from "./config.ts";
import { EMPTY, NO_NODE, type NodeId, type Term } from "./entry.ts";
import type { StepDownReason } from "./event.ts";
import { votersOf } from "./membership.ts";
import { note } from "./outbox.ts";
import { updatePeers } from "./peers.ts";
import { appendToLog } from "./propose.ts";
import { sometimes } from "./sometimes.ts";
import {
  type Incoming,
  type Leader,
  makeFollower,
  nextElectionAt,
  type Raft,
  type Role,
} from "./state.ts";

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Becomes a follower in `term`. `leader` may be unknown. A higher term frees the vote (§5.1).
 * Unless this node was the leader, its election timer keeps running: only a message from a leader
 * or a granted vote resets it.
 */
export function becomeFollower(raft: Raft, term: Term, leader: NodeId, why: StepDownReason): void {
  assert(term >= raft.term, "becomeFollower: term goes back");
  const { role } = raft;
  if (role.kind === "leader") {
    if (raft.inFlight.length > 0) sometimes("leading: steps down with a write in flight");
    if (role.uncommittedBytes > 0) sometimes("leading: steps down with uncommitted entries");
    const isPlanned = why === "higher-term" && role.transfer !== undefined;
    note(raft, { kind: "stepped-down", term: raft.term, why: isPlanned ? "handed-over" : why });
  }
  const isSameTerm = term === raft.term;
  if (term > raft.term) {
    raft.term = term;
    raft.vote = NO_NODE;
    raft.isElectionOpen = false;
    raft.suspicion = undefined;
  }
  const electionAt = role.kind === "leader" ? nextElectionAt(raft) : role.electionAt;
  const heardAt = leader === NO_NODE ? Number.NEGATIVE_INFINITY : raft.now;
  const follower = makeFollower(leader, heardAt, electionAt);
  if (isSameTerm) follower.incoming = transferOf(role);
  raft.role = follower;
  note(raft, { kind: "became-follower", term, leader });
}

/** Moves on to `term` if it is later, as a message of that term would make this node do (§5.1). */
export function learnTerm(raft: Raft, term: Term): void {
  if (term > raft.term) becomeFollower(raft, term, NO_NODE, "higher-term");
}

/**
 * A request of the current term arrived from `leader`, so it is alive: restart the election
 * timer (§5.2).
 */
export function follow(raft: Raft, leader: NodeId): void {
  if (raft.role.kind !== "follower") {
    if (raft.role.kind === "candidate") sometimes("election: a candidate hears from the winner");
    becomeFollower(raft, raft.term, leader, "other-leader");
  }
  const { role } = raft;
  assert(role.kind === "follower", "follow: not a follower");
  assert(role.leader === NO_NODE || role.leader === leader, "follow: two leaders in one term");
  if (role.leader === NO_NODE) {
    role.leader = leader;
    note(raft, { kind: "leader-known", term: raft.term, leader });
  }
  // The election of this term is over. The winner may change the members in this node's log, and a
  // vote that arrives late would then count against voters who were never asked (elections-2).
  raft.isElectionOpen = false;
  raft.removedAt = 0;
  role.heardAt = raft.now;
  role.electionAt = nextElectionAt(raft);
}

/**
 * Requests that a candidate may repeat, per voter. Without a limit it would never stop asking if
 * the network reports each loss at once.
 */
const RESENDS_PER_VOTER = 2;

/**
 * Thesis §9.6: find out whether an election can be won before raising the term. Pre-votes that were
 * granted in this term still count: if answers take longer than the timeout, each attempt would
 * otherwise start from zero.
 */
export function becomePreCandidate(raft: Raft): void {
  const { role } = raft;
  assert(role.kind !== "leader", "becomePreCandidate: a leader doesn't campaign");
  raft.role = {
    kind: "pre-candidate",
    granted: role.kind === "pre-candidate" ? role.granted : [raft.config.id],
    refused: [],
    votes: votesOf(role),
    resends: RESENDS_PER_VOTER * votersOf(raft.log.members).length,
    electionAt: nextElectionAt(raft),
    incoming: transferOf(role),
  };
  note(raft, { kind: "became-pre-candidate", term: raft.term });
}

/** The snapshot that is arriving. If it is complete, the result of its check will come too late. */
function transferOf(role: Role): Incoming | undefined {
  const incoming = "incoming" in role ? role.incoming : undefined;
  return incoming?.checking === true ? undefined : incoming;
}

/** The votes that this node has collected in the current term. */
function votesOf(role: Role): NodeId[] {
  if (role.kind === "candidate") return role.granted;
  return role.kind === "pre-candidate" ? role.votes : [];
}

/** §5.2: raise the term and vote for itself. That vote counts once it is on disk. */
export function becomeCandidate(raft: Raft, forced: boolean): void {
  assert(raft.role.kind !== "leader", "becomeCandidate: a leader doesn't campaign");
  raft.term++;
  raft.vote = raft.config.id;
  raft.isElectionOpen = true;
  raft.suspicion = undefined;
  raft.role = {
    kind: "candidate",
    granted: [],
    refused: [],
    asked: [],
    resends: RESENDS_PER_VOTER * votersOf(raft.log.members).length,
    electionAt: nextElectionAt(raft),
    forced,
  };
  note(raft, { kind: "became-candidate", term: raft.term });
}

/** §5.2, §5.3: the winner assumes that all logs match its own, and contacts its peers. */
export function becomeLeader(raft: Raft): void {
  const votes = votesOf(raft.role);
  assert(votes.includes(raft.config.id), "becomeLeader: own vote doesn't count yet");
  assert(raft.vote === raft.config.id, "becomeLeader: voted for another");
  assert(raft.isElectionOpen, "becomeLeader: a term is led once");
  assert(raft.log.lastTerm < raft.term, "becomeLeader: another node has led this term");
  assert(raft.durableTerm === raft.term, "becomeLeader: own vote is not on disk");
  const { now, log, config } = raft;
  const leader: Leader = {
    kind: "leader",
    peers: [],
    seq: 0,
    firstIndex: log.lastIndex + 1,
    quorumCheckAt: now + config.electionTimeoutMs,
    uncommittedBytes: 0,
    time: log.lastTime,
    transfer: undefined,
    failedTransferAt: Number.NEGATIVE_INFINITY,
    successors: undefined,
  };
  updatePeers(raft, leader);
  for (const peer of leader.peers) {
    if (!isContactedAtOnce(config, votes, peer.id)) peer.commitIndexDueAt = NEVER;
  }
  raft.role = leader;
  raft.isElectionOpen = false;
  note(raft, { kind: "became-leader", term: raft.term, lastIndex: log.lastIndex });
  // §8: an entry of the new term, which commits all earlier ones with it.
  if (config.noop) appendToLog(raft, leader, "noop", [EMPTY]);
}

/**
 * Fig. 2: a new leader sends heartbeats to all servers. With `coalesceMs`, which saves
 * messages, it contacts a server that didn't vote for it, and may be down, only with the first
 * entries or the next heartbeat. Until then pre-vote keeps such a server from deposing the new
 * leader (thesis §9.6).
 */
function isContactedAtOnce(config: RaftConfig, votes: readonly NodeId[], id: NodeId): boolean {
  return config.coalesceMs === 0 || !config.preVote || votes.includes(id);
}
