/** Cores with planted bugs. Each bug was in a real implementation of Raft. */

import { CORE, type Core } from "@holdfast/explorer";
import type { AppendRequest, Effects, Input, Message, Raft } from "@holdfast/raft";
import { majorityOf } from "@holdfast/raft";

/** A1, A2: votes and vote requests leave before term and vote are on disk. */
export const VOTES_BEFORE_SYNC: Core = withEffects((effects) =>
  sendEarly(effects, ({ kind }) => kind.startsWith("vote-")),
);

/** B9: a follower acknowledges entries before they are on disk. */
export const ACKS_BEFORE_SYNC: Core = withEffects((effects) =>
  sendEarly(effects, ({ kind }) => kind === "append-response"),
);

/** A4: term and vote never reach the disk. */
export const VOTES_IN_MEMORY: Core = withEffects((effects) => {
  const { write } = effects;
  return write === undefined ? effects : { ...effects, write: { ...write, hardState: undefined } };
});

/** A3: an append from the current leader clears the vote. */
export const VOTE_FORGOTTEN: Core = afterStep((raft, input) => {
  if (received(input)?.kind === "append-request" && raft.role.kind === "follower") raft.vote = 0;
});

/** A6: a voter doesn't check whether the candidate's log is up to date. */
export const LOGS_UNCOMPARED: Core = withMessages((_, message) =>
  message.kind === "vote-request"
    ? { ...message, lastTerm: message.term, lastIndex: 1000 }
    : message,
);

/** A7: a vote that arrives twice counts twice. */
export const VOTES_COUNTED_TWICE: Core = withMessages(({ role, log, config }, message) => {
  if (message.kind !== "vote-response" || role.kind !== "candidate") return message;
  if (!role.granted.includes(message.from)) return message;
  const others = log.members.voters.filter((id) => id !== config.id && !role.granted.includes(id));
  return { ...message, from: others[0] ?? message.from };
});

/** A7: a vote for an earlier term counts in this one. */
export const OLD_VOTES_COUNTED: Core = withMessages(({ term }, message) =>
  message.kind === "vote-response" && message.term <= term
    ? { ...message, term, electionTerm: term }
    : message,
);

/** B1, Figure 8: entries of earlier terms are committed by counting copies. */
export const OLD_TERMS_COUNTED: Core = afterStep((raft) =>
  commitReached(raft, majorityOf(raft.log.members.voters.length)),
);

/** B7: one server fewer than a majority is enough to commit. */
export const MAJORITY_TOO_SMALL: Core = afterStep((raft) =>
  commitReached(raft, majorityOf(raft.log.members.voters.length) - 1),
);

/** B3: an append truncates everything after its entries, even without a conflict. */
export const TAILS_CUT: Core = afterStep((raft, input) => {
  const request = appended(raft, input);
  if (request === undefined) return;
  const from = request.prevIndex + request.entries.length + 1;
  if (from <= raft.commit || from > raft.log.lastIndex) return;
  raft.log.truncateFrom(from);
  for (const write of raft.inFlight) write.last = Math.min(write.last, from - 1);
  if (raft.written < from) return;
  const { truncateFrom } = raft.outbox;
  raft.outbox.truncateFrom = truncateFrom === 0 ? from : Math.min(truncateFrom, from);
  raft.written = from - 1;
});

/** B4: a follower commits its whole log up to the leader's commit index, compared or not. */
export const COMMIT_UNVERIFIED: Core = afterStep((raft, input) => {
  const request = appended(raft, input);
  if (request !== undefined) commitUpTo(raft, Math.min(request.commit, raft.log.lastIndex));
});

/** §5.3: a follower acknowledges its whole log, compared or not. */
export const ACKS_UNVERIFIED: Core = withEffects((effects, raft) => {
  const widen = (message: Message): Message =>
    message.kind === "append-response" && message.accepted
      ? { ...message, index: raft.log.durable }
      : message;
  const { write, send } = effects;
  const later = write && { ...write, thenSend: write.thenSend.map(widen) };
  return { ...effects, send: send.map(widen), write: later };
});

/** §5.3: a follower accepts entries without comparing the one before them. */
export const PREVIOUS_UNCHECKED: Core = withMessages(({ log, term }, message) => {
  if (message.kind !== "append-request" || message.term < term) return message;
  const { prevIndex, entries } = message;
  if (prevIndex > log.lastIndex) return message;
  const prevTerm = prevIndex === 0 ? 0 : log.termAt(prevIndex);
  return prevTerm > (entries[0]?.term ?? message.term) ? message : { ...message, prevTerm };
});

/** The core with another message in place of each one that arrives. */
function withMessages(change: (raft: Raft, message: Message) => Message): Core {
  return {
    ...CORE,
    step(raft, input, now) {
      const message = received(input);
      if (message === undefined) return CORE.step(raft, input, now);
      return CORE.step(raft, { kind: "received", message: change(raft, message) }, now);
    },
  };
}

/** The core with a change to its state after each step. */
function afterStep(change: (raft: Raft, input: Input) => void): Core {
  return {
    ...CORE,
    step(raft, input, now) {
      const result = CORE.step(raft, input, now);
      change(raft, input);
      return result;
    },
  };
}

/** The core with other effects. */
function withEffects(change: (effects: Effects, raft: Raft) => Effects): Core {
  return { ...CORE, takeEffects: (raft) => change(CORE.takeEffects(raft), raft) };
}

function received(input: Input): Message | undefined {
  return input.kind === "received" ? input.message : undefined;
}

/** The append-request in `input`, if this server has just accepted it. */
function appended(raft: Raft, input: Input): AppendRequest | undefined {
  const message = received(input);
  if (message?.kind !== "append-request" || message.term !== raft.term) return undefined;
  return raft.log.matches(message.prevIndex, message.prevTerm) ? message : undefined;
}

function sendEarly(effects: Effects, isEarly: (message: Message) => boolean): Effects {
  const { write } = effects;
  if (write === undefined) return effects;
  const early = write.thenSend.filter(isEarly);
  const thenSend = write.thenSend.filter((message) => !isEarly(message));
  return { ...effects, send: [...effects.send, ...early], write: { ...write, thenSend } };
}

/** The commit rule without its check of the term: what `count` servers have is committed. */
function commitReached(raft: Raft, count: number): void {
  const { role, log, term } = raft;
  if (role.kind !== "leader") return;
  const reached = [log.durable, ...role.peers.map((peer) => peer.match)].sort((a, b) => b - a);
  const index = reached[count - 1] ?? 0;
  for (let at = raft.commit + 1; at <= index; at++) {
    const entry = log.at(at);
    if (entry.term === term) role.uncommittedBytes -= entry.data.length + 16;
  }
  commitUpTo(raft, index);
}

function commitUpTo(raft: Raft, index: number): void {
  if (index <= raft.commit) return;
  raft.commit = index;
  raft.outbox.events.push({ kind: "committed", index });
}
