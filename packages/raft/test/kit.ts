/**
 * A server for tests of the core: give it a past, pass it messages, and look at its effects. The
 * test does the work of the driver.
 */

import assert from "node:assert/strict";
import { CORE, type Core, type Disk, Server, startRaft } from "@holdfast/explorer";
import {
  checkState,
  deadlineOf,
  type Effects,
  type Entry,
  type Index,
  type Input,
  type Members,
  type Message,
  makeConfig,
  membersOf,
  NO_NODE,
  type NodeId,
  type Progress,
  type Raft,
  type RaftConfig,
  type RaftEvent,
  type Role,
  type StepResult,
  type Term,
} from "@holdfast/raft";
import { appendRequest, appendResponse, voteResponse } from "./messages.ts";

export type Overrides = Partial<Omit<RaftConfig, "id" | "members">>;
export type LeaderRole = Extract<Role, { kind: "leader" }>;

/** Raft as in the paper, without the extensions of the thesis, and with round numbers. */
export const PAPER: Overrides = {
  electionTimeoutMs: 100,
  electionTimeoutMaxMs: 200,
  heartbeatMs: 20,
  retransmitMs: 50,
  commitIndexDelayMs: 0,
  preVote: false,
  checkQuorum: false,
  noop: false,
  trailingEntries: 0,
};

/** The state in which a test starts. */
export interface Past {
  /** Default 1. */
  readonly id?: NodeId;
  /** Number of voters; their ids are 1, 2, ... Default 3. */
  readonly voters?: number;
  /** Default: the last term in the log. */
  readonly term?: Term;
  readonly vote?: NodeId;
  /** The terms of the entries after `start`. */
  readonly log?: readonly Term[];
  /** The log starts after this entry, and a snapshot covers everything up to it. */
  readonly start?: { readonly index: Index; readonly term: Term };
  /** The leader (node 2) has reported this commit index. */
  readonly commit?: Index;
  /** Changes to {@link PAPER}. */
  readonly config?: Overrides;
  readonly seed?: number;
}

export class Bench extends Server {
  now = 0;
  /** Everything that the state machine was given since the last start. */
  readonly applied: Entry[] = [];
  readonly events: RaftEvent[] = [];
  /** The index of each confirmed read, or `failed`, by its id. */
  readonly reads = new Map<number, Index | "failed">();
  readonly #seed: number;

  constructor(past: Past = {}, core: Core = CORE) {
    const { id = 1, voters = 3, log = [], start = { index: 0, term: 0 }, seed = 1 } = past;
    const members = membersUpTo(voters);
    const config = makeConfig({ ...PAPER, ...past.config, id, members });
    const term = past.term ?? Math.max(start.term, ...log);
    const disk: Disk = {
      hardState: { term, vote: past.vote ?? NO_NODE },
      snapshot: start.index === 0 ? undefined : { ...start, time: 0, members },
      start,
      entries: entriesOf(start.index + 1, log),
    };
    super(startRaft(config, disk, seed, 0), disk, [], core);
    this.#seed = seed;
    if (past.commit !== undefined && past.commit > start.index) this.#commit(past.commit);
  }

