/**
 * Finds the moments at which a member breaks a rule. A planted bug shifts the timing of a run from
 * its start, so comparing it with a correct run wouldn't find them.
 */

import type { RuleName } from "../game/script.ts";
import type { Flight, History, MemberState } from "../stage/history.ts";
import {
  changesOf,
  endOf,
  grantedVotes,
  isLeading,
  lettersIn,
  majorityIn,
  missedBy,
  stateAt,
  statesAt,
  statesOf,
  successorAt,
  votersOf,
  without,
} from "./facts.ts";
import { type Line, lettersInWords, shareInWords } from "./phrases.ts";

export interface Breach extends Line {
  /** The writes that it endangers, if it concerns particular ones. */
  readonly letters: string;
  /** What the rule guards against did happen later. */
  readonly isHarmful: boolean;
  /** The packet that breaks the rule, if one does. */
  readonly flight?: Flight;
}

type Finder = (history: History) => readonly Breach[];

export const BREACHES: Readonly<Record<RuleName, Finder>> = {
  // The same function counts the answers that confirm a read.
  "commit-quorum-short": (history) => [...minorityCommits(history), ...staleReads(history)],
  "no-up-to-date-check": votesForShortLogs,
  "ack-before-fsync": earlyConfirmations,
  "leader-counts-unsynced": selfCounts,
  "vote-answered-before-fsync": earlyVotes,
  "commit-old-term": oldTermCommits,
  "read-without-majority": staleReads,
  "previous-entry-unchecked": uncheckedAppends,
};

interface Commit {
  readonly leader: MemberState;
  /** The writes that it commits, and the term of its last entry. */
  readonly letters: string;
  readonly term: number;
  /** How many disks have that entry. */
  readonly disks: number;
}

function commitsOf(history: History): readonly Commit[] {
  return changesOf(history).flatMap(({ before, after: leader }) => {
    const { commit, at } = leader;
    if (!isLeading(leader) || commit <= before.commit) return [];
    const term = leader.log[commit - 1]?.term ?? 0;
    const holders = statesAt(history, at).filter(
      ({ log, durable }) => durable >= commit && log[commit - 1]?.term === term,
    );
    const letters = lettersIn(leader, before.commit, commit);
    return [{ leader, letters, term, disks: holders.length }];
  });
}

function breachBy({ leader: { at, id }, letters }: Commit, text: string): Breach {
  return { at, id, letters, isHarmful: false, text: `Member ${id} ${text}` };
}

function minorityCommits(history: History): readonly Breach[] {
  return commitsOf(history)
    .filter(({ disks }) => disks < majorityIn(history))
    .map((commit) => {
      const what = lettersInWords(commit.letters);
      return breachBy(
        commit,
        `commits ${what} with a copy on only ${shareInWords(commit.disks, history)}.`,
      );
    });
}

function selfCounts(history: History): readonly Breach[] {
  return commitsOf(history)
    .filter(({ leader, disks }) => disks < majorityIn(history) && leader.durable < leader.commit)
    .map((commit) => {
      const what = lettersInWords(commit.letters);
      return breachBy(commit, `counts its own copy of ${what}, which is only in memory.`);
    });
}

function oldTermCommits(history: History): readonly Breach[] {
  return commitsOf(history)
    .filter(({ leader, term }) => term < leader.term)
    .map((commit) => {
      const { letters, term, leader } = commit;
      const what = `${lettersInWords(letters)} of term ${term}`;
      return breachBy(commit, `commits ${what}, before any entry of its own term ${leader.term}.`);
    });
}

function earlyConfirmations(history: History): readonly Breach[] {
  return history.flights.flatMap((flight) => {
    const { at, message } = flight;
    if (message.kind !== "append-response" || !message.accepted) return [];
    const { from: id, index } = message;
    const sender = stateAt(history, id, at);
    if (index <= sender.durable) return [];
    const letters = lettersIn(sender, sender.durable, index);
    const isHarmful = statesOf(history, id).some((one) => one.at >= at && one.log.length < index);
    const text = `Member ${id} confirms ${lettersInWords(letters)} from memory, before its fsync ends.`;
    return [{ at, id, letters, isHarmful, flight, text }];
  });
}

