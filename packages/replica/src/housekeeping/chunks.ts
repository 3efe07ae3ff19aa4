/**
 * Transfers snapshots between nodes in chunks (§7, Fig. 13): sends chunks to a peer, stores chunks
 * from the leader, and checks the complete snapshot.
 */

import type { Index, NodeId, SnapshotChunk, SnapshotMeta } from "@holdfast/raft";
import { type ChunkRequest, sometimes } from "@holdfast/raft";
import { Backoff } from "../backoff.ts";
import { maybe, SNAPSHOT_DELAY_MS } from "../maybe.ts";
import { type Clock, isFull } from "../ports.ts";
import { announcedBytes, isPreamble } from "../store/packs/incoming-checkpoint.ts";
import { imageBytesIn } from "../store/snapshots/image.ts";
import type { SnapshotStore } from "../store/snapshots/snapshot-store.ts";
import { needsSpace } from "../store/snapshots/space-meter.ts";
import type { Core } from "../turn/core.ts";
import { Pauses } from "../turn/pauses.ts";
import { OutgoingSnapshot } from "./outgoing-snapshot.ts";

/**
 * The longest pause after a transfer that failed, in election timeouts. It is short because it also
 * delays a sound snapshot from another leader.
 */
const BACKOFF_MAX = 16;
/** A peer that says nothing is sent the same chunk this many times. */
const UNANSWERED_MAX = 3;

export interface ChunkOptions {
  readonly core: Pick<Core, "raft" | "now" | "step" | "send" | "diskFailed">;
  readonly store: Pick<
    SnapshotStore,
    "chunk" | "chunkBytes" | "receive" | "check" | "discard" | "dropIncoming"
  >;
  readonly clock: Pick<Clock, "setTimer">;
  /** Gets each undamaged snapshot before the core does, and may stop the replica. */
  readonly inspect?: (meta: SnapshotMeta) => Promise<void>;
  /** Called when a peer is sent the first chunk of this snapshot, perhaps after an earlier one. */
  readonly onTransfer?: (index: Index, isFirstToPeer: boolean) => void;
  /**
   * Maximum bytes of received chunks that wait for the disk. Further chunks are dropped, and the
   * leader sends them again.
   */
  readonly waitingBytesMax: number;
}

export class SnapshotChunks {
  readonly #options: ChunkOptions;
  /** Ends when all received chunks are stored. Chunks are stored one at a time. */
  #storing: Promise<void> = Promise.resolve();
  /** Pending operations of the store. */
  readonly #busy = new Set<Promise<unknown>>();
  /** The latest transfer to each peer. */
  readonly #outgoing = new Map<NodeId, OutgoingSnapshot>();
  /** By peer: whether that transfer announces its packs. Its offsets depend on that. */
  readonly #announces = new Map<NodeId, boolean>();
  /** By peer: how often the core has asked for a chunk since the peer was last heard. */
  readonly #unanswered = new Map<NodeId, { heardAt: number; offset: number; count: number }>();
  #waitingBytes = 0;
  /** Length of the snapshot that is arriving. Undefined if its first chunk was too short. */
  incomingBytes: number | undefined;
  /** Whether the store has all chunks of the current transfer so far. */
  #isComplete = false;
  /** Whether the store may have the file of a transfer that hasn't passed its check. */
  #hasPartialFile = false;
  /** Why the last transfer didn't fit on the disk, and the commit index at that time. */
  #shortage: { readonly text: string; readonly commit: Index } | undefined;
  #isStopped = false;
  readonly #pauses: Pauses;
  readonly #backoff: Backoff;

  constructor(options: ChunkOptions) {
    const { electionTimeoutMs } = options.core.raft.config;
    this.#options = options;
    this.#pauses = new Pauses(options.clock);
    this.#backoff = new Backoff(options.core, electionTimeoutMs, BACKOFF_MAX * electionTimeoutMs);
  }

