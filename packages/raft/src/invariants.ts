/**
 * The invariants of a single node, in each state and across each step (paper Fig. 3). Tests and
 * simulations check them after every step.
 *
 * Much of the state is collected under one term, role or configuration, and would be misjudged
 * under the next. Such a leftover does harm only in a very rare history, but it exists in many. So
 * each field that must end with a transition has an assertion here.
 */

import { assert } from "./assert.ts";
import { type Index, NO_NODE, type NodeId, type Term } from "./entry.ts";
import { receiversOf } from "./membership.ts";
import { isVoter, majorityOf, type Voters } from "./quorum.ts";
import { isElectable, type Leader, leaderOf, peerOf, type Raft, type Transfer } from "./state.ts";

/** Throws `InvariantError` if no correct node can be in this state. */
export function checkState(raft: Raft): void {
  checkShape(raft);
  checkLog(raft);
  const isCut = raft.inFlight.every(({ last }) => last <= raft.log.lastIndex);
  assert(isCut, "state: a write in flight outlasts a truncation");
}

/**
 * Like `checkState`, but without reading the whole log. For checks after every step of a long run.
 */
export function checkShape(raft: Raft): void {
  const { log, commit, handed, applied } = raft;
  assert(log.durable <= log.lastIndex, "state: durable beyond the log");
  assert(log.startIndex <= commit || commit === 0, "state: compacted beyond commit");
  assert(commit <= log.lastIndex, "state: commit beyond the log");
  assert(handed <= commit, "state: handed out more than committed");
  assert(applied <= handed, "state: applied more than handed out");
  assert(handed >= log.startIndex, "state: compacted what was never handed out");
  assert(log.lastTerm <= raft.term, "state: log is ahead of the term");
  assert(raft.written <= log.lastIndex, "state: wrote beyond the log");
  assert(raft.durableTerm <= raft.writtenTerm, "state: durable before written");
  assert(raft.writtenTerm <= raft.term, "state: wrote a later term");
  assert((raft.snapshot?.index ?? 0) >= log.startIndex, "state: gap between snapshot and log");
  assert(log.unloadedTo <= log.startIndex || log.unloadedTo < log.lastIndex, "state: all unloaded");
  const { membersIndex, members, lastIndex } = log;
  assert(log.lastTerm === storedTerm(log, lastIndex), "state: last term is out of date");
  const isInLog = membersIndex <= log.inMemoryAfter || log.at(membersIndex).members === members;
  assert(isInLog, "state: members that are not in the log");
  assert(
    raft.compactableTo <= (raft.snapshot?.index ?? 0),
    "state: may compact beyond the snapshot",
  );
  checkRole(raft);
  if (raft.isElectionOpen) checkOpenElection(raft);
  checkFollowing(raft);
}

/** Like `termAt`, which answers for the last entry without looking at it. */
function storedTerm(log: Raft["log"], index: Index): Term {
  return index > log.inMemoryAfter ? log.at(index).term : log.termAt(index);
}

function checkLog({ log }: Raft): void {
  let index = log.inMemoryAfter;
  let term = log.termAt(index);
  let time = 0;
  for (const entry of log.entries) {
    index++;
    assert(entry.index === index, "log: not contiguous");
    assert(entry.term >= term, "log: terms go back");
    assert(entry.time >= time, "log: time goes back");
    term = entry.term;
    time = entry.time;
  }
}

function checkRole(raft: Raft): void {
  const { role, config } = raft;
  if (role.kind === "candidate") {
    assert(raft.vote === config.id, "candidate: voted for another");
    assert(raft.term > 0, "candidate: in term 0");
    assert(raft.isElectionOpen, "candidate: its election is over");
  }
  if (role.kind === "pre-candidate" && role.votes.length > 0) {
    assert(raft.isElectionOpen, "pre-candidate: holds votes of no election");
  }
  assert(!raft.isElectionOpen || raft.vote === config.id, "election: open and voted for another");
  const maySuspect = role.kind === "follower" || role.kind === "pre-candidate";
  assert(maySuspect || raft.suspicion === undefined, "suspicion: outlasts its term");
  if (role.kind === "leader") checkLeader(raft, role);
  if (role.kind === "follower") assert(role.leader !== config.id, "follower: follows itself");
}

