/** Finds the moments at which a rule that is on protects a write. */

import type { RuleName } from "../game/script.ts";
import type { Call, History, MemberState } from "../stage/history.ts";
import {
  disksWith,
  endOf,
  has,
  hasCommitted,
  hasOnDisk,
  indexOf,
  isLeading,
  majorityIn,
  stateAt,
  successorAt,
} from "./facts.ts";
import { type Line, shareInWords } from "./phrases.ts";

/** The first such moment, if there is one. */
type Finder = (history: History, write: Call) => Line | undefined;

export const SAFEGUARDS: Readonly<Record<RuleName, Finder>> = {
  "commit-quorum-short": waitForMajority,
  "no-up-to-date-check": refusedVote,
  "ack-before-fsync": heldConfirmation,
  "leader-counts-unsynced": uncountedCopy,
  "vote-answered-before-fsync": heldVote,
  "commit-old-term": waitForOwnTerm,
  "read-without-majority": heldRead,
  "previous-entry-unchecked": rejectedAppend,
};

function lineOf(place: Pick<Line, "at" | "id"> | undefined, text: string): Line | undefined {
  return place && { at: place.at, id: place.id, text: `Member ${place.id} ${text}` };
}

function waitForMajority(history: History, write: Call): Line | undefined {
  const { letters: letter } = write;
  const leader = history.states.find(
    (state) =>
      state.at < endOf(write) &&
      isLeading(state) &&
      hasOnDisk(state, letter) &&
      !hasCommitted(state, letter) &&
      disksWith(history, letter, state.at).length === 1,
  );
  return lineOf(
    leader,
    `has synced ${letter}. That is ${shareInWords(1, history)}, so the client waits.`,
  );
}

function refusedVote(history: History, { letters: letter }: Call): Line | undefined {
  for (const ballot of history.ballots) {
    if (ballot.kind !== "refused-vote" || ballot.why !== "log-behind") continue;
    const { id, at, candidate } = ballot;
    if (!has(stateAt(history, id, at), letter)) continue;
    if (has(stateAt(history, candidate, at), letter)) continue;
    return lineOf(ballot, `refuses to vote for member ${candidate}, whose log lacks ${letter}.`);
  }
  return undefined;
}

function heldConfirmation({ states }: History, { letters: letter }: Call): Line | undefined {
  const follower = states.find((state) => {
    const isWaiting = state.isHeld && has(state, letter) && !hasOnDisk(state, letter);
    return isWaiting && state.status === "up" && state.role === "follower";
  });
  return lineOf(follower, `has ${letter} in memory, and won’t confirm it before its fsync ends.`);
}

/** The leader, each time that it gets a confirmation of the write and the client still waits. */
function unmovedLeaders(history: History, write: Call): readonly MemberState[] {
  const { letters: letter } = write;
  return history.flights.flatMap(({ message, endAt, isLost }) => {
    if (message.kind !== "append-response" || !message.accepted) return [];
    if (isLost || endAt === undefined || endAt >= endOf(write)) return [];
    const leader = stateAt(history, message.to, endAt);
    const isConfirmed = has(leader, letter) && indexOf(leader, letter) <= message.index;
    const isWaiting = isLeading(leader) && !hasCommitted(leader, letter);
    const copies = leader.peers.filter((peer) => peer.matchIndex >= indexOf(leader, letter)).length;
    // With its own copy, they would be a majority.
    return isConfirmed && isWaiting && copies + 1 >= majorityIn(history)
      ? [{ ...leader, at: endAt }]
      : [];
  });
}

function uncountedCopy(history: History, write: Call): Line | undefined {
  const { letters: letter } = write;
  const leader = unmovedLeaders(history, write).find((state) => !hasOnDisk(state, letter));
  return lineOf(
    leader,
    `gets a confirmation of ${letter}, but doesn’t count its own copy, which is only in memory.`,
  );
}

function waitForOwnTerm(history: History, write: Call): Line | undefined {
  const { letters: letter } = write;
  const leader = unmovedLeaders(history, write).find((state) => {
    const term = state.log[indexOf(state, letter) - 1]?.term ?? state.term;
    return term < state.term && hasOnDisk(state, letter);
  });
  const awaited = `an entry of its own term ${leader?.term}`;
  return lineOf(
    leader,
    `knows that a majority has ${letter}, but waits until a majority has ${awaited}.`,
  );
}

function heldVote(history: History): Line | undefined {
  for (const ballot of history.ballots) {
    if (ballot.kind !== "voted" || ballot.preVote) continue;
    const { isHeld, isVoteOnDisk } = stateAt(history, ballot.id, ballot.at);
    if (!isHeld || isVoteOnDisk) continue;
    const vote = `its vote for member ${ballot.candidate}`;
    return lineOf(ballot, `won’t send ${vote} before its fsync ends.`);
  }
  return undefined;
}

function rejectedAppend(history: History): Line | undefined {
  for (const { message, endAt: at, isLost } of history.flights) {
    if (message.kind !== "append-request" || at === undefined || isLost) continue;
    const { to: id, prevIndex, prevTerm } = message;
    const { status, term, log } = stateAt(history, id, at);
    const own = log[prevIndex - 1]?.term ?? prevTerm;
    if (status !== "up" || term !== message.term || own === prevTerm) continue;
    const why = `prevLogTerm is ${prevTerm}, but its entry ${prevIndex} has term ${own}`;
    return lineOf({ at, id }, `rejects AppendEntries: ${why}.`);
  }
  return undefined;
}

function heldRead(history: History, { letters: letter }: Call): Line | undefined {
  const read = history.calls.find(({ kind, id, at, letters }) => {
    const state = stateAt(history, id, at);
    const isReplaced = isLeading(state) && successorAt(history, state.term, at) !== undefined;
    return kind === "read" && letters.includes(letter) && isReplaced;
  });
  return lineOf(read, "believes that it leads, but holds the read until a majority agrees.");
}
