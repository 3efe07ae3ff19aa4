/**
 * A snapshot that is sent to a peer (§7, Fig. 13). The core names the chunk that the peer needs
 * next. Those after it are sent ahead, so that a long round trip doesn't leave the link idle.
 */

import { type ChunkRequest, EMPTY, LARGE_BYTES, sometimes } from "@holdfast/raft";
import type { Chunk } from "../store/snapshots/read-chunk.ts";
import type { Core } from "../turn/core.ts";

/** Chunks in flight to one peer. At the default size, enough for 1 Gbit/s at a 60 ms round trip. */
export const WINDOW_CHUNKS_MAX = 32;

/** Chunks may queue on the link for this part of a heartbeat: heartbeats share the queue. */
const QUEUEING_MAX = 1 / 4;

/**
 * On a thin link a single chunk takes longer than that, and the link is busy only if chunks wait
 * for each other. So a queue of less than one chunk is always allowed, as in TCP Vegas (links-8).
 */
const QUEUED_CHUNKS_MAX = 0.9;

/** The thinnest link, 8 Mbit/s. */
const BYTES_PER_MS_MIN = 1000;

/** Each packet costs both sides CPU time, so on a fast link up to this many chunks share one. */
const JOINED_CHUNKS_MAX = 4;

interface ChunkSource {
  readonly chunkBytes: number;
  /** Reads one chunk from `offset` on, or as much as `into` takes. */
  chunk(index: number, offset: number, into?: Uint8Array): Promise<Chunk | undefined>;
}

type Sender = Pick<Core, "raft" | "now" | "step" | "send">;

interface InFlight {
  readonly end: number;
  readonly chunks: number;
  readonly sentAt: number;
}

export class OutgoingSnapshot {
  readonly #core: Sender;
  readonly #store: ChunkSource;
  /** The latest request. Chunks carry its `seq`. */
  #wanted: ChunkRequest;
  /** Offset of the first chunk that wasn't sent. */
  #next: number;
  /** Oldest first. */
  #inFlight: readonly InFlight[] = [];
  /** Chunks that may be in flight. Grows by one per round trip while they don't queue. */
  #window = 1;
  #roundTripMinMs = Number.POSITIVE_INFINITY;
  #state: "idle" | "reading" | "sent" | "ended" = "idle";
  /** The only chunk in flight, if reading it was slow, and its offset. It is sent once more. */
  #slow: { readonly chunk: Chunk; readonly offset: number } | undefined;
  /** Sending copies a chunk, so the next read can use the same memory. */
  #space: Uint8Array = EMPTY;

  constructor(core: Sender, store: ChunkSource, wanted: ChunkRequest) {
    this.#core = core;
    this.#store = store;
    this.#wanted = wanted;
    this.#next = wanted.offset;
  }

