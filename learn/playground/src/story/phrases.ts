/** Moves, copies and times in words. */

import { capitalized, formatCount, listed, members, numberWord } from "@holdfast/dashboard/words";
import type { NodeId } from "@holdfast/raft";
import type { Call, History, MemberState } from "../stage/history.ts";
import { type Action, endsOf, LETTERS, type MoveKind } from "../stage/move.ts";
import { endOf, has, hasOnDisk, isLeading, isRunning, stateAt } from "./facts.ts";

/** A sentence about one moment of a run. */
export interface Line {
  readonly at: number;
  /** The member in whose lane it is marked. */
  readonly id: NodeId;
  readonly text: string;
}

const VERBS: Readonly<Record<MoveKind, string>> = {
  write: "write",
  read: "read at",
  kill: "kill",
  unplug: "unplug",
  start: "start",
  "cut-off": "cut off",
  reconnect: "reconnect",
  hold: "hold the disk of",
  release: "release the disk of",
  "time-out": "call an election at",
  "cut-link": "cut the link between",
  "join-link": "restore the link between",
};

/** "unplug members 1 and 2, then start member 2". `earlier` are the moves before these. */
export function actionsInWords(actions: readonly Action[], earlier: readonly Action[]): string {
  const letter = LETTERS.charAt(earlier.filter(({ kind }) => kind === "write").length);
  return grouped(actions, (one, other) => one.kind === other.kind)
    .map(([{ kind, target }, ...others]) => {
      const ids = target > 9 ? endsOf(target) : [target, ...others.map((one) => one.target)];
      return `${VERBS[kind]} ${kind === "write" ? `${letter} at ` : ""}${members(ids)}`;
    })
    .join(", then ");
}

/** Splits a list into runs of neighbors that belong together. */
export function grouped<T>(
  list: readonly T[],
  isTogether: (first: T, next: T) => boolean,
): readonly (readonly [T, ...T[]])[] {
  const groups: [T, ...T[]][] = [];
  for (const item of list) {
    const last = groups.at(-1);
    if (last !== undefined && isTogether(last[0], item)) last.push(item);
    else groups.push([item]);
  }
  return groups;
}

/** "A and B"; without a write among the entries, "an entry". */
export function lettersInWords(letters: string): string {
  return letters === "" ? "an entry" : listed([...new Set(letters)]);
}

/** "the disk of member 1", "the disks of members 1 and 2", "all three disks", "no disk". */
export function disksInWords(ids: readonly NodeId[], size: number): string {
  if (ids.length === 0) return "no disk";
  if (ids.length === size) return `all ${numberWord(size)} disks`;
  return `the ${ids.length === 1 ? "disk" : "disks"} of ${members(ids)}`;
}

/** "one disk of three", "two disks of five". */
export function shareInWords(count: number, { members: all }: History): string {
  return `${numberWord(count)} ${count === 1 ? "disk" : "disks"} of ${numberWord(all.length)}`;
}

/** "A is on the disk of member 1, and only in the memory of member 2." */
export function copiesInWords(states: readonly MemberState[], letter: string): string {
  const holders = states.filter((state) => has(state, letter));
  const onDisk = holders.filter((state) => hasOnDisk(state, letter)).map(({ id }) => id);
  const inMemory = holders.map(({ id }) => id).filter((id) => !onDisk.includes(id));
  if (holders.length === 0) return `No member has ${letter}.`;
  const places = [
    ...(onDisk.length > 0 ? [`on ${disksInWords(onDisk, states.length)}`] : []),
    ...(inMemory.length > 0 ? [`only in the memory of ${members(inMemory)}`] : []),
  ];
  return `${letter} is ${places.join(", and ")}.`;
}

/** "Member 1 is down. Member 2 leads term 2." */
export function clusterInWords(states: readonly MemberState[]): string {
  const down = states.filter((state) => !isRunning(state)).map(({ id }) => id);
  if (down.length === states.length) return "No member is running.";
  const leaders = states.filter(isLeading);
  const terms = grouped(leaders, (one, other) => one.term === other.term).map((group) => {
    const verb = group.length === 1 ? "leads" : "lead the same";
    return `${members(group.map(({ id }) => id))} ${verb} term ${group[0].term}`;
  });
  const lead = `${capitalized(listed(terms) || "no member leads")}.`;
  if (down.length === 0) return lead;
  return `${capitalized(members(down))} ${down.length === 1 ? "is" : "are"} down. ${lead}`;
}

/** Why a call has failed, without a period: "Member 2 is not running". */
export function failureInWords(history: History, call: Call): string {
  const { status } = stateAt(history, call.id, endOf(call));
  const member = `Member ${call.id}`;
  if (status === "starting") return `${member} is still starting`;
  if (status !== "up") return `${member} is not running`;
  return `${member} reports that ${call.kind === "read" ? "no majority has confirmed the read" : "the write was not committed"}`;
}

/** The whole ms at which a moment is first visible. */
export function timeInWords(at: number): string {
  return formatCount(Math.ceil(at));
}
