/**
 * A cluster over the bare core: messages, disks, crashes and time. The safety of the cluster is
 * checked in every step.
 */

import assert from "node:assert/strict";
import {
  ClusterInvariants,
  CORE,
  type Core,
  type Disk,
  type DurableState,
  entryAt,
} from "@holdfast/explorer";
import type {
  Effects,
  Index,
  Input,
  Message,
  NodeId,
  SnapshotChunk,
  SnapshotMeta,
  StepResult,
} from "@holdfast/raft";
import { type ChunkRequest, deadlineOf, EMPTY } from "@holdfast/raft";
import { Bench, membersUpTo, type Past } from "./kit.ts";

/** A server of a {@link Cluster}. While it is down, it can't be stepped. */
export class Member extends Bench {
  isUp = true;
  /** Nothing was stepped since the last {@link Cluster.settle}. */
  isSettled = true;
  /** Inputs so far. */
  steps = 0;
  /** Its snapshot can't be read at the moment. */
  isUnreadable = false;
  /** The chunks of an incoming snapshot so far. */
  incoming: Uint8Array = EMPTY;

  override step(input: Input): StepResult {
    assert.ok(this.isUp, `server ${this.id} is down`);
    this.isSettled = false;
    this.steps++;
    return super.step(input);
  }

  override crash(): void {
    super.crash();
    this.isUp = false;
    this.incoming = EMPTY;
  }

  override restart(): this {
    super.restart();
    this.isUp = true;
    return this;
  }
}

export interface ClusterOptions {
  /** Chunks per snapshot. Default 1. */
  readonly snapshotChunks?: number;
  /** Default: the core as it ships. */
  readonly core?: Core;
}

/** More rounds of messages than any test needs. */
const ROUNDS_MAX = 5000;

export class Cluster {
  readonly servers: readonly Member[];
  /** Messages in flight. */
  readonly wire: Message[] = [];
  /** Links `from>to` that lose their messages. */
  readonly cut = new Set<string>();
  /** Links `from>to` whose messages stay in flight. */
  readonly held = new Set<string>();
  /** Servers whose writes stay pending until {@link completeWrite}. */
  readonly slow = new Set<NodeId>();
  /** Fig. 3, and that nothing is promised before it is on disk. */
  readonly invariants: ClusterInvariants;
  /** The test has damaged a snapshot in flight. Otherwise every snapshot must arrive intact. */
  hasDamage = false;
  readonly #snapshotChunks: number;
  #now = 0;

  /** One server for each past. Ids are filled in. By default all servers are voters. */
  constructor(pasts: readonly Past[], { snapshotChunks = 1, core = CORE }: ClusterOptions = {}) {
    const voters = pasts.length;
    this.servers = pasts.map((past, at) => new Member({ voters, ...past, id: at + 1 }, core));
    const ids = this.servers.map(({ id }) => id);
    this.invariants = new ClusterInvariants(ids, membersUpTo(pasts[0]?.voters ?? voters));
    this.#snapshotChunks = snapshotChunks;
  }

  /** The time in ms, the same for all servers. */
  get now(): number {
    return this.#now;
  }

  set now(ms: number) {
    this.#now = ms;
    for (const server of this.servers) server.now = ms;
  }

  server(id: NodeId): Member {
    const server = this.servers[id - 1];
    assert.ok(server, `no server ${id}`);
    return server;
  }

  /** The servers that are up and consider themselves leader. */
  leaders(): readonly NodeId[] {
    return this.servers
      .filter(({ isUp, role }) => isUp && role.kind === "leader")
      .map(({ id }) => id);
  }

  /** The highest commit index of any server. */
  commitMax(): Index {
    return Math.max(...this.servers.map(({ raft }) => raft.commit));
  }

  /** Takes the effects of a server and carries them out, except for the write. */
  flush(server: Member): Effects {
    const effects = server.take();
    for (const event of effects.events) this.invariants.happened(server.raft, event);
    this.#send(server, effects.send);
    for (const chunk of effects.sendChunks) this.#sendChunk(server, chunk);
    for (const chunk of effects.keepChunks) this.#keepChunk(server, chunk);
    this.#apply(server, effects);
    return effects;
  }

  /** Completes the oldest write, if any, and sends the messages that waited for it. */
  completeWrite(server: Member): void {
    this.#send(server, server.persist(1));
  }

  /** Carries out effects and writes until the server has nothing left to do. */
  settle(server: Member): void {
    for (let round = 0; server.isUp && !server.isSettled; round++) {
      assert.ok(round < ROUNDS_MAX, `server ${server.id} never settles`);
      const effects = this.flush(server);
      if (server.pending.length > 0 && !this.slow.has(server.id)) {
        while (server.pending.length > 0) this.completeWrite(server);
      } else server.isSettled = isIdle(effects);
    }
  }

  /** Settles all servers, by id. */
  settleAll(): void {
    for (const server of this.servers) this.settle(server);
  }

  /** Steps a message at its receiver. It is lost if that server is down. */
  deliver(message: Message): void {
    const server = this.server(message.to);
    if (server.isUp) server.step({ kind: "received", message });
  }

  /** Removes the messages on links that are cut, and returns them. */
  loseCut(): readonly Message[] {
    return this.#takeFromWire((link) => this.cut.has(link));
  }

  /** Delivers the messages that are in flight now. Returns false if there were none. */
  deliverRound(): boolean {
    this.loseCut();
    const messages = this.#takeFromWire((link) => !this.held.has(link));
    for (const message of messages) {
      this.deliver(message);
      this.settle(this.server(message.to));
    }
    return messages.length > 0;
  }

