/**
 * The complete state of a node, as plain data that can be copied and compared (paper Fig. 2,
 * Fig. 4).
 */

import { assert } from "./assert.ts";
import { makeConfig, type RaftConfig } from "./config.ts";
import type { ChunkRequest, ConfirmedRead, SnapshotChunk } from "./effects.ts";
import type { Entry } from "./entry.ts";
import {
  type HardState,
  type Index,
  isCount,
  NO_NODE,
  type NodeId,
  type SnapshotMeta,
  type Term,
} from "./entry.ts";
import type { RaftEvent } from "./event.ts";
import { Log, type Unloaded } from "./log.ts";
import { votersOf } from "./membership.ts";
import type { Message, VoteRequest } from "./message.ts";
import type { Progress } from "./progress.ts";
import { isVoter } from "./quorum.ts";
import { nextWord, seedWord } from "./random.ts";

/** A snapshot that is being received from the leader (§7). */
export interface Incoming {
  readonly from: NodeId;
  readonly term: Term;
  readonly meta: SnapshotMeta;
  /** Bytes received so far. */
  offset: number;
  /** `seq` of the latest request, which the next answer repeats. */
  seq: number;
  /** All chunks have arrived, and the driver is checking them. */
  checking: boolean;
}

export interface Follower {
  readonly kind: "follower";
  /**
   * The leader, known from an append-request or snapshot-request of this term (A11). Until then
   * {@link NO_NODE}.
   */
  leader: NodeId;
  /** When the last message from the leader arrived, in ms. -Infinity before the first. */
  heardAt: number;
  electionAt: number;
  incoming: Incoming | undefined;
}

export interface PreCandidate {
  readonly kind: "pre-candidate";
  /** Voters that granted a pre-vote in this term. Kept when the pre-vote is repeated. */
  readonly granted: NodeId[];
  readonly refused: NodeId[];
  /**
   * Votes from an election in this term that timed out. The node is still in that term, so votes
   * that arrive late count too. Empty if there was no election.
   */
  readonly votes: NodeId[];
  /** How many lost requests may still be sent again. */
  resends: number;
  electionAt: number;
  /** Continues if the leader is heard again: perhaps only the connection was lost. */
  readonly incoming: Incoming | undefined;
}

export interface Candidate {
  readonly kind: "candidate";
  /** Includes this node only once its vote for itself is durable. */
  readonly granted: NodeId[];
  readonly refused: NodeId[];
  /** The voters that were asked. After a pre-vote these are the ones that granted it. */
  readonly asked: NodeId[];
  /** How many lost requests may still be sent again. */
  resends: number;
  electionAt: number;
  /** The leader has handed over to this node. */
  readonly forced: boolean;
}

/** The transport has said that the leader of this term is down. It may be wrong (failover-1). */
export interface Suspicion {
  /** The leader, and when it was last heard, in ms. A pre-candidate's role has neither. */
  readonly leader: NodeId;
  readonly heardAt: number;
  /** When this node next asks for pre-votes, in ms. */
  turnAt: number;
  /** From the start of a round to this node's turn. */
  readonly placeMs: number;
  /** The time in which all voters have a turn. Doubles with each turn of this node. */
  roundMs: number;
  /** The pre-votes that this node has granted meanwhile, the last one of each node. */
  granted: readonly VoteRequest[];
}

/** The transport has reported `peer` as unreachable at this time, in ms. */
interface Loss {
  readonly peer: NodeId;
  readonly at: number;
}

/** A leadership transfer that is under way (thesis §3.10). */
export interface Transfer {
  readonly to: NodeId;
  /** When the leader gives up, in ms. */
  until: number;
  /** When `to` was last told to take over, in ms. -Infinity before that. */
  sentAt: number;
}

/** A read that a majority has not confirmed yet (thesis §6.4). */
export interface WaitingRead {
  readonly id: number;
  /** Everything that the reader must see is committed up to here (reads-1). */
  readonly index: Index;
  /** `seq` of the last request before it arrived. Only answers to later ones confirm it. */
  readonly after: number;
}

export interface Leader {
  readonly kind: "leader";
  /**
   * Everybody else who receives the log, sorted by id. Also removed members that don't know yet.
   */
  readonly peers: Progress[];
  /** `seq` of the last append-request or snapshot-request. */
  seq: number;
  /** The index of its first entry. All that earlier leaders have committed is before it. */
  readonly firstIndex: Index;
  quorumCheckAt: number;
  /** Bytes of uncommitted entries of this term. */
  uncommittedBytes: number;
  /** Log time, in ms with a fraction (log-time-2). */
  time: number;
  /** Undefined unless leadership is being handed over. */
  transfer: Transfer | undefined;
  /** When the last transfer failed, in ms. -Infinity if none has. */
  failedTransferAt: number;
  /** The voters to hand over to, the best first. Undefined until a tick names some. */
  successors?: readonly NodeId[] | undefined;
}

