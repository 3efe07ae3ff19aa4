/**
 * What a node sends and writes. Here, and only here, messages wait until what they promise is on
 * disk (thesis §3.8).
 */

import { assert } from "./assert.ts";
import type { Effects, Write } from "./effects.ts";
import type { Entry, Index } from "./entry.ts";
import type { RaftEvent } from "./event.ts";
import type { Message } from "./message.ts";
import { sometimes } from "./sometimes.ts";
import { isHardStateDurable, type Raft } from "./state.ts";

/**
 * A disk can hang or be full for days, while answers to heartbeats pile up. With this many pending
 * writes, further messages that would have to wait are dropped, as a network may do.
 */
const PENDING_WRITES_MAX = 1000;

/**
 * Sends `message` once everything it promises is durable (thesis §3.8): this node's term and vote,
 * and its log up to `promised`. Until then it waits for the next write.
 */
export function emit(raft: Raft, message: Message, promised: Index = 0): void {
  if (isHardStateDurable(raft) && promised <= raft.log.durable) raft.outbox.send.push(message);
  else if (raft.inFlight.length < PENDING_WRITES_MAX) raft.outbox.afterWrite.push(message);
}

export function note(raft: Raft, event: RaftEvent): void {
  raft.outbox.events.push(event);
}

/**
 * Truncates the log because of a conflict (§5.3). Writes in flight no longer make these indexes
 * durable (B15).
 */
export function truncateLog(raft: Raft, from: Index): void {
  assert(from > raft.commit, "truncateLog: committed entries");
  raft.log.truncateFrom(from);
  clampInFlight(raft, from - 1);
  if (raft.written >= from) {
    const cut = raft.outbox.truncateFrom;
    raft.outbox.truncateFrom = cut === 0 ? from : Math.min(cut, from);
    raft.written = from - 1;
  }
  note(raft, { kind: "truncated", from });
}

/** Writes in flight no longer make anything after `last` durable. */
export function clampInFlight(raft: Raft, last: Index): void {
  for (const write of raft.inFlight) {
    if (write.last <= last) continue;
    sometimes("disk: entries are truncated while their write is in flight");
    write.last = last;
  }
}

/**
 * Returns the effects and empties the outbox. A leader must have put its messages in before
 * (see `takeEffects`).
 */
export function drain(raft: Raft, mayApply: boolean): Effects {
  const { outbox } = raft;
  const write = takeWrite(raft);
  const effects: Effects = {
    send: outbox.send.length > 0 ? outbox.send : NONE,
    write,
    sendChunks: outbox.sendChunks.length > 0 ? outbox.sendChunks : NONE,
    keepChunks: outbox.keepChunks.length > 0 ? outbox.keepChunks : NONE,
    restore: outbox.restore,
    apply: mayApply ? takeCommitted(raft) : NONE,
    reads: outbox.reads.length > 0 ? outbox.reads : NONE,
    failedReads: outbox.failedReads.length > 0 ? outbox.failedReads : NONE,
    events: outbox.events.length > 0 ? outbox.events : NONE,
  };
  // The driver keeps these arrays, so later steps must fill new ones.
  if (outbox.send.length > 0) outbox.send = [];
  if (outbox.sendChunks.length > 0) outbox.sendChunks = [];
  if (outbox.keepChunks.length > 0) outbox.keepChunks = [];
  if (outbox.reads.length > 0) outbox.reads = [];
  if (outbox.failedReads.length > 0) outbox.failedReads = [];
  if (outbox.events.length > 0) outbox.events = [];
  outbox.restore = undefined;
  return effects;
}

const NONE: readonly never[] = [];

function takeCommitted(raft: Raft): readonly Entry[] {
  const { commit, handed, log, config } = raft;
  let last = config.applyAfterSync ? Math.min(commit, log.durable) : commit;
  if (handed < log.unloadedTo) last = Math.min(last, log.loadedUpTo(handed + 1));
  if (last <= handed) return NONE;
  raft.handed = last;
  return log.slice(handed + 1, last);
}

function takeWrite(raft: Raft): Write | undefined {
  const { outbox, log } = raft;
  const isHardStateNew = raft.writtenTerm !== raft.term || raft.writtenVote !== raft.vote;
  const last = log.lastIndex;
  const isNeeded =
    isHardStateNew ||
    last > raft.written ||
    outbox.afterWrite.length > 0 ||
    outbox.truncateFrom !== 0 ||
    outbox.snapshot !== undefined ||
    outbox.compactTo !== 0;
  if (!isNeeded) return undefined;
  assert(raft.written >= log.startIndex, "write: entries lost before they were written");
  const write: Write = {
    seq: ++raft.writeSeq,
    hardState: isHardStateNew ? { term: raft.term, vote: raft.vote } : undefined,
    snapshot: outbox.snapshot,
    truncateFrom: outbox.truncateFrom,
    entries: last > raft.written ? log.slice(raft.written + 1, last) : NONE,
    compactTo: outbox.compactTo,
    compactTerm: outbox.compactTo === 0 ? 0 : log.startTerm,
    thenSend: outbox.afterWrite,
  };
  raft.written = last;
  raft.writtenTerm = raft.term;
  raft.writtenVote = raft.vote;
  const { term, vote, now } = raft;
  const snapshot = write.snapshot?.index ?? 0;
  raft.inFlight.push({ seq: write.seq, last, term, vote, snapshot, since: now });
  outbox.afterWrite = [];
  outbox.truncateFrom = 0;
  outbox.snapshot = undefined;
  outbox.compactTo = 0;
  return write;
}