/** An election is open only while nothing has come from the leader of its term (elections-2). */
function checkOpenElection(raft: Raft): void {
  assert(raft.log.lastTerm < raft.term, "election: open while the log has an entry of its term");
  const isLeaderKnown = leaderOf(raft) !== NO_NODE || raft.suspicion !== undefined;
  assert(!isLeaderKnown, "election: open while its winner is known");
}

/** A suspicion and an arriving snapshot are about the leader of the current term. */
function checkFollowing(raft: Raft): void {
  const { role, suspicion } = raft;
  if (role.kind === "leader" || role.kind === "candidate") return;
  const known = leaderOf(raft);
  const isSameLeader = known === NO_NODE || known === (suspicion?.leader ?? known);
  assert(isSameLeader, "suspicion: of another leader");
  const { incoming } = role;
  if (incoming === undefined) return;
  assert(incoming.term === raft.term, "incoming: a snapshot outlasts its term");
  assert(!incoming.checking || known !== NO_NODE, "incoming: a check outlasts its follower");
}

function checkLeader(raft: Raft, leader: Leader): void {
  assert(raft.durableTerm === raft.term, "leader: own vote not durable");
  assert(raft.vote === raft.config.id, "leader: voted for another");
  assert(!raft.isElectionOpen, "leader: its election is still open");
  assert(leader.uncommittedBytes >= 0, "leader: budget below zero");
  assert((raft.reads.at(-1)?.after ?? 0) <= leader.seq, "reads: wait for a past leadership");
  if (raft.commit === raft.log.lastIndex) {
    assert(leader.uncommittedBytes === 0, "leader: budget leaks");
  }
  checkPeers(raft, leader);
}

/** What a leader knows of its peers belongs to its own term and its newest configuration. */
function checkPeers(raft: Raft, leader: Leader): void {
  const { members } = raft.log;
  for (const id of receiversOf(members)) {
    assert(
      id === raft.config.id || peerOf(leader, id) !== undefined,
      "leader: a member is no peer",
    );
  }
  const isTargetVoter =
    leader.transfer === undefined || members.voters.includes(leader.transfer.to);
  assert(isTargetVoter, "leader: hands over to a node that has lost its vote");
  for (const peer of leader.peers) {
    assert(
      peer.hasVote === isVoter(members, peer.id),
      "leader: a peer has the vote of other members",
    );
    assert(peer.answered <= leader.seq, "progress: answered what was never sent");
    assert(peer.match < peer.next, "progress: match reaches next");
    assert(peer.next <= raft.log.lastIndex + 1, "progress: next beyond the log");
    const isAhead = peer.flow === "stream" && peer.next > peer.match + 1;
    assert(!isAhead || peer.messagesInWindow > 0, "progress: flows on over a gap");
    assert(
      (peer.flow === "snapshot") === (peer.outgoing !== undefined),
      "progress: flow and snapshot",
    );
    assert(peer.messagesInWindow > 0 || peer.bytesInWindow === 0, "progress: window leaks");
  }
}

/** The parts of a state that `checkStep` compares with the state after the step. */
export interface Before {
  readonly term: Term;
  readonly vote: NodeId;
  readonly commit: Index;
  readonly applied: Index;
  readonly handed: Index;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  readonly isLeader: boolean;
  readonly transfer: Transfer | undefined;
  readonly now: number;
}

/** Call this before a step, and {@link checkStep} after it. */
export function remember(raft: Raft): Before {
  const { term, vote, commit, applied, handed, now, log } = raft;
  const isLeader = raft.role.kind === "leader";
  const transfer = raft.role.kind === "leader" ? raft.role.transfer : undefined;
  const { lastIndex, lastTerm } = log;
  return { term, vote, commit, applied, handed, lastIndex, lastTerm, isLeader, transfer, now };
}

