/**
 * Invariants of a whole cluster: the five properties of Fig. 3, and that no message promises
 * anything that is not on disk yet (thesis §3.8).
 */

import {
  assert,
  type Entry,
  type HardState,
  type Index,
  isMajority,
  type Members,
  type Message,
  membersOf,
  NO_NODE,
  type NodeId,
  type Raft,
  type RaftEvent,
  type Term,
  type Voters,
} from "@holdfast/raft";

/** What would be left on a node's disk if it lost power now. */
export interface DurableState {
  readonly hardState: HardState;
  /** Last index that the newest durable snapshot covers; 0 without a snapshot. */
  readonly snapshotIndex: Index;
  readonly lastIndex: Index;
  /** The entry at `index`; undefined if the log on disk doesn't have it. */
  entryAt(index: Index): Entry | undefined;
}

interface Placed {
  readonly entry: Entry;
  /** Term of the entry before it. */
  readonly before: Term;
}

/** Terms must be below this: index and term are packed into one map key. */
const TERMS_MAX = 2 ** 20;

/**
 * Checks a cluster from outside. Call it with everything that the nodes do; it throws
 * `InvariantError` at the first violation. Crashed nodes and former leaders count too.
 */
export class ClusterInvariants {
  readonly #placeOf: (id: NodeId) => number;
  /** Every configuration that a leader has appended, and before them the founders. */
  readonly #configurations: ({ readonly index: Index } & Voters)[];
  /** The committed configurations, oldest first. */
  readonly #committedMembers: { readonly index: Index; readonly members: Members }[];
  /** Every entry that any node has applied, by index. */
  readonly committed: Map<Index, Entry> = new Map();
  /** The lowest term in which a node is known to have applied the entry, by index. */
  readonly #committedIn = new Map<Index, Term>();
  readonly #leaders = new Map<Term, NodeId>();
  readonly #placed = new Map<number, Placed>();
  /** The nodes that a leader has asked to take over, with its term. */
  readonly #asked = new Set<string>();

  /**
   * `nodes` may take part, and the cluster starts with `members`. `placeOf` says which disk a node
   * has, from 1: by default, those of `nodes` in their order.
   */
  constructor(
    nodes: readonly NodeId[],
    members: Members = membersOf(nodes),
    placeOf: (id: NodeId) => number = (id) => nodes.indexOf(id) + 1,
  ) {
    this.#placeOf = placeOf;
    this.#configurations = [{ index: 0, ...members }];
    this.#committedMembers = [{ index: 0, members }];
  }

  /** A node has reported an event; `raft` is its state after the event. */
  happened(raft: Raft, event: RaftEvent): void {
    if (event.kind === "became-leader") this.#elected(raft, event.term);
    else if (event.kind === "appended") this.#appended(raft, event.first, event.last);
    else if (event.kind === "members-changed") this.#configurations.push(event);
    else if (event.kind === "compacted") this.#compacted(raft);
  }

  /**
   * A node in `term` passes `entry` to its state machine. `disks` has the disks of all nodes,
   * in their order.
   */
  applied(entry: Entry, term: Term, disks: readonly DurableState[]): void {
    // State Machine Safety (Fig. 3).
    const known = this.committed.get(entry.index);
    assert(known === undefined || isSame(known, entry), "cluster: two commands at one index");
    const since = this.#committedIn.get(entry.index);
    if (since === undefined || term < since) this.#committedIn.set(entry.index, term);
    // Check only the first time: later, allowed damage may have destroyed some of the copies.
    if (known !== undefined) return;
    this.committed.set(entry.index, entry);
    assert(this.#isOnMajority(entry, disks), "cluster: committed without a majority of disks");
    const { index, members } = entry;
    if (members !== undefined) this.#committedMembers.push({ index, members });
  }

  /**
   * Committed means durable on a majority, of the members at that entry or of later ones: a leader
   * counts by the newest configuration in its log.
   */
  #isOnMajority(entry: Entry, disks: readonly DurableState[]): boolean {
    const hasEntry = (id: NodeId): boolean => {
      const disk = disks[this.#placeOf(id) - 1];
      return disk !== undefined && holds(disk, entry);
    };
    const newest = this.#committedMembers.at(-1)?.index ?? 0;
    return this.#configurations.some(
      (members) => members.index >= newest && isMajority(members, hasEntry),
    );
  }

