/**
 * Leader Completeness (§5.4) fails if a node votes from an old copy of its directory. A node that
 * knows entries as committed which its leader lacks may have their last copy, so it stops before it
 * replaces them (identity-11).
 */

import type { Entry, Index, Message, Raft, SnapshotMeta, Term } from "@holdfast/raft";
import { learnTerm } from "@holdfast/raft";
import { LogDivergedError } from "../basics/identity-errors.ts";
import { payloadOf } from "../bytes/members.ts";
import { DiskError } from "../ports.ts";
import { readPart } from "../sessions/snapshot-part.ts";
import { TermStarts } from "../sessions/term-starts.ts";
import { isContentError } from "../store/snapshots/incoming-snapshot.ts";
import type { Core } from "../turn/core.ts";

type CheckedCore = Pick<Core, "raft" | "fail">;

/**
 * Makes the core refuse a deposed leader, by moving on to `notedTerm`. The node had reached that
 * term before its restart, but its log may not have it. Call it before the core gets a message of
 * an earlier term.
 *
 * A deposed leader may lack committed entries, which `checkMessage` would take for lost data
 * (local-reads-4). The node doesn't move on when it starts, because its peers recognize an old copy
 * of a directory by its term (identity-4).
 */
export function outrankDeposed(raft: Raft, { kind }: Message, notedTerm: Term): void {
  if (kind === "append-request" || kind === "snapshot-request") learnTerm(raft, notedTerm);
}

/** Call it after the core has taken the message, and before its effects are carried out. */
export function checkMessage(core: CheckedCore, message: Message): void {
  const { raft } = core;
  if (message.term === raft.term && contradicts(raft, message)) {
    core.fail(new LogDivergedError(message.from, raft.commit));
  }
}

/**
 * A snapshot from beyond the log says nothing about the entries that it would replace, except in
 * its list of terms. Call it before the core installs it. Rejects with a `DiskError`.
 */
export async function checkSnapshot(
  core: CheckedCore,
  { index, term }: SnapshotMeta,
  payload: AsyncGenerator<Uint8Array>,
): Promise<void> {
  const { raft } = core;
  if (raft.commit === 0 || raft.commit >= index || raft.log.matches(index, term)) return;
  try {
    const { part, rest } = await readPart(payload);
    const { commit, log, role } = raft;
    const theirs = new TermStarts(part.termStarts).termAt(commit);
    if (commit > index || theirs === undefined || theirs === log.termAt(commit)) return;
    // Only the checksum at the end shows that the list was read correctly.
    for await (const _chunk of rest);
    core.fail(new LogDivergedError(role.kind === "follower" ? role.leader : 0, commit));
  } catch (error) {
    // The file is removed if the log has passed it meanwhile. Damage shows again when it is used.
    const isGone = error instanceof DiskError && error.code === "not-found";
    if (!isGone && !isContentError(error)) throw error;
  } finally {
    await payload.return(undefined);
  }
}

function contradicts(raft: Raft, message: Message): boolean {
  if (message.kind === "snapshot-request") {
    return isOtherHistory(raft, message.lastIndex, message.lastTerm);
  }
  if (message.kind !== "append-request") return false;
  if (isOtherHistory(raft, message.prevIndex, message.prevTerm)) return true;
  for (const entry of message.entries) {
    if (entry.index > raft.commit) break;
    if (isOtherHistory(raft, entry.index, entry.term)) return true;
    // With a forgotten vote, even one term can have two leaders.
    const { log } = raft;
    if (entry.index > log.inMemoryAfter && !isSame(entry, log.at(entry.index))) return true;
  }
  return false;
}

/** Whether no log can have both this entry and the committed ones. Terms only grow along a log. */
function isOtherHistory({ log, commit }: Raft, index: Index, term: Term): boolean {
  if (index > commit) return term < log.termAt(commit);
  return index < log.startIndex ? term > log.startTerm : term !== log.termAt(index);
}

function isSame(one: Entry, other: Entry): boolean {
  if (one === other) return true;
  const [ours, theirs] = [payloadOf(one), payloadOf(other)];
  const isSameSize = one.kind === other.kind && ours.length === theirs.length;
  return isSameSize && ours.every((byte, at) => byte === theirs[at]);
}
