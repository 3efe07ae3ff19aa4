/** Elections (paper §5.2, §5.4.1), pre-vote (thesis §9.6) and stickiness (thesis §4.2.3). */

import { type Index, NO_NODE, type NodeId, type Term } from "./entry.ts";
import type { VoteRefusal } from "./event.ts";
import { receiversOf, votersOf } from "./membership.ts";
import type { VoteRequest, VoteResponse } from "./message.ts";
import { emit, note } from "./outbox.ts";
import { tally } from "./quorum.ts";
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from "./role.ts";
import { sometimes } from "./sometimes.ts";
import {
  type Candidate,
  isElectable,
  isHardStateDurable,
  leaderOf,
  nextElectionAt,
  type PreCandidate,
  type Raft,
} from "./state.ts";

/** The election timer has expired (§5.2). */
export function onElectionTimeout(raft: Raft): void {
  raft.suspicion = undefined;
  if (!isElectable(raft)) return;
  if (raft.role.kind === "candidate") sometimes("election: times out");
  // Skip the pre-vote in term 0: there is no leader to disturb.
  if (raft.config.preVote && raft.term > 0) holdPreVote(raft);
  else campaign(raft, votersOf(raft.log.members));
}

/** Asks the voters that haven't granted a pre-vote in this term yet (thesis §9.6). */
export function holdPreVote(raft: Raft): void {
  becomePreCandidate(raft);
  const role = raft.role as PreCandidate;
  for (const voter of votersOf(raft.log.members)) {
    if (!role.granted.includes(voter)) askPreVote(raft, voter);
  }
  settlePreVote(raft, role);
}

/**
 * Raises the term and asks `electorate` for votes. The requests are sent once the candidate's vote
 * for itself is durable (A1). `forced`: the leader has handed over (thesis §3.10).
 */
export function campaign(raft: Raft, electorate: readonly NodeId[], forced = false): void {
  becomeCandidate(raft, forced);
  for (const voter of electorate) askVote(raft, raft.role as Candidate, voter);
}

function askPreVote(raft: Raft, voter: NodeId): void {
  emit(raft, voteRequest(raft, voter, true, raft.term + 1));
}

function askVote(raft: Raft, candidate: Candidate, voter: NodeId): void {
  if (voter === raft.config.id || candidate.asked.includes(voter)) return;
  candidate.asked.push(voter);
  emit(raft, voteRequest(raft, voter, false, raft.term));
}

function voteRequest(raft: Raft, to: NodeId, preVote: boolean, electionTerm: Term): VoteRequest {
  return {
    kind: "vote-request",
    from: raft.config.id,
    to,
    term: raft.term,
    preVote,
    electionTerm,
    lastIndex: raft.log.lastIndex,
    lastTerm: raft.log.lastTerm,
    forced: raft.role.kind === "candidate" && raft.role.forced,
  };
}

/** A request to `peer` was lost. Sends it again if its answer is still missing. */
export function onVoteLost(raft: Raft, role: PreCandidate | Candidate, peer: NodeId): void {
  if (role.granted.includes(peer) || role.refused.includes(peer)) return;
  if (role.resends === 0) return;
  role.resends--;
  sometimes("election: a lost request is sent again");
  if (role.kind === "pre-candidate") askPreVote(raft, peer);
  else if (role.asked.includes(peer)) emit(raft, voteRequest(raft, peer, false, raft.term));
}

/** True if the vote or pre-vote is granted. */
export function onVoteRequest(raft: Raft, request: VoteRequest): boolean {
  const why = reasonToRefuse(raft, request);
  const { from: candidate, preVote, electionTerm } = request;
  if (why !== undefined) {
    // Nothing was written since the last start, so the vote is from before it.
    if (why === "already-voted" && raft.writeSeq === 0)
      sometimes("vote: refused because of a vote before a restart");
    note(raft, { kind: "refused-vote", term: electionTerm, candidate, preVote, why });
    answer(raft, request, false);
    return false;
  }
  if (!preVote) {
    if (raft.vote === candidate) sometimes("vote: granted again to the same candidate");
    raft.vote = candidate;
    // §5.2: granting a vote restarts the election timer, to give the candidate time to win.
    if (raft.role.kind !== "leader") raft.role.electionAt = nextElectionAt(raft);
  }
  note(raft, { kind: "voted", term: electionTerm, candidate, preVote });
  answer(raft, request, true);
  return true;
}

/** `emit` holds the response until term and vote are durable (A2). */
export function answer(raft: Raft, request: VoteRequest, granted: boolean): void {
  const response: VoteResponse = {
    kind: "vote-response",
    from: raft.config.id,
    to: request.from,
    term: raft.term,
    preVote: request.preVote,
    electionTerm: request.electionTerm,
    granted,
    removedAt: granted || isMember(raft, request.from) ? 0 : raft.commit,
  };
  emit(raft, response);
}

/** Whether the committed configuration has this node. */
function isMember({ log, commit }: Raft, id: NodeId): boolean {
  const members = log.membersAt(commit);
  return members.voters.length === 0 || receiversOf(members).includes(id);
}

function reasonToRefuse(raft: Raft, request: VoteRequest): VoteRefusal | undefined {
  const { preVote, electionTerm, from } = request;
  if (electionTerm < raft.term || (preVote && electionTerm === raft.term)) return "stale-term";
  if (preVote && isLeaderAlive(raft, from)) {
    sometimes("vote: a pre-vote is refused while the leader is alive");
    return "leader-alive";
  }
  if (!preVote) {
    if (raft.vote !== NO_NODE && raft.vote !== from) return "already-voted";
    if (raft.vote === NO_NODE && leaderOf(raft) !== NO_NODE) return "leader-alive";
  }
  if (isUpToDate(raft, request.lastTerm, request.lastIndex)) return undefined;
  if (!preVote) sometimes("vote: refused because the candidate's log is behind");
  return "log-behind";
}

