/** Twelve mistakes that students make, planted around the control. */

import { learnCommit, NO_NODE, type Raft } from "@holdfast/raft";
import { explore } from "../../src/search/explore.ts";
import { shrink } from "../../src/search/shrink.ts";
import type { Hint } from "../../src/story/hints.ts";
import type { Subject } from "../../src/subject.ts";
import { play } from "../../src/world/play.ts";
import type { Run } from "../../src/world/run.ts";
import type { Bug } from "./control.ts";

/** Each bug has the rule that its hint should name. A race breaks none. */
export const BUGS: Record<string, Bug & { readonly rule?: Hint["rule"] }> = {
  "vote not saved": {
    rule: "unsaved vote",
    restore: (saved) => ({ ...saved, hardState: { ...saved.hardState, vote: NO_NODE } }),
  },
  "vote cleared within a term": {
    rule: "two votes",
    after: ({ kind, term }, raft) => {
      if (kind !== "append-request" || term !== raft.term || raft.role.kind !== "follower") return;
      [raft.vote, raft.role.leader] = [NO_NODE, NO_NODE];
    },
  },
  "log not saved": { rule: "unsaved log", skipsSave: ({ kind }) => kind === "append-request" },
  "logs compared by length": {
    rule: "stale candidate",
    receive: (message, { log }) =>
      message.kind === "vote-request"
        ? { ...message, lastTerm: Math.min(log.lastTerm, message.term) }
        : message,
  },
  "heartbeat unchecked": {
    rule: "no match",
    receive: (message, { log, term }) => {
      if (message.kind !== "append-request" || message.entries.length > 0 || message.term < term)
        return message;
      const isInLog = message.prevIndex > log.startIndex && message.prevIndex <= log.lastIndex;
      return isInLog ? { ...message, prevTerm: log.termAt(message.prevIndex) } : message;
    },
  },
  "truncation without a conflict": {
    rule: "forgotten entry",
    after: (message, raft) => {
      if (message.kind !== "append-request" || message.term !== raft.term) return;
      const last = message.entries.at(-1);
      if (last !== undefined) dropAfter(raft, last.index);
    },
  },
  "old vote counted": {
    rule: "no majority",
    receive: (message, { term }) =>
      message.kind === "vote-response" && message.granted
        ? { ...message, term, electionTerm: term }
        : message,
  },
  "old reply counted": {
    rule: "no quorum",
    receive: (message, { term, log }) =>
      message.kind === "append-response" && message.accepted && message.term < term
        ? { ...message, term, seq: 0, index: Math.min(message.index, log.lastIndex) }
        : message,
  },
  "matchIndex from the log's length": {
    rule: "no quorum",
    receive: (message, { log }) =>
      message.kind === "append-response" && message.accepted
        ? { ...message, index: log.lastIndex }
        : message,
  },
  "Figure 8": {
    rule: "Figure 8",
    after: (_, raft) => {
      if (raft.role.kind !== "leader") return;
      const matches = raft.role.peers.map(({ match }) => match).sort((a, b) => a - b);
      learnCommit(raft, matches[matches.length / 2] ?? 0);
    },
  },
  "snapshot drops the tail": {
    rule: "forgotten entry",
    after: (message, raft) => {
      if (message.kind === "snapshot-request" && message.term === raft.term)
        dropAfter(raft, message.lastIndex);
    },
  },
  "two senders on applyCh": { hasManySenders: true },
};

/** Keeps committed entries, or the core's own assertions would find the bug before the world. */
function dropAfter(raft: Raft, index: number): void {
  const last = Math.max(index, raft.commit);
  if (last >= raft.log.lastIndex) return;
  raft.log.truncateFrom(last + 1);
  raft.written = Math.min(raft.written, last);
}

/** Searches as the command does, and returns the first run that doesn't pass. */
export function search(
  subject: Subject,
  runsMax: number,
  firstSeed = 1,
): { runs: number; run?: Run } {
  let runs = 0;
  for (let seed = firstSeed; runs < runsMax; seed++) {
    for (const run of explore(subject, seed, "D")) {
      runs++;
      if (run.verdict !== "passed") return { runs, run };
    }
  }
  return { runs };
}

/** Shrinks a run, and plays the result with all details. */
export function shortened(subject: Subject, run: Run): Run {
  let best = run;
  for (const shorter of shrink(subject, run)) best = shorter;
  return play(subject, best.plan, { isWatched: true });
}