  /**
   * A message leaves a node whose disk is in this state (thesis §3.8). `leader` is the receiver's
   * state, used to compare an acknowledgment with the leader's log.
   */
  left(message: Message, disk: DurableState, leader: Raft | undefined): void {
    const { hardState } = disk;
    assert(message.term <= hardState.term, "cluster: a term left before it was on disk");
    const isCurrent = message.term === hardState.term;
    this.#checkTransfer(message);
    if (message.kind === "vote-request" && !message.preVote && isCurrent) {
      assert(hardState.vote === message.from, "cluster: a candidate's own vote is not on disk");
    } else if (message.kind === "vote-response" && message.granted && !message.preVote) {
      assert(
        !isCurrent || hardState.vote === message.to,
        "cluster: a vote left before it was on disk",
      );
    } else if (message.kind === "append-response" && message.accepted && isCurrent) {
      acknowledged(message.index, message.term, disk, leader);
    } else if (message.kind === "snapshot-response" && message.installed && isCurrent) {
      acknowledged(message.matchIndex, message.term, disk, leader);
    }
  }

  /** Only a node that the leader has asked may say so in its vote requests (transfer-5). */
  #checkTransfer(message: Message): void {
    if (message.kind === "timeout-now") this.#asked.add(`${message.to} ${message.term}`);
    if (message.kind !== "vote-request" || !message.forced) return;
    const isAsked = this.#asked.has(`${message.from} ${message.term - 1}`);
    assert(isAsked, "cluster: a candidate overrides a leader that didn't ask it to");
  }

  #elected(raft: Raft, term: Term): void {
    // Election Safety (Fig. 3).
    const other = this.#leaders.get(term) ?? NO_NODE;
    const { id } = raft.config;
    assert(other === NO_NODE || other === id, "cluster: two leaders in one term");
    assert(other === NO_NODE, "cluster: a term is led twice");
    this.#leaders.set(term, id);
    // Leader Completeness (Fig. 3): the leader has everything committed in earlier terms. A late
    // vote can elect a leader for a term that the others have left already. Such a leader may lack
    // what was committed after its term.
    const { log } = raft;
    for (const [index, entry] of this.committed) {
      if (index <= log.startIndex || (this.#committedIn.get(index) ?? term) >= term) continue;
      assert(index <= log.lastIndex, "cluster: a leader lacks a committed entry");
      // The content of an unloaded entry is compared when it is appended elsewhere, or applied.
      const isEqual =
        index > log.unloadedTo ? isSame(log.at(index), entry) : log.matches(index, entry.term);
      assert(isEqual, "cluster: a leader differs in a committed entry");
    }
  }

  /** The snapshot that replaces the log has the members as of its index (members-2). */
  #compacted({ snapshot }: Raft): void {
    if (snapshot === undefined) return;
    const { index, members } = snapshot;
    const expected = this.#committedMembers.findLast((one) => one.index <= index)?.members;
    const isRight = votesIn(members) === votesIn(expected);
    assert(isRight, "cluster: a snapshot has the members of another index");
  }

  /**
   * Log Matching (Fig. 3): index and term identify an entry in every log, and also the entry before
   * it. By induction, the logs are equal up to there.
   */
  #appended({ log }: Raft, first: Index, last: Index): void {
    // Entries that were truncated or compacted since the event are gone.
    const from = Math.max(first, log.startIndex + 1);
    for (let index = from; index <= Math.min(last, log.lastIndex); index++) {
      const entry = log.at(index);
      assert(entry.term < TERMS_MAX, "cluster: too many terms to watch");
      const key = index * TERMS_MAX + entry.term;
      const before = log.termAt(index - 1);
      const known = this.#placed.get(key);
      if (known === undefined) {
        this.#placed.set(key, { entry, before });
        continue;
      }
      assert(isSame(known.entry, entry), "cluster: two entries of one index and term");
      assert(known.before === before, "cluster: logs differ before an equal entry");
    }
  }
}

function votesIn(members: Voters | undefined): string {
  return `${members?.voters} ${members?.outgoing}`;
}

/** The disk has what is acknowledged, and the leader has the same entry there. */
function acknowledged(
  index: Index,
  term: Term,
  disk: DurableState,
  leader: Raft | undefined,
): void {
  const isHeld = index <= Math.max(disk.lastIndex, disk.snapshotIndex);
  assert(isHeld, "cluster: acknowledged before it was on disk");
  const entry = disk.entryAt(index);
  const isLeading = leader?.role.kind === "leader" && leader.term === term;
  if (!isLeading || entry === undefined || index <= leader.log.startIndex) return;
  assert(entry.term === leader.log.termAt(index), "cluster: acknowledged what the leader lacks");
}

function holds(disk: DurableState, entry: Entry): boolean {
  if (entry.index <= disk.snapshotIndex) return true;
  const found = disk.entryAt(entry.index);
  return found !== undefined && isSame(found, entry);
}

function isSame(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  const isAlike =
    a.index === b.index && a.term === b.term && a.time === b.time && a.kind === b.kind;
  if (!isAlike || a.data.length !== b.data.length) return false;
  if (a.data === b.data) return true;
  for (let at = 0; at < a.data.length; at++) if (a.data[at] !== b.data[at]) return false;
  return true;
}