function earlyVotes(history: History): readonly Breach[] {
  return grantedVotes(history).flatMap((flight) => {
    const { at, message } = flight;
    const { from: id, to, term } = message;
    const voter = stateAt(history, id, at);
    // A vote that waited for its fsync may leave when the next term has begun.
    if (voter.isVoteOnDisk || voter.term !== term) return [];
    const isHarmful = statesOf(history, id).some(
      (one) => one.at > at && (one.term < term || (one.term === term && one.vote !== to)),
    );
    const text = `Member ${id} sends member ${to} its vote for term ${term}, which is only in memory.`;
    return [{ at, id, letters: "", isHarmful, flight, text }];
  });
}

function votesForShortLogs(history: History): readonly Breach[] {
  return history.ballots.flatMap((ballot) => {
    if (ballot.kind !== "voted" || ballot.preVote) return [];
    const { at, id, candidate, term } = ballot;
    const request = history.flights.findLast(
      (one) => one.endAt === at && one.message.to === id && one.message.from === candidate,
    );
    if (request?.message.kind !== "vote-request") return [];
    const { lastTerm, lastIndex } = request.message;
    const voter = stateAt(history, id, at);
    const lead = (voter.log.at(-1)?.term ?? 0) - lastTerm || voter.log.length - lastIndex;
    if (lead <= 0) return [];
    const letters = without(lettersIn(voter), lettersIn(stateAt(history, candidate, request.at)));
    const win = history.ballots.find(
      (one) => one.kind === "became-leader" && one.id === candidate && one.term === term,
    );
    const isHarmful = win !== undefined && votersOf(history, win).includes(id);
    const flaw = letters === "" ? "is behind its own" : `lacks ${lettersInWords(letters)}`;
    const text = `Member ${id} votes for member ${candidate}, whose log ${flaw}.`;
    const flight = grantedVotes(history).find((one) => one.at >= at && one.message.from === id);
    return [{ at, id, letters, isHarmful, text, ...(flight && { flight }) }];
  });
}

/** A follower that takes entries must have the leader's log before them (§5.3). */
function uncheckedAppends(history: History): readonly Breach[] {
  return changesOf(history).flatMap(({ before, after }) => {
    const { at, id, term, log } = after;
    const hasAppended =
      log.length > before.log.length || log.at(-1)?.term !== before.log.at(-1)?.term;
    if (before.status !== "up" || after.status !== "up" || !hasAppended) return [];
    const leader = history.states.findLast((one) => isLeading(one) && one.term === term);
    const index = log.findLastIndex((cell, k) => cell.term !== leader?.log[k]?.term) + 1;
    if (leader === undefined || index === 0) return [];
    const [own, theirs] = [lettersIn(after, 0, index), lettersIn(leader, 0, index)];
    const letters = without(own, theirs) + without(theirs, own);
    const flight = history.flights.findLast((one) => one.endAt === at && one.message.to === id);
    const text = `Member ${id} accepts AppendEntries, although its entry ${index} has term ${log[index - 1]?.term} and the leader’s has term ${leader.log[index - 1]?.term}.`;
    return [{ at, id, letters, isHarmful: false, text, ...(flight && { flight }) }];
  });
}

function staleReads(history: History): readonly Breach[] {
  return history.calls.flatMap((read) => {
    if (read.kind !== "read" || read.outcome !== "ok") return [];
    // A follower asks its leader how much of the log the read must see.
    const reply = history.flights.findLast(({ message, isLost, ...span }) => {
      const isReply = message.kind === "read-response" && message.index > 0 && !isLost;
      return isReply && message.to === read.id && span.at >= read.at && endOf(span) <= endOf(read);
    });
    const at = reply?.at ?? endOf(read);
    const { id, term } = stateAt(history, reply?.message.from ?? read.id, at);
    const successor = successorAt(history, term, read.at);
    if (successor === undefined) return [];
    const text = `Member ${id} answers a read as leader of term ${term}, although member ${successor} has replaced it.`;
    return [{ at, id, letters: missedBy(read), isHarmful: missedBy(read) !== "", text }];
  });
}
