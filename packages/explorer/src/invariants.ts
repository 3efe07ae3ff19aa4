/** The invariants of a cluster (paper Fig. 3). */

import type { Entry, Index, Message, NodeId, RaftEvent, Term } from "@holdfast/raft";
import { majorityOf } from "@holdfast/raft";
import { entryAt } from "./disk.ts";
import type { Past, ServerState, World } from "./world.ts";

/**
 * - `core`: an assertion of the core failed, or `checkState` or `checkStep` did.
 * - `promise`: a message left before what it promises was on disk (thesis §3.8).
 * - `durable-majority`: a committed entry is not on the disks of a majority.
 * - The others are the properties of Fig. 3.
 */
export type Invariant =
  | "core"
  | "promise"
  | "durable-majority"
  | "election-safety"
  | "log-matching"
  | "leader-completeness"
  | "state-machine-safety";

/** A broken invariant. */
export interface Violation {
  readonly invariant: Invariant;
  /** A sentence with the servers, terms and entries involved. */
  readonly detail: string;
}

type Running = Pick<ServerState, "raft">;
type Sender = Pick<ServerState, "raft" | "disk">;

/** The first invariant that this world breaks. */
export function brokenIn(world: World): Violation | undefined {
  const { servers, past } = world;
  return (
    mismatchedLogs(servers) ?? incompleteLeader(servers, past) ?? missingMajority(servers, past)
  );
}

/** Log Matching: if two logs have the same entry, they are equal up to that entry (§5.3). */
export function mismatchedLogs(servers: readonly Running[]): Violation | undefined {
  for (let a = 1; a < servers.length; a++) {
    for (let b = 0; b < a; b++) {
      const one = servers[a]?.raft.log.entries ?? [];
      const other = servers[b]?.raft.log.entries ?? [];
      const at = matchAfterConflict(one, other);
      if (at !== 0) {
        const detail = `logs of ${b + 1} and ${a + 1} match at ${at} but not before`;
        return { invariant: "log-matching", detail };
      }
    }
  }
  return undefined;
}

function matchAfterConflict(one: readonly Entry[], other: readonly Entry[]): number {
  const first = other[0]?.index ?? 0;
  let hasConflict = false;
  for (const { index, term } of one) {
    // The other log may have compacted this entry, or end before it.
    if (index < first || index >= first + other.length) continue;
    const isSame = term === other[index - first]?.term;
    if (isSame && hasConflict) return index;
    if (!isSame) hasConflict = true;
  }
  return 0;
}

/** Leader Completeness: the leader of a later term has every committed entry (§5.4). */
export function incompleteLeader(servers: readonly Running[], past: Past): Violation | undefined {
  for (const { raft } of servers) {
    if (raft.role.kind !== "leader") continue;
    for (const [at, { term, during }] of past.committed.entries()) {
      if (during >= raft.term || at + 1 < raft.log.startIndex || raft.log.matches(at + 1, term))
        continue;
      const id = raft.config.id;
      const detail = `${id} leads term ${raft.term} without ${at + 1}^${term}, committed in ${during}`;
      return { invariant: "leader-completeness", detail };
    }
  }
  return undefined;
}

/** A committed entry stays on the disks of a majority. */
function missingMajority(servers: readonly ServerState[], past: Past): Violation | undefined {
  for (const [at, { term }] of past.committed.entries()) {
    let count = 0;
    for (const { disk } of servers) if (entryAt(disk, at + 1)?.term === term) count++;
    if (count >= majorityOf(servers.length)) continue;
    const detail = `committed ${at + 1}^${term} is on ${count} disks`;
    return { invariant: "durable-majority", detail };
  }
  return undefined;
}

/** Election Safety: at most one election is won in a term (§5.2). */
export function secondLeader(past: Past, id: NodeId, event: RaftEvent): Violation | undefined {
  if (event.kind !== "became-leader") return undefined;
  const first = past.leaders[event.term];
  if (first === undefined) return undefined;
  return { invariant: "election-safety", detail: `${first} and ${id} led term ${event.term}` };
}

/** State Machine Safety: all servers apply the same entry at an index (Fig. 3). */
export function secondEntry(past: Past, id: NodeId, entry: Entry): Violation | undefined {
  const first = past.committed[entry.index - 1];
  if (first === undefined || first.term === entry.term) return undefined;
  const detail = `${id} commits ${entry.index}^${entry.term} after ${entry.index}^${first.term}`;
  return { invariant: "state-machine-safety", detail };
}

/** A violation if `message` leaves before its promise is on the sender's disk (thesis §3.8). */
export function brokenPromise(message: Message, sender: Sender): Violation | undefined {
  const { disk } = sender;
  const { term, vote } = disk.hardState;
  const { from, to, kind } = message;
  let isKept = term >= message.term;
  if (kind === "vote-request" && !message.preVote && term === message.term) {
    isKept = vote === from;
  } else if (kind === "vote-response" && !message.preVote && message.granted) {
    isKept = term > message.term || (term === message.term && vote === to);
  } else if (kind === "append-response" && message.accepted) {
    isKept = isKept && isOnDisk(message.index, message.term, sender);
  } else if (kind === "snapshot-response") {
    isKept = isKept && isOnDisk(message.matchIndex, message.term, sender);
  }
  return isKept ? undefined : { invariant: "promise", detail: `${kind} from ${from} to ${to}` };
}

/**
 * Whether the disk has the entry at `index` that the sender acknowledges to the leader of `term`.
 * The message doesn't name the entry's term, so that comes from the log in memory. If that log has
 * compacted the entry, or a later leader may have replaced it, any entry at `index` counts.
 */
function isOnDisk(index: Index, term: Term, { raft, disk }: Sender): boolean {
  if (index <= Math.max(disk.start.index, disk.snapshot?.index ?? 0)) return true;
  const stored = entryAt(disk, index);
  if (stored === undefined) return false;
  return raft.term > term || index < raft.log.startIndex || raft.log.matches(index, stored.term);
}