  /**
   * True while too many chunks wait for the disk. New ones are then dropped, and the sender repeats
   * them. The core acknowledges a chunk before it is stored, so without this limit a whole snapshot
   * could pile up in memory.
   */
  get isOverloaded(): boolean {
    return this.#waitingBytes >= this.#options.waitingBytesMax;
  }

  /** Number of chunks being read or written, and of snapshots being checked. */
  get pending(): number {
    return this.#busy.size;
  }

  /** Size of the received chunks that wait for the disk, in bytes. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Says that the leader's snapshot doesn't fit on the disk, until this node makes progress. */
  get shortage(): string | undefined {
    const shortage = this.#shortage;
    return shortage?.commit === this.#options.core.raft.commit ? shortage.text : undefined;
  }

  /** Removes the file of a transfer that has ended halfway, as after a change of leader. */
  dropAbandoned(): void {
    if (!this.#hasPartialFile || this.#expected() !== undefined) return;
    this.#hasPartialFile = false;
    this.#storing = this.#storing.then(async () => {
      if (this.#isStopped) return;
      this.#isComplete = false;
      await this.#track(this.#options.store.dropIncoming()).catch((error: unknown) => {
        if (!isFull(error)) this.#fail("removing a snapshot", error);
      });
    });
  }

  /** Sends a peer the chunk of a local snapshot that it needs, and some of those after it. */
  send(wanted: ChunkRequest): void {
    const { core, store, onTransfer } = this.#options;
    if (this.#isStopped || this.#isInVain(wanted)) return;
    if (wanted.offset === 0) {
      onTransfer?.(wanted.snapshot.index, !this.#outgoing.has(wanted.to));
      this.#announces.set(wanted.to, !maybe?.("snapshots: send a checkpoint as one image"));
    }
    let outgoing = this.#outgoing.get(wanted.to);
    if (outgoing?.advance(wanted) !== true) {
      outgoing?.end();
      const announcesPacks = this.#announces.get(wanted.to);
      const chunk = (index: Index, offset: number, into?: Uint8Array) =>
        maybe?.("snapshots: a chunk for a peer can't be read")
          ? Promise.resolve(undefined)
          : store.chunk(index, offset, announcesPacks, into);
      outgoing = new OutgoingSnapshot(core, { chunk, chunkBytes: store.chunkBytes }, wanted);
      this.#outgoing.set(wanted.to, outgoing);
    }
    void this.#track(outgoing.fill());
  }

  /**
   * Stores a received chunk. After the last one, checks the snapshot and reports the result to
   * the core.
   */
  keep(chunk: SnapshotChunk): void {
    this.#waitingBytes += chunk.data.length;
    this.#hasPartialFile = true;
    if (chunk.offset === 0) {
      this.incomingBytes = (isPreamble(chunk.data) ? announcedBytes : imageBytesIn)(chunk.data);
    }
    this.#storing = this.#storing.then(() => this.#keep(chunk));
  }

  /** Ends all transfers. Resolves when the disk is idle. */
  stop(): Promise<void> {
    this.#halt();
    this.#pauses.end();
    return Promise.allSettled(this.#busy).then(() => {});
  }

  /**
   * The core asks again whenever the transport reports a loss. For a peer that is down, that would
   * keep the disk busy forever. A request that is left out here counts as one more lost chunk.
   */
  #isInVain({ to, offset }: ChunkRequest): boolean {
    const { role } = this.#options.core.raft;
    const peer = role.kind === "leader" ? role.peers.find(({ id }) => id === to) : undefined;
    if (peer === undefined) return false;
    const known = this.#unanswered.get(to);
    const isRepeated = known?.heardAt === peer.heardAt && known.offset === offset;
    if (isRepeated) return ++known.count > UNANSWERED_MAX;
    this.#unanswered.set(to, { heardAt: peer.heardAt, offset, count: 1 });
    return false;
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#busy.add(work);
    const done = (): void => {
      this.#busy.delete(work);
    };
    work.then(done, done);
    return work;
  }

  async #keep(chunk: SnapshotChunk): Promise<void> {
    this.#waitingBytes -= chunk.data.length;
    if (this.#isStopped) return;
    if (!this.#isExpected(chunk.snapshot)) {
      // Its transfer has ended, so the result of a check would come too late. Also, the store may
      // no longer have the first chunks: an earlier transfer of the same snapshot may already be
      // installed (E12).
      sometimes("snapshots: a chunk is dropped because its transfer has ended");
      this.#isComplete = false;
      return;
    }
    if (chunk.offset === 0) this.#isComplete = true;
    try {
      // After a lost chunk the rest is useless. The failed check makes the core request the
      // snapshot again.
      if (this.#isComplete) await this.#track(this.#options.store.receive(chunk));
    } catch (error) {
      this.#isComplete = false;
      if (isFull(error)) await this.#waitForSpace(error as Error);
      else this.#fail("storing a chunk of a snapshot", error);
    }
    if (chunk.done) await this.#check(chunk.snapshot);
  }

  /** Without a pause, the leader would send the whole snapshot again and again. */
  async #waitForSpace(error: Error): Promise<void> {
    sometimes("snapshots: no space for an incoming one");
    const { commit } = this.#options.core.raft;
    const bytes = this.incomingBytes;
    const { message } = bytes === undefined ? error : needsSpace(bytes, error);
    this.#shortage = { text: `Could not receive the leader's snapshot: ${message}`, commit };
    await this.#pauses.wait(this.#backoff.next(), undefined);
  }

  /**
   * Whether the core still expects this snapshot. Chunks of a transfer that has ended are dropped.
   */
  #isExpected({ index, term }: SnapshotMeta): boolean {
    const meta = this.#expected();
    return meta?.index === index && meta.term === term;
  }

  /** The core refuses all further chunks of a snapshot that its log has overtaken. */
  #expected(): SnapshotMeta | undefined {
    const { role, commit } = this.#options.core.raft;
    const incoming = "incoming" in role ? role.incoming : undefined;
    if (incoming === undefined) return undefined;
    return incoming.checking || incoming.meta.index > commit ? incoming.meta : undefined;
  }

  async #check(meta: SnapshotMeta): Promise<void> {
    if (this.#isStopped) return;
    const { store, inspect } = this.#options;
    try {
      const ok = this.#isComplete && (await this.#verify(meta));
      if (ok && !this.#isStopped && inspect !== undefined) await this.#track(inspect(meta));
      if (this.#isStopped) return;
      const isWanted = await this.#reportChecked(meta, ok);
      if (this.#isStopped || !ok || isWanted) return;
    } catch (error) {
      this.#fail("checking a snapshot", error);
      return;
    }
    sometimes("snapshots: a checked one is no longer needed");
    try {
      await this.#track(store.discard(meta));
    } catch (error) {
      this.#fail("removing a snapshot", error);
    }
  }

  /** A failure is reported after a pause, because the leader then sends the snapshot again. */
  async #verify(meta: SnapshotMeta): Promise<boolean> {
    const ok = await this.#track(this.#options.store.check(meta));
    if (ok) this.#backoff.reset();
    else await this.#pauses.wait(this.#backoff.next(), undefined);
    return ok;
  }

  /**
   * Reports the check to the core. True if the core will install the snapshot; the store must keep
   * it until then.
   */
  async #reportChecked({ index, term }: SnapshotMeta, ok: boolean): Promise<boolean> {
    const { core } = this.#options;
    if (maybe?.("snapshots: take long to check one")) {
      await this.#pauses.wait(SNAPSHOT_DELAY_MS, undefined);
    }
    core.step({ kind: "snapshot-checked", index, term, ok });
    const next = core.raft.outbox.snapshot;
    return next?.index === index && next.term === term;
  }

  #fail(doing: string, cause: unknown): void {
    if (this.#isStopped) return;
    this.#halt();
    this.#options.core.diskFailed(doing, cause);
  }

  #halt(): void {
    this.#isStopped = true;
    for (const outgoing of this.#outgoing.values()) outgoing.end();
  }
}
