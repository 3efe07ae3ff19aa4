/** Says why a move can't be made, or why it has not done what the visitor must have expected. */

import { capitalized, members } from "@holdfast/dashboard/words";
import type { NodeId } from "@holdfast/raft";
import type { Ballot, Call, History } from "../stage/history.ts";
import { type Action, cutsAfter, endsOf, LINKS, type Move } from "../stage/move.ts";
import {
  isLeading,
  isRunning,
  leaderAmong,
  majorityIn,
  movesUpTo,
  reachOf,
  stateAt,
  statesAt,
} from "./facts.ts";
import { clusterInWords, failureInWords } from "./phrases.ts";

type Refusal = Extract<Ballot, { kind: "refused-vote" }>["why"];

const REFUSALS: Readonly<Record<Refusal, string>> = {
  "leader-alive": "refused, having heard from a leader within the last second",
  "log-behind": "refused, because the candidate’s log is behind",
  "already-voted": "refused, having voted for another member in this term",
  "stale-term": "refused, being in a later term already",
};

/** Why the page doesn't offer a move at this moment; undefined if it does. */
export function obstacleTo(history: History, at: number, action: Action): string | undefined {
  const { kind, target } = action;
  if (LINKS.includes(target)) {
    const cuts = cutsAfter(movesUpTo(history, at));
    const end = endsOf(target).find((id) => cuts.has(id));
    return end === undefined
      ? undefined
      : `Member ${end} is cut off, and so are all its links. Reconnect it first.`;
  }
  const state = stateAt(history, target, at);
  const member = `Member ${target}`;
  if (state.status === "unplugged" && kind === "unplug") return `${member} has no power already.`;
  if (state.status === "unplugged" && kind === "hold") {
    return `${member} has no power, so its disk does nothing. Start it first.`;
  }
  if (kind !== "time-out") return undefined;
  if (isLeading(state)) return `${member} is a leader, and a leader has no election timer.`;
  if (state.status === "starting") return whyStarting(history, target, at);
  return isRunning(state) ? undefined : `${member} is not running. Start it first.`;
}

/** About the last move of the run; undefined if it has had its usual effect. */
export function whyNoEffect(history: History): string | undefined {
  const { moves, calls, end } = history;
  const [move, call] = [moves.at(-1), calls.at(-1)];
  switch (move?.kind) {
    case "write":
    case "read":
      return call && whyNoAnswer(history, call);
    case "time-out":
      return whyNotElected(history, move);
    case "start": {
      const { status, failure } = stateAt(history, move.target, end);
      if (status === "stopped") return `Member ${move.target} has stopped itself with ${failure}.`;
      return status === "starting" ? whyStarting(history, move.target, end) : undefined;
    }
    case "cut-off":
    case "reconnect":
    case "cut-link":
    case "join-link":
      return whyNoRewiring(history, move);
    default:
      return undefined;
  }
}

/** About time that has passed since `since`; undefined if something has changed in it. */
export function whyQuiet(history: History, since: number): string | undefined {
  const { states, calls, end } = history;
  const changes = [...states.map(({ at }) => at), ...calls.map(({ endAt }) => endAt ?? 0)];
  if (changes.some((at) => at > since)) return undefined;
  const cluster = clusterInWords(statesAt(history, end));
  return `Time has passed, and nothing has changed. ${cluster} Make a move.`;
}

function whyStarting(history: History, id: NodeId, at: number): string {
  return stateAt(history, id, at).isHeld
    ? `Member ${id} can’t finish its start while its disk is held. Release the disk.`
    : `Member ${id} is still starting. Let some time pass with Play.`;
}

function whyNoAnswer(history: History, call: Call): string | undefined {
  const { kind, id, endAt, outcome } = call;
  if (endAt !== undefined) {
    return outcome === "ok"
      ? undefined
      : `The ${kind} has failed. ${failureInWords(history, call)}.`;
  }
  const reach = reachOf(history, id, history.end);
  const leader = leaderAmong(reach);
  const voters = leader === undefined ? reach : reachOf(history, leader.id, history.end);
  const held = voters.filter(({ isHeld }) => isHeld).map((state) => state.id);
  const waits = `The ${kind} has no answer yet`;
  if (voters.length < majorityIn(history)) {
    return `${waits}, because member ${leader?.id ?? id} can’t reach a majority.`;
  }
  if (held.length > 0) return `${waits}, and no fsync ends at ${members(held)}.`;
  return `${waits}${leader ? "" : `, because member ${id} reaches no leader`}. Let some time pass with Play.`;
}

function whyNotElected(history: History, { target: id, at: since }: Move): string | undefined {
  const ballots = history.ballots.filter(({ at }) => at > since);
  if (ballots.some((one) => one.kind === "became-leader" && one.id === id)) return undefined;
  const { isHeld, isVoteOnDisk } = stateAt(history, id, history.end);
  if (isHeld && !isVoteOnDisk) {
    return `Member ${id} can’t ask for votes before its own vote is on its disk, which is held.`;
  }
  const others = history.members.filter((other) => other !== id);
  const reactions = others.map((other) => reactionOf(history, ballots, id, other));
  const sentences = [...new Set(reactions)].map((reaction) => {
    const who = members(others.filter((_, k) => reactions[k] === reaction));
    return `${capitalized(who)} ${reaction}.`;
  });
  const isEarly = reactions.includes(REFUSALS["leader-alive"]);
  const advice = isEarly
    ? " Members vote only once their leader has been silent for a second."
    : "";
  return `Member ${id} asked for votes, and has not won. ${sentences.join(" ")}${advice}`;
}

/** In the past tense, which fits one member as well as several. */
function reactionOf(
  history: History,
  ballots: readonly Ballot[],
  candidate: NodeId,
  id: NodeId,
): string {
  const { status, isHeld, isVoteOnDisk, role } = stateAt(history, id, history.end);
  const ballot = ballots.findLast(
    (one) => one.id === id && one.kind !== "became-leader" && one.candidate === candidate,
  );
  if (ballot === undefined)
    return status === "up" ? "could not be reached" : "could not answer without a running process";
  if (ballot.kind !== "refused-vote") {
    return isHeld && !isVoteOnDisk ? "could not sync the vote to a held disk" : "agreed";
  }
  return role === "leader" ? "refused, being the leader" : REFUSALS[ballot.why];
}

function whyNoRewiring(history: History, { kind, target, at }: Move): string | undefined {
  const ids = LINKS.includes(target) ? endsOf(target) : [target];
  const down = ids.find((id) => !isRunning(stateAt(history, id, at)));
  if (down !== undefined) return `Member ${down} is down, so this matters only once it runs again.`;
  if (ids.length > 1) return undefined;
  const isCut = kind === "cut-off";
  const connected = isCut ? { ...history, moves: history.moves.slice(0, -1) } : history;
  if (reachOf(connected, target, at).length > 1) return undefined;
  return `Member ${target} ${isCut ? "already" : "still"} reaches no other member: they are down or cut off, or the links to them are cut.`;
}
