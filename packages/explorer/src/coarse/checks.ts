/**
 * The checks of the coarse search. They add to the explorer's invariants what only changes of
 * members, hand-overs, reads and snapshots can break (thesis §3.10, §4, §6.4).
 */

import {
  type Input,
  InvariantError,
  isVoter,
  type Members,
  type Message,
  membersText,
  type Raft,
  type Voters,
} from "@holdfast/raft";
import { recover } from "../disk.ts";
import * as invariants from "../invariants.ts";
import type { Committed, Past } from "../world.ts";
import type { Host, Outcome } from "./host.ts";

type WithMembers = { readonly members?: Members | undefined };

/** What has happened so far, with the members of each committed entry that has any. */
export interface History extends Past {
  readonly committed: readonly (Committed & WithMembers)[];
}

/** All that was ever sent to a server, by its sort. Only the newest of each sort is kept. */
export type Mailbox = ReadonlyMap<number, Input>;

/** Ends the search, as a failed assertion of the core does. */
export function fail(invariant: string, detail: string): never {
  throw new InvariantError(`${invariant}: ${detail}`);
}

/** Checks a step of `host`, and returns the history with that step. */
export function judgeStep(past: History, host: Host, mail: Mailbox, outcome: Outcome): History {
  const { effects, sent, refusal } = outcome;
  const { id, raft } = host;
  if (refusal !== undefined) fail("refusal", `${id} refuses a message: ${refusal}`);
  for (const message of sent) checkSent(message, host, mail);
  let history = past;
  for (const event of effects.events) {
    if (event.kind !== "became-leader") continue;
    forbid(invariants.secondLeader(history, id, event));
    forbid(invariants.incompleteLeader([host], history));
    checkVotes(host, mail);
    history = { ...history, leaders: Object.assign([...history.leaders], { [event.term]: id }) };
  }
  for (const entry of effects.apply) {
    forbid(invariants.secondEntry(history, id, entry));
    if (entry.index <= history.committed.length) continue;
    const committed = { term: entry.term, during: raft.term, members: entry.members };
    history = { ...history, committed: [...history.committed, committed] };
  }
  // The id of a read is the number of entries that were committed when the read began.
  for (const { id: needed, index } of effects.reads) {
    if (index < needed) fail("stale-read", `${id} confirms a read at ${index}, before ${needed}`);
  }
  return history;
}

/** Checks all servers together. */
export function judgeCluster(hosts: readonly Host[], past: History): void {
  forbid(invariants.mismatchedLogs(hosts) ?? invariants.incompleteLeader(hosts, past));
  for (const { raft } of hosts) checkMembers(raft, past);
  checkDisks(hosts, past);
}

function forbid(violation: invariants.Violation | undefined): void {
  if (violation !== undefined) fail(violation.invariant, violation.detail);
}

function checkSent(message: Message, host: Host, mail: Mailbox): void {
  forbid(invariants.brokenPromise(message, host));
  if (message.kind !== "vote-request" || !message.forced) return;
  if (has(mail, ({ kind, term }) => kind === "timeout-now" && term === message.term - 1)) return;
  fail("transfer", `${host.id} forces the election of term ${message.term} unasked`);
}

/** A new leader must have been sent the votes of a majority in each half of its configuration. */
function checkVotes({ id, raft }: Host, mail: Mailbox): void {
  const hasVoted = (voter: number): boolean =>
    voter === id ||
    has(mail, (one) => {
      const isVote = one.kind === "vote-response" && one.granted && !one.preVote;
      return isVote && one.from === voter && one.term === raft.term;
    });
  if (isQuorum(raft.log.members, hasVoted)) return;
  fail("election-safety", `${id} leads term ${raft.term} without a majority of votes`);
}

function has(mail: Mailbox, isWanted: (message: Message) => boolean): boolean {
  return [...mail.values()].some((input) => input.kind === "received" && isWanted(input.message));
}

/** Counts without the core's `isMajority`, so that a bug in there can't hide itself. */
function isQuorum({ voters, outgoing }: Voters, agrees: (id: number) => boolean): boolean {
  return [voters, outgoing].every(
    (half) => half.length === 0 || 2 * half.filter(agrees).length > half.length,
  );
}

/** The members of a log and of a snapshot are those of the last entry with any (members-1, -2). */
function checkMembers({ log, snapshot, config }: Raft, { committed }: History): void {
  const upTo = (index: number): Members => lastMembers(committed.slice(0, index), config.members);
  if (differ(log.members, lastMembers(log.entries, upTo(log.startIndex)))) {
    fail("members", `${config.id} has other members than its log`);
  }
  if (snapshot !== undefined && differ(snapshot.members, upTo(snapshot.index))) {
    fail("members", `the snapshot of ${config.id} has the members of another index`);
  }
}

function differ(one: Members, other: Members): boolean {
  return one !== other && membersText(one) !== membersText(other);
}

function lastMembers(entries: readonly WithMembers[], before: Members): Members {
  return entries.findLast(({ members }) => members !== undefined)?.members ?? before;
}

/**
 * If all servers restarted now, none could be elected without the last committed entry. While the
 * members change, this takes the place of "on a majority of disks".
 */
function checkDisks(hosts: readonly Host[], { committed }: History): void {
  const disks = hosts.map(({ disk }) => recover(disk));
  // Each log's last term and index as one number, which orders the logs as §5.4.1 does.
  const ends = disks.map(({ start, entries }) => entries.at(-1) ?? start);
  const ranks = ends.map(({ term, index }) => term * 2 ** 20 + index);
  for (const [at, { start, entries, snapshot }] of disks.entries()) {
    const offset = committed.length - start.index - 1;
    if (offset < 0 || entries[offset]?.term === committed.at(-1)?.term) continue;
    const { id, members: founders } = (hosts[at] as Host).raft.config;
    const members = lastMembers(entries, snapshot?.members ?? founders);
    const grants = (voter: number): boolean => Number(ranks[at]) >= Number(ranks[voter - 1]);
    if (!isVoter(members, id) || !isQuorum(members, grants)) continue;
    fail("durable-majority", `a restart could elect ${id} without entry ${committed.length}`);
  }
}
