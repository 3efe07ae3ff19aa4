/**
 * A driver for the core, whose state machine is a list of words. Its writes block, so each is on
 * disk before the next step. A write that fails throws, which ends the process.
 */

import {
  type ChunkRequest,
  createRaft,
  deadlineOf,
  type Entry,
  type Input,
  makeConfig,
  membersOf,
  type NodeId,
  type Raft,
  type SnapshotChunk,
  type SnapshotMeta,
  type StepResult,
  step,
  takeEffects,
} from "holdfast/raft";
import { Storage } from "./storage.ts";
import { openTransport, type Transport } from "./transport.ts";

const FOUNDERS = membersOf([1, 2, 3]);
/** A message must fit into a datagram. Without trailing entries, a snapshot empties the log. */
const OPTIONS = { messageBytesMax: 4096, commandBytesMax: 4096, trailingEntries: 0 };
const TIMING = { heartbeatMs: 30, electionTimeoutMs: 300, electionTimeoutMaxMs: 600 };
/** So small that even this example's snapshot has several chunks. */
const CHUNK_BYTES = 16;

export class Member {
  readonly raft: Raft;
  words: string[] = [];
  /** How many snapshots this member has received from a leader since its start. */
  snapshotsReceived = 0;
  readonly #storage: Storage;
  #transport: Transport | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The last entry in `words`, with the members as of that entry. */
  #applied: SnapshotMeta = { index: 0, term: 0, time: 0, members: FOUNDERS };
  #incoming: Uint8Array = new Uint8Array();

  /** Starts from what the file has, which is nothing at first. */
  static async start(id: NodeId, file: string): Promise<Member> {
    const member = new Member(id, new Storage(file));
    member.#transport = await openTransport(id, (message) => {
      member.handle({ kind: "received", message });
    });
    member.handle({ kind: "tick" });
    return member;
  }

  private constructor(id: NodeId, storage: Storage) {
    this.#storage = storage;
    const { bytes: _, ...stored } = storage.stored;
    const config = makeConfig({ id, members: FOUNDERS, ...OPTIONS, ...TIMING });
    this.raft = createRaft(config, { ...stored, random: Date.now() }, performance.now());
    if (stored.snapshot !== undefined) this.#load(stored.snapshot);
  }

  /** Steps the input, and carries out all that follows from it. */
  handle(input: Input): StepResult {
    const result = this.#step(input);
    while (this.#carryOutEffects());
    clearTimeout(this.#timer);
    // The deadline can be Infinity, which a timer would take for 1 ms.
    const waitMs = Math.min(Math.max(deadlineOf(this.raft) - performance.now(), 0), 1000);
    this.#timer = setTimeout(() => this.handle({ kind: "tick" }), waitMs);
    return result;
  }

  /** Saves the words, so that the core can drop their entries. No write is pending here. */
  takeSnapshot(): void {
    this.#storage.saveSnapshot(this.#applied, Buffer.from(JSON.stringify(this.words)));
    this.handle({ kind: "snapshot-taken", index: this.#applied.index });
  }

  /** Stops as a crash would: it saves nothing, and tells no other member. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#transport?.close();
  }

  #step(input: Input): StepResult {
    return step(this.raft, input, performance.now());
  }

  /** Returns whether it may have stepped an input, which can have effects of its own. */
  #carryOutEffects(): boolean {
    const { send, write, restore, apply, keepChunks, sendChunks } = takeEffects(this.raft);
    for (const message of send) this.#transport?.send(message);
    if (write !== undefined) {
      this.#storage.write(write, this.#incoming);
      for (const message of write.thenSend) this.#transport?.send(message);
      this.#step({ kind: "persisted", seq: write.seq });
    }
    if (restore !== undefined) {
      this.#load(restore);
      this.snapshotsReceived++;
    }
    for (const entry of apply) this.#apply(entry);
    this.#step({ kind: "applied", index: this.#applied.index });
    for (const chunk of keepChunks) this.#keepChunk(chunk);
    for (const request of sendChunks) this.#sendChunk(request);
    return write !== undefined || keepChunks.length > 0 || sendChunks.length > 0;
  }

  #apply({ index, term, time, kind, data, members }: Entry): void {
    if (kind === "command") this.words.push(Buffer.from(data).toString());
    this.#applied = { index, term, time, members: members ?? this.#applied.members };
  }

  #load(snapshot: SnapshotMeta): void {
    this.words = JSON.parse(Buffer.from(this.#storage.stored.bytes).toString());
    this.#applied = snapshot;
  }

  #keepChunk({ snapshot: { index, term }, offset, data, done }: SnapshotChunk): void {
    this.#incoming = Buffer.concat([this.#incoming.subarray(0, offset), data]);
    // Across a real network, a snapshot would end with a checksum that decides `ok`.
    if (done) this.#step({ kind: "snapshot-checked", index, term, ok: true });
  }

  #sendChunk({ to, term, seq, snapshot, offset }: ChunkRequest): void {
    const { bytes, snapshot: saved } = this.#storage.stored;
    if (saved?.index !== snapshot.index) {
      // A newer snapshot has replaced that one, so the core starts again with the newer one.
      this.#step({ kind: "snapshot-unreadable", to, index: snapshot.index });
      return;
    }
    const { index: lastIndex, term: lastTerm, time: lastTime, members } = snapshot;
    const data = bytes.subarray(offset, offset + CHUNK_BYTES);
    const done = offset + data.length >= bytes.length;
    const chunk = { lastIndex, lastTerm, lastTime, members, offset, data, done };
    const from = this.raft.config.id;
    this.#transport?.send({ kind: "snapshot-request", from, to, term, seq, ...chunk });
  }
}