/** Throws `InvariantError` if no single step can lead from `before` to the current state. */
export function checkStep(before: Before, raft: Raft): void {
  assert(raft.term >= before.term, "step: term goes back");
  if (raft.term === before.term && before.vote !== NO_NODE) {
    assert(raft.vote === before.vote, "step: vote changed within a term");
  }
  assert(raft.commit >= before.commit, "step: commit goes back");
  assert(
    raft.applied >= before.applied || raft.applied >= raft.log.startIndex,
    "step: applied goes back",
  );
  assert(raft.handed >= before.handed, "step: handed goes back");
  assert(raft.now >= before.now, "step: time goes back");
  if (before.isLeader && raft.role.kind === "leader") {
    // Leader Append-Only (Fig. 3).
    assert(raft.term === before.term, "leader: changed its term");
    assert(raft.log.lastIndex >= before.lastIndex, "leader: truncated its own log");
    const isHandingOver = before.transfer !== undefined && raft.role.transfer === before.transfer;
    assert(
      !isHandingOver || raft.log.lastIndex === before.lastIndex,
      "leader: appends while it hands over",
    );
    if (raft.log.membersIndex > before.lastIndex) checkNewMembers(raft);
    if (before.lastIndex >= raft.log.startIndex) {
      assert(
        storedTerm(raft.log, before.lastIndex) === before.lastTerm,
        "leader: overwrote its own log",
      );
    }
    // §5.4.2: a leader commits only entries of its own term by counting (B1).
    const isCounted = raft.commit > before.commit && raft.commit > raft.log.startIndex;
    assert(
      !isCounted || raft.log.termAt(raft.commit) === raft.term,
      "leader: committed an earlier term's entry by counting",
    );
  }
  assert(isElectable(raft) || raft.role.kind === "follower", "step: a non-voter campaigns");
  checkTransition(before, raft);
}

/** Votes, suspicions and reads end with the log, term or leadership that they belong to. */
function checkTransition(before: Before, raft: Raft): void {
  const { role, log } = raft;
  const isSameLog = log.lastIndex === before.lastIndex && log.lastTerm === before.lastTerm;
  assert(
    isSameLog || !raft.isElectionOpen || raft.term > before.term,
    "step: the log changes during an election",
  );
  if (raft.term > before.term) {
    assert(raft.suspicion === undefined, "step: a suspicion outlasts its term");
    const hasAnswers =
      "granted" in role && [...role.granted, ...role.refused].some((id) => id !== raft.config.id);
    assert(!hasAnswers, "step: the answers of voters outlast their term");
  }
  const isElected = role.kind === "leader" && !before.isLeader;
  assert(!isElected || raft.reads.length === 0, "step: reads outlast their leadership");
}

/**
 * The leader has just appended a configuration: one at a time, only after it has committed an entry
 * of its own term, and never one that could decide without the one before (thesis §4, members-7).
 */
function checkNewMembers({ log, commit, term }: Raft): void {
  assert(log.termAt(commit) === term, "leader: changes the members before it has committed");
  const earlier = log.configurations.at(-2);
  if (earlier === undefined) return;
  assert(earlier.index <= commit, "leader: changes the members during another change");
  const areSafe = halvesOf(earlier.members).some((old) =>
    halvesOf(log.members).some((next) => doMajoritiesOverlap(old, next)),
  );
  assert(areSafe, "leader: old and new members could decide separately");
}

function halvesOf({ voters, outgoing }: Voters): readonly (readonly NodeId[])[] {
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

/** Whether every majority of the one list has a node in common with every majority of the other. */
function doMajoritiesOverlap(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  const shared = one.filter((id) => other.includes(id)).length;
  const sharedIn = ({ length }: readonly NodeId[]): number =>
    Math.max(0, majorityOf(length) - (length - shared));
  return sharedIn(one) + sharedIn(other) > shared;
}
