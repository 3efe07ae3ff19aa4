/** The map of the protocol: which function handles which input in which role (paper §5.1). */

import { unreachable } from "./assert.ts";
import { advanceCommit } from "./commit.ts";
import { compactLog, onSnapshotTaken } from "./compaction.ts";
import type { Effects } from "./effects.ts";
import {
  isSticky,
  onElectionTimeout,
  onSelfVoteDurable,
  onVoteLost,
  onVoteRequest,
  onVoteResponse,
  refuseHigherTerm,
} from "./election.ts";
import { type Index, isCount, type Members, NO_NODE, type NodeId } from "./entry.ts";
import { onAppendRequest, refuseStaleAppend } from "./following.ts";
import type { Input, Refusal, StepResult } from "./input.ts";
import { onAppendResponse, onLeaderTick, onPeerUnreachable } from "./leading.ts";
import { advanceMembers, changeMembers } from "./member-changes.ts";
import type { Message } from "./message.ts";
import { drain, note } from "./outbox.ts";
import { onPersisted } from "./persisted.ts";
import { propose } from "./propose.ts";
import { read, settleReads } from "./reads.ts";
import { replicate } from "./replicate.ts";
import { becomeFollower } from "./role.ts";
import {
  onSnapshotChecked,
  onSnapshotRequest,
  onSnapshotResponse,
  onSnapshotUnreadable,
  refuseStaleSnapshot,
} from "./snapshot.ts";
import { firstElectionAt, type Raft } from "./state.ts";
import { giveWay, onLeaderHeard, onPeerDown, onPeerLost, takeTurn } from "./suspicion.ts";
import { advanceTransfer, onTimeoutNow, transferLeadership } from "./transfer.ts";
import { malformed } from "./validate.ts";

const DONE: StepResult = { ok: true, first: 0, last: 0, term: 0 };

/**
 * Processes one input at time `now`, in ms. If `now` goes back, the latest time counts. This is the
 * only way to change a `Raft`. It never waits, and returns a refusal for bad input. An
 * `InvariantError` is a bug in Holdfast.
 */
export function step(raft: Raft, input: Input, now: number): StepResult {
  if (now > raft.now) advanceTime(raft, now);
  return dispatch(raft, input);
}

/**
 * Log time grows only while there is a leader, and slowly after a pause of its process. So sessions
 * and leases don't expire while nobody could have renewed them (log-time-2, log-time-3).
 */
function advanceTime(raft: Raft, now: number): void {
  const { role, config } = raft;
  if (role.kind === "leader") role.time += Math.min(now - raft.now, config.electionTimeoutMs);
  raft.now = now;
}

/**
 * Returns what must be done now, each effect once. Step all waiting inputs first: their effects
 * then share one write, and one message per peer.
 */
export function takeEffects(raft: Raft): Effects {
  return collectEffects(raft, true);
}

/** Like `takeEffects`. Without `mayApply`, committed entries stay in the log for a later call. */
export function collectEffects(raft: Raft, mayApply: boolean): Effects {
  compactLog(raft);
  if (raft.role.kind === "leader") {
    advanceMembers(raft, raft.role);
    advanceTransfer(raft, raft.role);
    replicate(raft, raft.role);
  }
  settleReads(raft);
  return drain(raft, mayApply);
}

function dispatch(raft: Raft, input: Input): StepResult {
  switch (input.kind) {
    case "received":
      return onReceived(raft, input.message);
    case "tick":
      return onTick(raft, input.successors);
    case "propose":
      return propose(raft, input);
    case "read":
      read(raft, input.id, input.from);
      return DONE;
    case "persisted":
      return resultOf(onPersisted(raft, input.seq) || countDurable(raft));
    case "applied":
      return resultOf(onApplied(raft, input.index));
    case "snapshot-taken":
      return resultOf(onSnapshotTaken(raft, input));
    case "snapshot-checked":
      onSnapshotChecked(raft, input.index, input.term, input.ok);
      return DONE;
    case "snapshot-unreadable":
      if (raft.role.kind === "leader") onSnapshotUnreadable(raft, raft.role, input.to, input.index);
      return DONE;
    case "founded":
      return resultOf(onFounded(raft, input.id, input.members));
    case "change-members":
      return changeMembers(raft, input, input.ifVersion);
    case "transfer":
      return transferLeadership(raft, input.to);
    case "unreachable":
      return onUnreachable(raft, input.peer, input.isDown === true);
    default:
      return unreachable(input);
  }
}

