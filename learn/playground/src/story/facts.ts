/** Questions about a history: where a write is, who leads, what the client was promised. */

import type { NodeId } from "@holdfast/raft";
import type { Ballot, Call, Cell, Flight, History, MemberState, Span } from "../stage/history.ts";
import { cutsAfter, isLinkCut, linkBetween, type Move } from "../stage/move.ts";

export interface Change {
  readonly before: MemberState;
  readonly after: MemberState;
}

export interface Loss {
  readonly write: Call;
  /** The first read that lacked it. */
  readonly read: Call;
}

const lanes = new WeakMap<History, readonly (readonly MemberState[])[]>();

/** The states of one member, in order. The first is at time 0. */
export function statesOf(history: History, id: NodeId): readonly MemberState[] {
  const all =
    lanes.get(history) ??
    history.members.map((one) => history.states.filter((state) => state.id === one));
  lanes.set(history, all);
  return all[id - 1] ?? [];
}

/** After all events up to `at`. */
export function stateAt(history: History, id: NodeId, at: number): MemberState {
  const state = statesOf(history, id).findLast((one) => one.at <= at);
  if (state === undefined) throw new RangeError(`Member ${id} has no state at ${at} ms`);
  return state;
}

export function statesAt(history: History, at: number): readonly MemberState[] {
  return history.members.map((id) => stateAt(history, id, at));
}

export function majorityIn({ members }: History): number {
  return (members.length >> 1) + 1;
}

export function movesUpTo({ moves }: History, at: number): readonly Move[] {
  return moves.filter((move) => move.at <= at);
}

/** The running members that a running member can exchange packets with, and that member itself. */
export function reachOf(history: History, id: NodeId, at: number): readonly MemberState[] {
  const cuts = cutsAfter(movesUpTo(history, at));
  const running = statesAt(history, at).filter(isRunning);
  if (!running.some((state) => state.id === id)) return [];
  return running.filter((state) => state.id === id || !isLinkCut(cuts, linkBetween(id, state.id)));
}

/** The leader of the latest term, if a member leads. */
export function leaderAmong(states: readonly MemberState[]): MemberState | undefined {
  return states.filter(isLeading).sort((one, other) => other.term - one.term)[0];
}

/** Each change of a member's state, in order. */
export function changesOf(history: History): readonly Change[] {
  const latest = new Map<NodeId, MemberState>();
  return history.states.flatMap((after) => {
    const before = latest.get(after.id);
    latest.set(after.id, after);
    return before === undefined ? [] : [{ before, after }];
  });
}

export function isRunning({ status }: MemberState): boolean {
  return status === "up" || status === "starting";
}

export function isLeading({ status, role }: MemberState): boolean {
  return status === "up" && role === "leader";
}

/** The index of the write in the log, or 0. */
export function indexOf({ log }: MemberState, letter: string): number {
  return log.findIndex((cell) => cell.letter === letter) + 1;
}

export function has(state: MemberState, letter: string): boolean {
  return indexOf(state, letter) > 0;
}

export function hasOnDisk(state: MemberState, letter: string): boolean {
  return has(state, letter) && indexOf(state, letter) <= state.durable;
}

export function hasCommitted(state: MemberState, letter: string): boolean {
  return has(state, letter) && indexOf(state, letter) <= state.commit;
}

export function disksWith(history: History, letter: string, at: number): readonly NodeId[] {
  return statesAt(history, at).flatMap((state) => (hasOnDisk(state, letter) ? [state.id] : []));
}

/** The writes in the entries after `from`, up to `to`. */
export function lettersIn({ log }: MemberState, from = 0, to: number = log.length): string {
  return log
    .slice(from, to)
    .map(({ letter }) => letter)
    .join("");
}

export function without(letters: string, others: string): string {
  return [...letters].filter((letter) => !others.includes(letter)).join("");
}

/** When it ends; infinite if it hasn't. */
export function endOf({ endAt }: Span): number {
  return endAt ?? Number.POSITIVE_INFINITY;
}

export function outcomeAt(call: Call, at: number): Call["outcome"] | "pending" {
  return endOf(call) <= at ? call.outcome : "pending";
}

export function writesUpTo({ calls }: History, at: number): readonly Call[] {
  return calls.filter((call) => call.kind === "write" && call.at <= at);
}

/** The writes that were acknowledged before the read began, and that it didn't return. */
export function missedBy(read: Call): string {
  return read.kind === "read" && read.outcome === "ok" ? without(read.letters, read.found) : "";
}

/** Judges only by what the client saw up to `at`. The loss that it saw first is first. */
export function lossesAt(history: History, at: number): readonly Loss[] {
  const reads = history.calls
    .filter((call) => endOf(call) <= at && missedBy(call) !== "")
    .sort((one, other) => endOf(one) - endOf(other));
  return writesUpTo(history, at)
    .flatMap((write) => {
      const read = reads.find((one) => missedBy(one).includes(write.letters));
      return read === undefined ? [] : [{ write, read }];
    })
    .sort((one, other) => endOf(one.read) - endOf(other.read));
}

/** What the member that was read has committed in the place of the write, if anything. */
export function replacementOf(history: History, { write, read }: Loss): Cell | undefined {
  const index = indexOf(stateAt(history, write.id, endOf(write)), write.letters);
  const { commit, log } = stateAt(history, read.id, endOf(read));
  return commit >= index ? log[index - 1] : undefined;
}

/** The write is safe, and a member that has not heard of the new leader has answered the read. */
export function isStale(history: History, { write, read }: Loss, at: number): boolean {
  const { term } = stateAt(history, read.id, endOf(read));
  const isReplaced = successorAt(history, term, read.at) !== undefined;
  return isReplaced && disksWith(history, write.letters, at).length >= majorityIn(history);
}

/** There are losses, and each is only a stale read. */
export function isOnlyStaleAt(history: History, at: number): boolean {
  const losses = lossesAt(history, at);
  return losses.length > 0 && losses.every((loss) => isStale(history, loss, at));
}

export function grantedVotes({ flights }: History): readonly Flight[] {
  return flights.filter(
    ({ message }) => message.kind === "vote-response" && message.granted && !message.preVote,
  );
}

/** The other members whose votes the winner had when it won, in order of id. */
export function votersOf(history: History, win: Ballot): readonly NodeId[] {
  const votes = grantedVotes(history)
    .filter(({ message, isLost }) => message.to === win.id && message.term === win.term && !isLost)
    .filter((vote) => endOf(vote) <= win.at);
  return history.members.filter((id) => votes.some(({ message }) => message.from === id));
}

/** The write that the page is about: the first that was lost, or else the latest. */
export function focusAt(history: History, at: number): Call | undefined {
  return lossesAt(history, at)[0]?.write ?? writesUpTo(history, at).at(-1);
}

/** The last member that has won a term after `term`, up to `at`. */
export function successorAt(history: History, term: number, at: number): NodeId | undefined {
  return history.ballots.findLast(
    (ballot) => ballot.kind === "became-leader" && ballot.term > term && ballot.at <= at,
  )?.id;
}