/**
 * §5.4.1: the log with the later last term is more up to date; if the terms are equal, the longer
 * one (A6).
 */
function isUpToDate(raft: Raft, lastTerm: Term, lastIndex: Index): boolean {
  if (lastTerm !== raft.log.lastTerm) return lastTerm > raft.log.lastTerm;
  return lastIndex >= raft.log.lastIndex;
}

/**
 * Stickiness (thesis §4.2.3): a node that has heard from a leader within the shortest election
 * timeout votes for no other node. If the leader itself asks for a vote, it no longer leads (C5).
 * A hint that the leader is down ends this early (failover-1).
 */
export function isLeaderAlive(raft: Raft, candidate: NodeId): boolean {
  const { role, config, now } = raft;
  if (raft.suspicion !== undefined) return false;
  if (role.kind === "follower") {
    const isOther = role.leader !== NO_NODE && role.leader !== candidate;
    return isOther && now - role.heardAt < config.electionTimeoutMs;
  }
  return role.kind === "leader";
}

/** Whether to ignore the higher term of a vote-request (thesis §4.2.3). */
export function isSticky(raft: Raft, request: VoteRequest): boolean {
  // Without check-quorum this would protect a leader forever, even if it receives nothing.
  return raft.config.checkQuorum && !request.forced && isLeaderAlive(raft, request.from);
}

/** Refuses a vote without adopting the candidate's term. */
export function refuseHigherTerm(raft: Raft, request: VoteRequest): void {
  const { from: candidate, preVote, electionTerm } = request;
  sometimes("vote: a higher term is ignored while the leader is alive");
  note(raft, { kind: "refused-vote", term: electionTerm, candidate, preVote, why: "leader-alive" });
  answer(raft, request, false);
}

export function onVoteResponse(raft: Raft, response: VoteResponse): void {
  const { role } = raft;
  if (response.removedAt > raft.log.membersIndex) {
    sometimes("members: a removed node learns it from a voter");
    raft.removedAt = response.removedAt;
    if (role.kind !== "follower") becomeFollower(raft, raft.term, NO_NODE, "removed");
    return;
  }
  if (role.kind === "pre-candidate") {
    if (response.preVote) onPreVoteAnswer(raft, role, response);
    else onLateVote(raft, role, response);
  } else if (role.kind === "candidate") onVoteAnswer(raft, role, response);
}

function onPreVoteAnswer(raft: Raft, role: PreCandidate, response: VoteResponse): void {
  if (response.electionTerm !== raft.term + 1) return;
  // Unlike a vote, a pre-vote can be taken back (failover-4).
  const at = response.granted ? -1 : role.granted.indexOf(response.from);
  if (at >= 0) role.granted.splice(at, 1);
  recordAnswer(role, response);
  settlePreVote(raft, role);
}

/** A late vote for an election in this term that has timed out still counts (§5.2, elections-1). */
function onLateVote(raft: Raft, role: PreCandidate, response: VoteResponse): void {
  if (response.electionTerm !== raft.term || !raft.isElectionOpen) return;
  if (!response.granted || role.votes.includes(response.from)) return;
  role.votes.push(response.from);
  settleElection(raft, role.votes, []);
  if (leaderOf(raft) === raft.config.id) sometimes("election: a late vote elects a leader");
}

function settlePreVote(raft: Raft, role: PreCandidate): void {
  const verdict = tally(raft.log.members, role.granted, role.refused);
  // A node that refused the pre-vote would refuse the vote as well, so it isn't asked.
  if (verdict === "won") campaign(raft, role.granted);
  else if (verdict === "lost") {
    sometimes("election: a pre-vote is lost");
    becomeFollower(raft, raft.term, NO_NODE, "higher-term");
  }
}

function onVoteAnswer(raft: Raft, role: Candidate, response: VoteResponse): void {
  if (response.electionTerm !== raft.term) {
    if (!response.preVote) sometimes("election: a vote for an earlier election is ignored");
    return;
  }
  if (response.preVote) {
    // A late pre-vote for this election: ask that voter too.
    if (response.granted) askVote(raft, role, response.from);
    return;
  }
  recordAnswer(role, response);
  settleElection(raft, role.granted, role.refused);
}

/**
 * §5.2: a majority of the full cluster wins. After a lost or split election the candidate waits for
 * its timeout. The votes it got count only once its own is on disk (thesis §3.8).
 */
function settleElection(raft: Raft, votes: readonly NodeId[], refusals: readonly NodeId[]): void {
  if (!votes.includes(raft.config.id)) return;
  if (tally(raft.log.members, votes, refusals) === "won") becomeLeader(raft);
}

/** This node's vote for itself is on disk, so now it counts (A12, thesis §3.8). */
export function onSelfVoteDurable(raft: Raft, role: PreCandidate | Candidate): void {
  if (!isHardStateDurable(raft) || !raft.isElectionOpen) return;
  if (role.kind !== "candidate")
    sometimes("election: a candidate's vote for itself is durable after its timeout");
  const votes = role.kind === "candidate" ? role.granted : role.votes;
  if (!votes.includes(raft.config.id)) votes.push(raft.config.id);
  settleElection(raft, votes, role.kind === "candidate" ? role.refused : []);
}

/** The first answer of each voter counts; later ones are ignored (A7). */
function recordAnswer(role: PreCandidate | Candidate, response: VoteResponse): void {
  if (role.granted.includes(response.from) || role.refused.includes(response.from)) return;
  (response.granted ? role.granted : role.refused).push(response.from);
}