function onReceived(raft: Raft, message: Message): StepResult {
  const flaw = malformed(raft, message);
  if (flaw !== "") return refuse(raft, message, "malformed", flaw);
  if (message.term > raft.term) {
    if (message.kind === "vote-request") {
      if (!message.preVote && isSticky(raft, message)) {
        refuseHigherTerm(raft, message);
        return DONE;
      }
      // A pre-vote never raises the term (thesis §9.6).
      if (!message.preVote) becomeFollower(raft, message.term, NO_NODE, "higher-term");
    } else {
      becomeFollower(raft, message.term, NO_NODE, "higher-term");
    }
  }
  const why = message.term < raft.term ? onStale(raft, message) : onMessage(raft, message);
  return why === "" ? DONE : refuse(raft, message, "impossible", why);
}

/**
 * §5.1: a request of an earlier term is refused with the current term. Responses of an earlier term
 * are ignored, except for pre-votes.
 */
function onStale(raft: Raft, message: Message): string {
  if (message.kind === "vote-request") onVoteRequest(raft, message);
  else if (message.kind === "append-request") refuseStaleAppend(raft, message);
  else if (message.kind === "snapshot-request") refuseStaleSnapshot(raft, message);
  // A voter in an earlier term can grant a pre-vote; `electionTerm` shows whether it still counts.
  else if (message.kind === "vote-response") onVoteResponse(raft, message);
  return "";
}

/** Messages of the current term, and pre-votes of later terms. */
function onMessage(raft: Raft, message: Message): string {
  const { role } = raft;
  if (message.kind === "append-request" || message.kind === "snapshot-request") onLeaderHeard(raft);
  switch (message.kind) {
    case "vote-request":
      if (onVoteRequest(raft, message) && message.preVote) giveWay(raft, message);
      return "";
    case "vote-response":
      onVoteResponse(raft, message);
      return "";
    case "timeout-now":
      onTimeoutNow(raft, message);
      return "";
    case "append-request":
      return otherLeader(raft, message.from) || onAppendRequest(raft, message);
    case "append-response":
      return role.kind === "leader" ? onAppendResponse(raft, role, message) : "";
    case "snapshot-request":
      return otherLeader(raft, message.from) || onSnapshotRequest(raft, message);
    case "snapshot-response":
      return role.kind === "leader" ? onSnapshotResponse(raft, role, message) : "";
    default:
      return unreachable(message);
  }
}

/** §5.2: a term has at most one leader, so a request from a second one is refused. */
function otherLeader(raft: Raft, from: NodeId): string {
  const { role } = raft;
  if (role.kind === "leader") return "append: from another leader while leading";
  const isOther = role.kind === "follower" && role.leader !== NO_NODE && role.leader !== from;
  return isOther ? "append: from a second leader of this term" : "";
}

function onTick(raft: Raft, successors: readonly NodeId[] | undefined): StepResult {
  const { role, suspicion } = raft;
  if (role.kind === "leader" && successors !== undefined) role.successors = successors;
  if (role.kind === "leader") onLeaderTick(raft, role);
  else if (raft.now >= role.electionAt) onElectionTimeout(raft);
  else if (suspicion !== undefined && raft.now >= suspicion.turnAt) {
    takeTurn(raft, suspicion, role.electionAt);
  }
  return DONE;
}

/**
 * Once its own write is durable, this node counts towards majorities (thesis §10.2.1). That can win
 * an election or commit entries.
 */
function countDurable(raft: Raft): string {
  const { role } = raft;
  if (role.kind === "leader") advanceCommit(raft, role);
  else if (role.kind !== "follower") onSelfVoteDurable(raft, role);
  return "";
}

function onUnreachable(raft: Raft, peer: NodeId, isDown: boolean): StepResult {
  if (isDown && raft.role.kind === "follower") onPeerDown(raft, raft.role, peer);
  onPeerLost(raft, peer);
  const { role } = raft;
  if (role.kind === "leader") onPeerUnreachable(raft, role, peer);
  else if (role.kind !== "follower") onVoteLost(raft, role, peer);
  return DONE;
}

function onFounded(raft: Raft, id: NodeId, members: Members): string {
  const { role } = raft;
  if (raft.log.members.voters.length > 0) return "founded: members are already known";
  if (role.kind !== "follower" || raft.log.lastIndex > 0) return "founded: has already taken part";
  raft.config = { ...raft.config, id };
  raft.log.reset({ index: 0, term: 0, time: 0, members });
  role.electionAt = firstElectionAt(raft);
  return "";
}

function onApplied(raft: Raft, index: Index): string {
  if (!isCount(index) || index > raft.handed) return "applied: beyond the entries to apply";
  if (index > raft.applied) raft.applied = index;
  return "";
}

function refuse(raft: Raft, message: Message, reason: Refusal, detail: string): StepResult {
  note(raft, { kind: "refused-message", from: message.from, why: detail });
  return { ok: false, reason, detail };
}

function resultOf(why: string): StepResult {
  return why === "" ? DONE : { ok: false, reason: "impossible", detail: why };
}
