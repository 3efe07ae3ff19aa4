/**
 * The moves of the coarse search. A move gives one server a stimulus, and then lets disks and
 * messages run until all is quiet. So one move can be a whole election or change of members.
 */

import { type Input, membersOf, NO_NODE, type NodeId } from "@holdfast/raft";
import { COMMAND } from "../scope.ts";
import type { History, Mailbox } from "./checks.ts";
import { Host, type Stimulus } from "./host.ts";

/** One state of a cluster. It never changes, so that many states can share their servers. */
export interface Cluster {
  readonly ids: readonly NodeId[];
  readonly hosts: readonly Host[];
  readonly mail: readonly Mailbox[];
  readonly past: History;
}

export interface Move {
  readonly id: NodeId;
  readonly stimulus: Stimulus;
  /** How unusual the move is without its deviations, from 1. */
  readonly cost: number;
  /** Before a timeout, the others get the hint that the leader is down, instead of silence. */
  readonly isHinted?: boolean;
  /** A deviation: only these servers take part, as in a partition. */
  readonly group?: readonly NodeId[] | undefined;
  /** A deviation: the disk of this server waits. */
  readonly slow?: NodeId | undefined;
  /** A deviation: the move ends after this many rounds, and the messages in flight are late. */
  readonly rounds?: number | undefined;
}

export const PROPOSAL: Input = { kind: "propose", commands: [COMMAND] };

/** All servers have empty disks. The first are voters, and the `spares` can be added later. */
export function newCluster(voters: number, spares: number): Cluster {
  const ids = Array.from({ length: voters + spares }, (_, at) => at + 1);
  const founders = membersOf(ids.slice(0, voters));
  const hosts = ids.map((id) => Host.start(id, founders));
  const past = { leaders: [], committed: [], crashes: 0 };
  return { ids, hosts, mail: ids.map(() => new Map()), past };
}

/** All moves without deviations. */
export function movesOf({ ids, hosts, mail, past }: Cluster): readonly Move[] {
  const readId = past.committed.length;
  return hosts.flatMap((host, at): Move[] => {
    const { id, leader, raft } = host;
    const moves = ownStimuli(host).map((stimulus): Move => ({ id, stimulus, cost: 1 }));
    for (const stimulus of mail[at]?.values() ?? []) moves.push({ id, stimulus, cost: 3 });
    if (leader !== NO_NODE) {
      moves.push({ id: leader, stimulus: { kind: "read", id: readId, from: id }, cost: 1 });
      moves.push({ id, stimulus: "timeout", cost: 2, isHinted: true });
    }
    return raft.role.kind === "leader" ? [...moves, ...leaderMoves(id, ids, readId)] : moves;
  });
}

function ownStimuli({ raft, pending: [write] }: Host): readonly Stimulus[] {
  const stimuli: Stimulus[] = ["timeout"];
  if (raft.term > 0) stimuli.push("crash");
  if (write !== undefined && (write.snapshot || write.truncateFrom > 0)) stimuli.push("tear");
  // A driver must make the node's term durable before a snapshot (local-reads-4).
  const isTermSaved = raft.durableTerm === raft.term;
  if (isTermSaved && raft.applied > (raft.snapshot?.index ?? 0)) stimuli.push("snapshot");
  return stimuli;
}

function leaderMoves(id: NodeId, ids: readonly NodeId[], readId: number): readonly Move[] {
  const transfers = ids.filter((to) => to !== id).map((to): Input => ({ kind: "transfer", to }));
  const stimuli: Stimulus[] = ["heartbeat", PROPOSAL, { kind: "read", id: readId }, ...transfers];
  const moves = stimuli.map((stimulus): Move => ({ id, stimulus, cost: 1 }));
  for (const voters of subsetsOf(ids)) {
    const change = { kind: "change-members", voters, learners: [], nodes: [] } as const;
    const learners = ids.filter((one) => !voters.includes(one));
    moves.push({ id, stimulus: change, cost: 1 });
    if (learners.length > 0) moves.push({ id, stimulus: { ...change, learners }, cost: 2 });
  }
  return moves;
}

/** All subsets except the empty one, beginning with the whole set. */
export function subsetsOf(ids: readonly NodeId[]): readonly (readonly NodeId[])[] {
  const all = 2 ** ids.length - 1;
  return Array.from({ length: all }, (_, at) => ids.filter((_id, bit) => ((all - at) >> bit) & 1));
}