export type Role = Follower | PreCandidate | Candidate | Leader;

/** A write that the driver hasn't reported yet, and what will be durable with it. */
export interface WriteInFlight {
  readonly seq: number;
  /**
   * The log is durable up to here once this write is. Lowered if the log is truncated in the
   * meantime (B15).
   */
  last: Index;
  readonly term: Term;
  readonly vote: NodeId;
  /** The index of the received snapshot that it installs; 0 if there is none. */
  readonly snapshot: Index;
  /** When the driver got it, in ms. */
  readonly since: number;
}

/** The effects of the steps since the last `takeEffects`. */
export interface Outbox {
  send: Message[];
  /** Messages that must wait for the next write. */
  afterWrite: Message[];
  truncateFrom: Index;
  snapshot: SnapshotMeta | undefined;
  restore: SnapshotMeta | undefined;
  compactTo: Index;
  sendChunks: ChunkRequest[];
  keepChunks: SnapshotChunk[];
  reads: ConfirmedRead[];
  failedReads: number[];
  events: RaftEvent[];
}

export interface Raft {
  /** Constant, except that a node without members may get another id with them. */
  config: RaftConfig;
  term: Term;
  vote: NodeId;
  /**
   * Whether this node, since its last start, has begun an election in this term, and has neither
   * won it nor heard the winner. Only then do votes count (elections-2). A node that led the term
   * and then stepped down, or may have led it before a restart, must not lead it again: it would
   * reuse the numbers of its requests, and after a crash even the indexes of entries that it lost
   * and others have (seed 20010111).
   */
  isElectionOpen: boolean;
  role: Role;
  /**
   * Ends when the leader is heard, when a majority is unreachable, with the term, or at the
   * election timeout.
   */
  suspicion: Suspicion | undefined;
  /** The last report about each peer, while it can matter to a suspicion (failover-5). */
  losses: readonly Loss[];
  readonly log: Log;
  commit: Index;
  /**
   * A voter has said that this node was removed, and by which index; otherwise 0. Only an index
   * after the members in this node's log counts: a voter that is behind must not silence the only
   * node with the complete log (members-9).
   */
  removedAt: Index;
  /** The entries up to here were returned in `Effects.apply`. */
  handed: Index;
  /** The entries up to here were applied, as the driver reported. */
  applied: Index;
  /** The newest snapshot on this node. */
  snapshot: SnapshotMeta | undefined;
  /** The log can be compacted up to here once no peer needs it after a snapshot. */
  compactableTo: Index;
  /** Oldest first. Only a leader has any, except until the next `takeEffects`. */
  readonly reads: WaitingRead[];
  /** The hard state on disk, and the hard state in the last write. */
  durableTerm: Term;
  durableVote: NodeId;
  writtenTerm: Term;
  writtenVote: NodeId;
  /** The entries up to here are part of a write. */
  written: Index;
  readonly inFlight: WriteInFlight[];
  /** `seq` of the last write. */
  writeSeq: number;
  /** The time of the last step, in ms. */
  now: number;
  random: number;
  readonly outbox: Outbox;
}

/** What the driver read from disk. */
export interface Restored {
  readonly hardState: HardState;
  /** The newest valid snapshot. It is at or after the start of the log. */
  readonly snapshot: SnapshotMeta | undefined;
  /** The entry before the first one in `entries`. Index and term are 0 if nothing was compacted. */
  readonly start: { readonly index: Index; readonly term: Term };
  readonly entries: readonly Entry[];
  /** @internal These come between `start` and `entries`. The log then starts at the snapshot. */
  readonly unloaded?: Unloaded | undefined;
  /** Any number. Nodes with the same seed still draw different timeouts. */
  readonly random: number;
}

/** The state of an empty disk. */
export const NOTHING_RESTORED: Restored = {
  hardState: { term: 0, vote: NO_NODE },
  snapshot: undefined,
  start: { index: 0, term: 0 },
  entries: [],
  random: 1,
};

/**
 * Creates a node as it is after a start: a follower that knows no leader. Throws `ConfigError` for
 * an invalid option, and `InvariantError` if the restored state contradicts itself.
 */