  /**
   * Takes a request as the acknowledgment of the chunks before its offset. False if chunks were
   * lost, or it belongs to another transfer.
   */
  advance(wanted: ChunkRequest): boolean {
    const { term, snapshot } = this.#wanted;
    const isSame = wanted.term === term && wanted.snapshot.index === snapshot.index;
    const isBeingRead = this.#state === "reading" && wanted.offset === this.#next;
    if (isSame && isBeingRead && this.#inFlight.length === 0) {
      // On a disk that is slower than the retries, starting again would never send anything.
      this.#wanted = wanted;
      return true;
    }
    if (isSame && wanted.offset === this.#wanted.offset && this.#mayBeOnLink()) {
      this.#wanted = wanted;
      return true;
    }
    const slow = this.#slow;
    this.#slow = undefined;
    if (isSame && slow?.offset === wanted.offset && this.#state !== "ended") {
      // The core restarts a transfer only on the answer to its latest request. If each read ended
      // just before the next request, the core would ignore a restarted peer forever.
      [this.#wanted, this.#next, this.#inFlight] = [wanted, wanted.offset, []];
      this.#send(slow.chunk, 1);
      return true;
    }
    const arrived = this.#inFlight.filter(({ end }) => end <= wanted.offset);
    const last = arrived.at(-1);
    if (!isSame || last?.end !== wanted.offset) return false;
    // The table of packs is a short chunk. After its round trip, all others would seem to queue.
    const isFull = wanted.offset - this.#wanted.offset >= this.#store.chunkBytes;
    if (isFull) this.#resize(chunksIn(arrived), this.#core.now() - last.sentAt);
    this.#wanted = wanted;
    this.#inFlight = this.#inFlight.slice(arrived.length);
    return this.#state !== "ended";
  }

  /** Sends chunks until the window is full. Resolves when none is being read. Never rejects. */
  async fill(): Promise<void> {
    const { to, snapshot } = this.#wanted;
    while (this.#state === "idle") {
      const count = this.#chunksPerPacket();
      if (chunksIn(this.#inFlight) + count > this.#window) return;
      this.#state = "reading";
      this.#slow = undefined;
      const began = this.#core.now();
      const into = count > 1 ? this.#spaceFor(count * this.#store.chunkBytes) : undefined;
      const chunk = await this.#store
        .chunk(snapshot.index, this.#next, into)
        .catch(() => undefined);
      if (this.#state !== "reading") return;
      if (chunk !== undefined) {
        const isSlow = this.#core.now() - began > this.#core.raft.config.retransmitMs / 2;
        if (isSlow && this.#inFlight.length === 0) this.#slow = { chunk, offset: this.#next };
        this.#send(chunk, count);
        continue;
      }
      sometimes("snapshots: a chunk for a peer is gone");
      this.end();
      this.#core.step({ kind: "snapshot-unreadable", to, index: snapshot.index });
    }
  }

  /** Nothing more is sent. */
  end(): void {
    this.#state = "ended";
    this.#space = EMPTY;
  }

  /** Whether the core's timeout has ended only because it leaves out the time that bytes take. */
  #mayBeOnLink(): boolean {
    const [oldest] = this.#inFlight;
    const bytes = this.#next - this.#wanted.offset;
    if (oldest === undefined || bytes <= LARGE_BYTES || this.#state === "ended") return false;
    const { retransmitMs } = this.#core.raft.config;
    const waitedMs = this.#core.now() - oldest.sentAt;
    const transitMs = Math.min(bytes / BYTES_PER_MS_MIN, retransmitMs);
    // An earlier request reports a loss. The timeout begins before the chunk is read.
    return waitedMs > retransmitMs / 2 && waitedMs < retransmitMs + transitMs;
  }

  #spaceFor(bytes: number): Uint8Array {
    if (this.#space.length < bytes) this.#space = new Uint8Array(bytes);
    return this.#space.subarray(0, bytes);
  }

  /** On a long link, large packets would leave a part of the window unused. */
  #chunksPerPacket(): number {
    const { heartbeatMs, messageBytesMax } = this.#core.raft.config;
    if (this.#roundTripMinMs > QUEUEING_MAX * heartbeatMs) return 1;
    const fitting = messageBytesMax / this.#store.chunkBytes;
    return Math.floor(Math.min(this.#window / 2, fitting, JOINED_CHUNKS_MAX)) || 1;
  }

  #resize(arrived: number, roundTripMs: number): void {
    const { heartbeatMs, snapshotBytesPerSecond } = this.#core.raft.config;
    // The core keeps to that limit by a pause before each request.
    if (snapshotBytesPerSecond > 0) return;
    this.#roundTripMinMs = Math.min(this.#roundTripMinMs, roundTripMs);
    const queuedMs = roundTripMs - this.#roundTripMinMs;
    const queuedChunks = (Math.floor(this.#window) * queuedMs) / roundTripMs;
    const isQueueing = queuedMs > QUEUEING_MAX * heartbeatMs && queuedChunks > QUEUED_CHUNKS_MAX;
    const change = isQueueing ? -arrived / 4 : arrived / Math.floor(this.#window);
    this.#window = Math.max(1, Math.min(this.#window + change, WINDOW_CHUNKS_MAX));
  }

  #send({ data, done }: Chunk, chunks: number): void {
    const { to, term, seq, snapshot } = this.#wanted;
    const offset = this.#next;
    this.#next += data.length;
    this.#inFlight = [...this.#inFlight, { end: this.#next, chunks, sentAt: this.#core.now() }];
    this.#state = done ? "sent" : "idle";
    if (done) this.#space = EMPTY;
    this.#core.send({
      kind: "snapshot-request",
      from: this.#core.raft.config.id,
      to,
      term,
      seq,
      lastIndex: snapshot.index,
      lastTerm: snapshot.term,
      lastTime: snapshot.time,
      members: snapshot.members,
      offset,
      data,
      done,
    });
  }
}

function chunksIn(packets: readonly InFlight[]): number {
  return packets.reduce((sum, { chunks }) => sum + chunks, 0);
}
