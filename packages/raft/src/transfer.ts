/** Leadership transfer: a voter takes over without waiting for a timeout (thesis §3.10). */

import { campaign } from "./election.ts";
import type { NodeId } from "./entry.ts";
import type { StepResult } from "./input.ts";
import { votersOf } from "./membership.ts";
import type { TimeoutNow } from "./message.ts";
import { emit, note } from "./outbox.ts";
import type { Progress } from "./progress.ts";
import { sometimes } from "./sometimes.ts";
import { isElectable, type Leader, type Raft } from "./state.ts";
import { successorOf } from "./successor.ts";

/**
 * Hands leadership over to `to`, or to the voter that `successorOf` picks. Until that is done or
 * an election timeout has passed, the leader takes no commands (transfer-2, transfer-4).
 */
export function transferLeadership(raft: Raft, to: NodeId | undefined): StepResult {
  const { role } = raft;
  if (role.kind !== "leader") return refusal("not-leader", "Only the leader can hand over");
  if (role.transfer !== undefined) return refusal("transferring", "Leadership is changing already");
  const target = successorOf(raft, role, (id) => to === undefined || id === to);
  if (target === undefined) return refusal("no-successor", "No such voter has answered lately");
  beginTransfer(raft, role, target);
  return { ok: true, first: 0, last: 0, term: raft.term };
}

function refusal(
  reason: "not-leader" | "transferring" | "no-successor",
  detail: string,
): StepResult {
  return { ok: false, reason, detail };
}

function beginTransfer(raft: Raft, leader: Leader, { id }: Progress): void {
  const { now, config } = raft;
  leader.transfer = { to: id, until: now + config.electionTimeoutMs, sentAt: NEVER };
  note(raft, { kind: "transfer-began", to: id });
}

const NEVER = Number.NEGATIVE_INFINITY;

/**
 * Hands over because this node should no longer lead (transfer-6). After a failure it waits for as
 * long as the transfer took, so that commands get their turn.
 */
export function handOver(raft: Raft, leader: Leader): void {
  const { now, config } = raft;
  if (leader.transfer !== undefined || now < leader.failedTransferAt + config.electionTimeoutMs) {
    return;
  }
  const target = successorOf(raft, leader, () => true);
  if (target !== undefined) beginTransfer(raft, leader, target);
}

/**
 * Tells the target to take over once it has the whole log, and again with each heartbeat. Gives up
 * in time (transfer-3, transfer-4).
 */
export function advanceTransfer(raft: Raft, leader: Leader): void {
  if (leader.transfer === undefined && isDiskSlow(raft)) handOver(raft, leader);
  const { transfer, peers } = leader;
  if (transfer === undefined) return;
  const { now, log, config, term } = raft;
  const hasCaughtUp = peers.find(({ id }) => id === transfer.to)?.match === log.lastIndex;
  // A busy leader may need the whole timeout for one round trip, and would then never hand over.
  if (hasCaughtUp && transfer.sentAt === NEVER)
    transfer.until = Math.max(transfer.until, now + config.heartbeatMs);
  if (now >= transfer.until) {
    sometimes("transfer: takes too long");
    leader.transfer = undefined;
    leader.failedTransferAt = now;
    note(raft, { kind: "transfer-failed", to: transfer.to });
    return;
  }
  if (!hasCaughtUp || now < transfer.sentAt + config.heartbeatMs) return;
  transfer.sentAt = now;
  const { lastIndex, lastTerm } = log;
  const from = config.id;
  emit(raft, { kind: "timeout-now", from, to: transfer.to, term, lastIndex, lastTerm });
}

/**
 * Whether a write has been pending for the shortest election timeout. After the longest one the
 * leader would step down (G14).
 */
function isDiskSlow({ now, inFlight, config }: Raft): boolean {
  return now - (inFlight[0]?.since ?? now) >= config.electionTimeoutMs;
}

/**
 * The leader hands over to this node. It campaigns at once and without a pre-vote, but only if its
 * log still ends where the leader's did: a late message must not depose a leader that has gone on
 * (transfer-3).
 */
export function onTimeoutNow(raft: Raft, message: TimeoutNow): void {
  const { role, log } = raft;
  const isFollowing = role.kind === "follower" && role.leader === message.from;
  const isSameLog = log.lastIndex === message.lastIndex && log.lastTerm === message.lastTerm;
  if (!isFollowing || !isSameLog || !isElectable(raft)) {
    sometimes("transfer: a request to take over is outdated");
    return;
  }
  campaign(raft, votersOf(log.members), true);
}