  /** Delivers messages until none are left, without any time passing. */
  stabilize(): void {
    this.settleAll();
    for (let round = 0; this.deliverRound(); round++) {
      assert.ok(round < ROUNDS_MAX, "the messages never end");
    }
  }

  /** Steps a tick if the server is up and its deadline has come. */
  tick(server: Member): void {
    if (server.isUp && deadlineOf(server.raft) <= this.now) server.step({ kind: "tick" });
  }

  /** Lets time pass. All timers fire, and `react` is called each time after some did. */
  pass(ms: number, react: () => void): void {
    const end = this.now + ms;
    for (;;) {
      const up = this.servers.filter(({ isUp }) => isUp);
      const next = Math.max(this.now, Math.min(...up.map(({ raft }) => deadlineOf(raft))));
      if (next > end) break;
      this.now = next;
      for (const server of up) {
        this.tick(server);
        this.settle(server);
        assert.ok(deadlineOf(server.raft) > next, `server ${server.id} spins`);
      }
      react();
    }
    this.now = end;
  }

  /** Lets time pass while messages arrive at once. `each` is called after every ms. */
  run(ms: number, each: () => void = () => undefined): void {
    for (const end = this.now + ms; this.now < end; each()) {
      this.stabilize();
      this.pass(1, () => this.stabilize());
    }
  }

  /** Runs until there is a leader, and returns its id. Fails after `ms`. */
  elect(ms = 1500): NodeId {
    for (const end = this.now + ms; this.now < end && this.leaders().length === 0; ) this.run(1);
    const [first] = this.leaders();
    assert.ok(first !== undefined, `no leader after ${ms} ms`);
    return first;
  }

  #takeFromWire(isTaken: (link: string) => boolean): readonly Message[] {
    const messages = this.wire.splice(0);
    this.wire.push(...messages.filter((message) => !isTaken(linkOf(message))));
    return messages.filter((message) => isTaken(linkOf(message)));
  }

  #send(server: Member, messages: readonly Message[]): void {
    const disk = durableOf(server.disk);
    for (const message of messages) {
      const receiver = this.servers[message.to - 1];
      this.invariants.left(message, disk, receiver?.isUp === true ? receiver.raft : undefined);
      this.wire.push(message);
    }
  }

  #apply(server: Member, { restore, apply }: Effects): void {
    const { raft } = server;
    let applied = restore?.index ?? raft.applied;
    const disks = apply.length === 0 ? [] : this.servers.map(({ disk }) => durableOf(disk));
    for (const entry of apply) {
      assert.equal(entry.index, ++applied, "applied out of order");
      this.invariants.applied(entry, raft.term, disks);
    }
    if (applied !== raft.applied) server.step({ kind: "applied", index: applied });
  }

  /** Reads a chunk of a server's snapshot and sends it. */
  #sendChunk(server: Member, { to, term, seq, snapshot, offset }: ChunkRequest): void {
    const { index: lastIndex, term: lastTerm, time: lastTime, members } = snapshot;
    if (server.isUnreadable) {
      server.step({ kind: "snapshot-unreadable", to, index: lastIndex });
      return;
    }
    const image = imageOf(snapshot, this.#snapshotChunks);
    assert.ok(offset < image.length, "asked for a chunk after the end of the snapshot");
    const data = image.slice(offset, offset + CHUNK_BYTES);
    const done = offset + data.length === image.length;
    const transfer = { seq, lastIndex, lastTerm, lastTime, members, offset, data, done };
    this.wire.push({ kind: "snapshot-request", from: server.id, to, term, ...transfer });
  }

  /** Keeps a chunk of an incoming snapshot, and checks the snapshot after the last one. */
  #keepChunk(server: Member, { snapshot, offset, data, done }: SnapshotChunk): void {
    const { index, term } = snapshot;
    const before = offset === 0 ? EMPTY : server.incoming;
    assert.equal(offset, before.length, "a chunk doesn't continue the ones before it");
    server.incoming = Uint8Array.from([...before, ...data]);
    if (!done) return;
    const ok = Buffer.compare(server.incoming, imageOf(snapshot, this.#snapshotChunks)) === 0;
    assert.ok(ok || this.hasDamage, "a snapshot was assembled incorrectly");
    server.incoming = EMPTY;
    server.step({ kind: "snapshot-checked", index, term, ok });
  }
}

/** `1>2` for a message from 1 to 2. */
export function linkOf({ from, to }: Message): string {
  return `${from}>${to}`;
}

function isIdle(effects: Effects): boolean {
  const { send, write, sendChunks, keepChunks, restore, apply, reads, failedReads, events } =
    effects;
  const lists = [send, sendChunks, keepChunks, apply, reads, failedReads, events];
  return write === undefined && restore === undefined && lists.every((list) => list.length === 0);
}

/** A disk as {@link ClusterInvariants} looks at it. */
function durableOf(disk: Disk): DurableState {
  return {
    hardState: disk.hardState,
    snapshotIndex: disk.snapshot?.index ?? 0,
    lastIndex: disk.start.index + disk.entries.length,
    entryAt: (index) => entryAt(disk, index),
  };
}

const CHUNK_BYTES = 4;

/** The bytes of a snapshot. They differ for each index and term. */
function imageOf({ index, term }: SnapshotMeta, chunks: number): Uint8Array {
  return Uint8Array.from({ length: chunks * CHUNK_BYTES }, (_, at) => index * 31 + term * 7 + at);
}