export function createRaft(config: RaftConfig, restored: Restored, now: number): Raft {
  checkRestored(restored);
  const { hardState, snapshot, start, entries } = restored;
  const log = new Log(
    {
      ...start,
      // Known only if the log starts at the snapshot. Otherwise its first entry has a time.
      time: snapshot?.index === start.index ? snapshot.time : 0,
      // If the log starts before the snapshot, its entries up to there lead to the same members.
      members: snapshot?.members ?? config.members,
    },
    entries,
    restored.unloaded,
  );
  const base = snapshot?.index ?? 0;
  // A received snapshot can be durable before the hard state with its term. This node has promised
  // nothing in that term, so its vote is free.
  const isBehind = log.lastTerm > hardState.term;
  const raft: Raft = {
    config: makeConfig(config),
    term: isBehind ? log.lastTerm : hardState.term,
    vote: isBehind ? NO_NODE : hardState.vote,
    isElectionOpen: false,
    role: makeFollower(NO_NODE, Number.NEGATIVE_INFINITY, now),
    suspicion: undefined,
    losses: [],
    log,
    commit: base,
    removedAt: 0,
    handed: base,
    applied: base,
    snapshot,
    compactableTo: 0,
    reads: [],
    durableTerm: hardState.term,
    durableVote: hardState.vote,
    writtenTerm: hardState.term,
    writtenVote: hardState.vote,
    written: log.lastIndex,
    inFlight: [],
    writeSeq: 0,
    now,
    random: seedWord(restored.random, config.id),
    outbox: emptyOutbox(),
  };
  raft.role = makeFollower(NO_NODE, Number.NEGATIVE_INFINITY, firstElectionAt(raft));
  return raft;
}

/** When a node that has just started holds its first election. A single node starts one at once. */
export function firstElectionAt(raft: Raft): number {
  const isSingle = votersOf(raft.log.members).length === 1 && isElectable(raft);
  return isSingle ? raft.now : nextElectionAt(raft);
}

function checkRestored({ hardState, snapshot, start, entries, unloaded }: Restored): void {
  assert(isCount(hardState.term), "restore: term");
  assert(isCount(hardState.vote), "restore: vote");
  assert(isCount(start.index) && isCount(start.term), "restore: start");
  assert((start.index === 0) === (start.term === 0), "restore: index 0 and term 0 go together");
  const last = start.index + entries.length;
  const lastTerm = entries.at(-1)?.term ?? start.term;
  const knownTerm = Math.max(hardState.term, snapshot?.term ?? 0);
  assert(lastTerm <= knownTerm, "restore: entries from a later term than the hard state");
  const isAtSnapshot = start.index === (snapshot?.index ?? 0);
  assert(unloaded === undefined || isAtSnapshot, "restore: unloaded entries before the snapshot");
  if (snapshot === undefined) {
    assert(start.index === 0, "restore: compacted log without a snapshot");
    return;
  }
  assert(snapshot.index >= start.index, "restore: gap between snapshot and log");
  assert(snapshot.index <= last, "restore: log ends before the snapshot");
  const term =
    snapshot.index === start.index ? start.term : entries[snapshot.index - start.index - 1]?.term;
  assert(snapshot.term === term, "restore: log disagrees with the snapshot");
}

export function emptyOutbox(): Outbox {
  return {
    send: [],
    afterWrite: [],
    truncateFrom: 0,
    snapshot: undefined,
    restore: undefined,
    compactTo: 0,
    sendChunks: [],
    keepChunks: [],
    reads: [],
    failedReads: [],
    events: [],
  };
}

export function makeFollower(leader: NodeId, heardAt: number, electionAt: number): Follower {
  return { kind: "follower", leader, heardAt, electionAt, incoming: undefined };
}

/** Whether this node is a voter, and so can be elected. */
export function isElectable({ log, config, removedAt }: Raft): boolean {
  return isVoter(log.members, config.id) && removedAt <= log.membersIndex;
}

/** The time of the next election, drawn again each time so that split votes end (§5.2). */
export function nextElectionAt(raft: Raft): number {
  raft.random = nextWord(raft.random);
  const { electionTimeoutMs, electionTimeoutMaxMs } = raft.config;
  return raft.now + electionTimeoutMs + (raft.random % (electionTimeoutMaxMs - electionTimeoutMs));
}

/** The leader that this node knows, which may be itself, or {@link NO_NODE}. */
export function leaderOf(raft: Raft): NodeId {
  if (raft.role.kind === "leader") return raft.config.id;
  return raft.role.kind === "follower" ? raft.role.leader : NO_NODE;
}

export function peerOf(leader: Leader, id: NodeId): Progress | undefined {
  for (const peer of leader.peers) if (peer.id === id) return peer;
  return undefined;
}

/**
 * The last entry that the leader may send to this peer. A node without a vote in the newest
 * configuration gets only committed entries. Otherwise its log could be ahead of all voters, and
 * nobody could be elected though a majority is up (members-11). An unloaded entry must wait until
 * the driver has read it.
 */
export function sendableIndex({ log, commit }: Raft, { hasVote, next }: Progress): Index {
  const last = hasVote ? log.lastIndex : commit;
  return next > log.unloadedTo ? last : Math.min(last, log.loadedUpTo(next));
}

/** Whether the current term and vote are on disk. */
export function isHardStateDurable(raft: Raft): boolean {
  return raft.durableTerm === raft.term && raft.durableVote === raft.vote;
}
