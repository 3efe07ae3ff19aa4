/** How a leader adds entries to its log (paper §5.3). */

import { EMPTY, type Entry, entryBytes, type Members, NO_NODE } from "./entry.ts";
import type { Input, StepResult } from "./input.ts";
import { note } from "./outbox.ts";
import { sometimes } from "./sometimes.ts";
import { type Leader, peerOf, type Raft } from "./state.ts";

/** Appends commands to the leader's log: all of them or none (§5.3). */
export function propose(raft: Raft, input: Extract<Input, { kind: "propose" }>): StepResult {
  const { commands, entryKind = "command", forwardedBy = NO_NODE } = input;
  const { role, config, log } = raft;
  if (role.kind !== "leader") return refusal("not-leader", "Only the leader accepts commands");
  const waiting = peerOf(role, forwardedBy);
  if (commands.length === 0 && waiting !== undefined) {
    waiting.watchedUntil = raft.now + config.electionTimeoutMs;
    return { ok: true, first: 0, last: 0, term: 0 };
  }
  if (role.transfer !== undefined) return refusal("transferring", "The leader is handing over");
  if (commands.length === 0) return refusal("malformed", "No command to propose");
  for (const command of commands) {
    if (entryKind === "command" && command.length > config.commandBytesMax) {
      return refusal("too-large", "The command exceeds commandBytesMax");
    }
  }
  if (role.uncommittedBytes >= config.uncommittedBytesMax && !input.isUrgent) {
    sometimes("leading: a proposal is refused while too much is uncommitted");
    return refusal("too-much-uncommitted", "The leader waits for earlier commands to commit");
  }
  const first = log.lastIndex + 1;
  appendToLog(raft, role, entryKind, commands);
  if (waiting !== undefined) waiting.awaited = log.lastIndex;
  return { ok: true, first, last: log.lastIndex, term: raft.term };
}

function refusal(
  reason: "not-leader" | "transferring" | "too-much-uncommitted" | "too-large" | "malformed",
  detail: string,
): StepResult {
  return { ok: false, reason, detail };
}

/** Appends entries of the current term to the leader's log. */
export function appendToLog(
  raft: Raft,
  leader: Leader,
  kind: Entry["kind"],
  payloads: readonly Uint8Array[],
): void {
  const { log, term } = raft;
  const first = log.lastIndex + 1;
  const time = Math.floor(leader.time);
  for (const data of payloads) {
    push(raft, leader, { index: log.lastIndex + 1, term, time, kind, data });
  }
  note(raft, { kind: "appended", first, last: log.lastIndex, term });
}

/** Appends a configuration, which applies at once (members-1). */
export function appendMembers(raft: Raft, leader: Leader, members: Members): void {
  const { log, term } = raft;
  const index = log.lastIndex + 1;
  const time = Math.floor(leader.time);
  push(raft, leader, { index, term, time, kind: "members", data: EMPTY, members });
  note(raft, { kind: "appended", first: index, last: index, term });
  const { voters, outgoing, learners, goal } = members;
  note(raft, { kind: "members-changed", index, voters, outgoing, learners, goal });
}

function push({ log }: Raft, leader: Leader, entry: Entry): void {
  log.push(entry);
  leader.uncommittedBytes += entryBytes(entry);
}