  #commit(commit: Index): void {
    const { log, term } = this.raft;
    const prev = { prevIndex: log.lastIndex, prevTerm: log.lastTerm };
    this.receive(
      appendRequest({ from: this.id === 2 ? 1 : 2, to: this.id, term, commit, ...prev }),
    );
    this.settle();
    assert.equal(this.raft.commit, commit, "bench: the past did not commit");
  }

  get id(): NodeId {
    return this.raft.config.id;
  }

  get role(): Role {
    return this.raft.role;
  }

  get leader(): LeaderRole {
    const { role } = this.raft;
    assert.ok(role.kind === "leader", `a ${role.kind}, not a leader`);
    return role;
  }

  /** A leader's progress for a peer. */
  peer(id: NodeId): Progress {
    const found = this.leader.peers.find((peer) => peer.id === id);
    assert.ok(found, `no peer ${id}`);
    return found;
  }

  override step(input: Input): StepResult {
    const { snapshot } = this.raft;
    const result = super.step(input, this.now);
    checkState(this.raft);
    // The application has stored its snapshot before it reports it.
    if (input.kind === "snapshot-taken" && this.raft.snapshot !== snapshot) {
      this.disk = { ...this.disk, snapshot: this.raft.snapshot };
    }
    return result;
  }

  /** Steps a message that must be accepted. */
  receive(message: Message): void {
    const result = this.step({ kind: "received", message });
    assert.ok(result.ok, `refused: ${result.ok ? "" : result.detail}`);
  }

  /** Steps a message that must be refused, and returns the reason. */
  refused(message: Message): string {
    const result = this.step({ kind: "received", message });
    assert.ok(!result.ok, `${message.kind} was not refused`);
    return `${result.reason}: ${result.detail}`;
  }

  propose(...texts: readonly string[]): StepResult {
    return this.step({ kind: "propose", commands: texts.map(bytesOf) });
  }

  /** The application has taken a snapshot. Default: as of the last applied entry. */
  compact(index: Index = this.raft.applied): StepResult {
    return this.step({ kind: "snapshot-taken", index });
  }

  /** Lets time pass, then ticks. */
  later(ms: number): void {
    this.now += ms;
    this.step({ kind: "tick" });
  }

  /** Waits for the deadline, then ticks. */
  timeout(): void {
    assert.ok(Number.isFinite(deadlineOf(this.raft)), "nothing is ever due");
    this.now = Math.max(this.now, deadlineOf(this.raft));
    this.step({ kind: "tick" });
  }

  override take(): Effects {
    const effects = super.take();
    this.applied.push(...effects.apply);
    this.events.push(...effects.events);
    for (const { id, index } of effects.reads) this.#readEnded(id, index);
    for (const id of effects.failedReads) this.#readEnded(id, "failed");
    return effects;
  }

  /** Each read ends once. */
  #readEnded(id: number, end: Index | "failed"): void {
    assert.ok(!this.reads.has(id), `read ${id} has ended twice`);
    this.reads.set(id, end);
  }

  /** Completes at most `count` writes, oldest first. Returns the messages that waited for them. */
  persist(count: number = this.pending.length): readonly Message[] {
    const sent: Message[] = [];
    for (let done = 0; done < count && this.pending.length > 0; done++) {
      const { seq, thenSend } = this.completeWrite();
      sent.push(...thenSend);
      this.step({ kind: "persisted", seq });
    }
    return sent;
  }

  /** Takes effects, writes and applies until there is nothing left to do. Returns all messages. */
  settle(): readonly Message[] {
    const sent: Message[] = [];
    for (let round = 0; round < 100; round++) {
      const effects = this.take();
      sent.push(...effects.send, ...this.persist());
      const isDone = effects.write === undefined && effects.send.length === 0;
      if (this.raft.handed > this.raft.applied) {
        this.step({ kind: "applied", index: this.raft.handed });
      } else if (isDone) return sent;
    }
    throw new Error("bench: the node never settles");
  }

  /** Returns the events so far and clears them. */
  takeEvents(): readonly RaftEvent[] {
    return this.events.splice(0);
  }

  /** Crashes, if it is still up, and starts again from its disk. */
  override restart(): this {
    this.crash();
    super.restart(this.#seed, this.now);
    this.applied.length = 0;
    this.events.length = 0;
    this.reads.clear();
    return this;
  }
}

/** A candidate that has voted for itself on disk and sent its vote requests. */
export function candidate(past: Past = {}): Bench {
  const bench = new Bench(past);
  bench.timeout();
  if (bench.role.kind === "pre-candidate") {
    for (const id of othersOf(bench)) {
      if (bench.role.kind !== "pre-candidate") break;
      const { term } = bench.raft;
      bench.receive(
        voteResponse({
          from: id,
          to: bench.id,
          term,
          preVote: true,
          electionTerm: term + 1,
          granted: true,
        }),
      );
    }
  }
  bench.settle();
  return bench;
}

/** A leader without any responses yet. Its term is one higher than in `past`. */
export function leader(past: Past = {}): Bench {
  const bench = candidate(past);
  for (const id of othersOf(bench)) {
    if (bench.role.kind === "leader") break;
    bench.receive(voteResponse({ from: id, to: bench.id, term: bench.raft.term, granted: true }));
  }
  assert.equal(bench.role.kind, "leader");
  bench.settle();
  bench.takeEvents();
  return bench;
}

/** A leader whose peers (all, or only `peers`) have acknowledged its whole log. */
export function matchedLeader(past: Past = {}, peers?: readonly NodeId[]): Bench {
  const bench = leader(past);
  for (const id of peers ?? othersOf(bench)) acknowledge(bench, id);
  bench.settle();
  bench.takeEvents();
  return bench;
}

/** A response from a peer to the last request: it has everything up to `index`. Default: all. */
export function acknowledge(bench: Bench, from: NodeId, index = bench.raft.log.lastIndex): void {
  const { term, config } = bench.raft;
  const { seq } = bench.leader;
  bench.receive(appendResponse({ from, to: config.id, term, seq, accepted: true, index }));
}

export function othersOf(bench: Bench): readonly NodeId[] {
  const { config, log } = bench.raft;
  return log.members.voters.filter((id) => id !== config.id);
}

export function membersUpTo(count: number): Members {
  return membersOf(Array.from({ length: count }, (_, i) => i + 1));
}

/** Commands with these terms, starting at index `first`. */
export function entriesOf(first: Index, terms: readonly Term[]): readonly Entry[] {
  return terms.map((term, i) => entryOf(first + i, term));
}

export function entryOf(index: Index, term: Term): Entry {
  return { index, term, time: 0, kind: "command", data: bytesOf(`${index}^${term}`) };
}

export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}

/** The terms of all entries in the log, like the rows of boxes in the paper. */
export function termsOf({ raft }: Bench): readonly Term[] {
  return raft.log.entries.map((entry) => entry.term);
}

/** Everything that a message could change, as plain data. Leaves out clocks and events. */
export function pictureOf(raft: Raft): unknown {
  const outbox = { ...raft.outbox, events: [] };
  return structuredClone({ ...raft, log: { ...raft.log }, outbox, now: 0 });
}
