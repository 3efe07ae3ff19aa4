/**
 * What a leader knows about one peer, and the requests it has in flight to it (Fig. 2 nextIndex,
 * matchIndex; thesis §10.2.1).
 */

import { assert } from "./assert.ts";
import type { Index, NodeId, SnapshotMeta } from "./entry.ts";

/**
 * How the leader sends to a peer:
 * - `probe`: it doesn't know where the logs match, and sends one append-request at a time.
 * - `stream`: the logs match; it sends entries without waiting for answers, up to the window.
 * - `snapshot`: the entries that the peer needs are compacted; it sends a snapshot.
 */
export type Flow = "probe" | "stream" | "snapshot";

/** A snapshot that is being sent to a peer. */
export interface Outgoing {
  readonly meta: SnapshotMeta;
  /** Start of the current chunk, in bytes. */
  offset: number;
  /** `seq` of the request with the current chunk. Only its answer can lower `offset`. */
  seq: number;
  /** When the current chunk was sent, in ms. Infinity if none is in flight. */
  sentAt: number;
  /** When the next chunk may be sent, in ms, because of `snapshotBytesPerSecond`. */
  dueAt: number;
}

export class Progress {
  readonly id: NodeId;
  /** The peer has this leader's log on disk up to here. Never decreases within a term (B10). */
  match: Index = 0;
  /** The index of the next entry to send. */
  next: Index;
  flow: Flow = "probe";
  /** Defined only in flow `snapshot`. */
  outgoing: Outgoing | undefined = undefined;
  /**
   * Bytes of the last snapshot that the peer received. Defined from the start of the transfer until
   * the peer has caught up, because until then the leader keeps the log that the peer needs next.
   */
  receivedBytes: number | undefined = undefined;
  /** Refusals of requests with a lower `seq` are outdated, and ignored (B11, B12). */
  floorSeq = 0;
  /**
   * The last `seq` sent when `match` last grew. The peer had `match` before any later
   * request arrived.
   */
  matchSeq = 0;
  /** The highest `seq` that it has answered, whatever the answer was. */
  answered = 0;
  /** `seq` of the last request that was sent for reads. */
  asked = 0;
  /**
   * A request was not answered in time, and nothing has arrived since. Until then the peer gets no
   * entries (G7).
   */
  silent = false;
  /**
   * `seq` of the last request in flight when more than a full message timed out, or 0. The entries
   * may still be queued on a slow link, where copies would delay everything more. So the peer gets
   * no entries until it answers this request or a later one (G7).
   */
  overdueSeq = 0;
  /** When the last request was sent that counts as a heartbeat, in ms. -Infinity before that. */
  sentAt: number = Number.NEGATIVE_INFINITY;
  /**
   * When to send a new commit index without entries, in ms. Infinity if there is nothing to send.
   */
  commitIndexDueAt: number = Number.POSITIVE_INFINITY;
  /** When the last message from the peer arrived, in ms. For check-quorum. */
  heardAt: number;
  /** When entries for the peer were last lost, in ms. -Infinity if it has made progress since. */
  lostAt: number = Number.NEGATIVE_INFINITY;
  /** When the series of losses began that `lostAt` belongs to, in ms (links-9). */
  losingSince = 0;
  /** Whether the peer votes in the newest configuration. Others get only committed entries. */
  hasVote = true;
  /** The current round of a new member ends here (thesis §4.2.1). */
  roundEnd: Index = 0;
  /** When the current round began, and how long the last one took, in ms. */
  roundAt: number;
  roundMs: number = Number.POSITIVE_INFINITY;
  /** The highest commit index that the peer can have learned from what was sent. */
  commitSent: Index = 0;
  /** Clients of the peer wait for entries up to here to be committed. */
  awaited: Index = 0;
  /** Until this time, in ms, watches on the peer wait for every commit. */
  watchedUntil: number = Number.NEGATIVE_INFINITY;

  /** Unanswered append-requests: parallel arrays, oldest first. */
  readonly windowSeq: number[] = [];
  readonly windowFirst: Index[] = [];
  readonly windowLast: Index[] = [];
  readonly windowBytes: number[] = [];
  readonly windowSentAt: number[] = [];
  bytesInWindow = 0;
  /** When an answer last took a request out of the window, or a receipt was asked for, in ms. */
  windowMovedAt: number = Number.NEGATIVE_INFINITY;

  constructor(id: NodeId, next: Index, now: number) {
    this.id = id;
    this.next = next;
    this.heardAt = now;
    this.roundAt = now;
  }

  get messagesInWindow(): number {
    return this.windowSeq.length;
  }

  /** The first entry that the peer hasn't acknowledged, whether it is in flight or not. */
  get firstUnanswered(): Index {
    return Math.max(this.match + 1, this.windowFirst[0] ?? this.next);
  }

  /** Whether the window allows another append-request with entries. */
  canSendEntries(windowMessages: number, windowBytes: number): boolean {
    if (this.flow === "snapshot" || this.overdueSeq !== 0) return false;
    if (this.flow === "probe") return this.messagesInWindow === 0 && !this.silent;
    return this.messagesInWindow < windowMessages && this.bytesInWindow < windowBytes;
  }

  /**
   * Records an append-request with the entries from `next` to `last`. Without entries `last` is
   * `next - 1`.
   */
  sent(seq: number, last: Index, bytes: number, now: number): void {
    assert(last + 1 >= this.next, "progress.sent: goes back");
    this.windowSeq.push(seq);
    this.windowFirst.push(this.next);
    this.windowLast.push(last);
    this.windowBytes.push(bytes);
    this.windowSentAt.push(now);
    this.bytesInWindow += bytes;
    this.next = last + 1;
  }

  /** When the oldest unanswered request was sent, in ms. Infinity if there is none. */
  oldestSentAt(): number {
    return this.windowSentAt[0] ?? Number.POSITIVE_INFINITY;
  }

  /**
   * When the timeout of the requests in flight began, in ms. Progress restarts it, because a link
   * may need longer than the timeout for a whole window (G7).
   */
  waitingSince(): number {
    return Math.max(this.oldestSentAt(), this.windowMovedAt);
  }

  /**
   * The peer accepted request `seq` and holds the log up to `index`. `lastSeq` is the last number
   * sent. Returns whether `match` grew. A peer may accept only some of the entries (B5); the others
   * are sent again. Followers of this version accept all of them (`skipCompacted`).
   */
  accepted(seq: number, index: Index, lastSeq: number): boolean {
    const at = this.windowSeq.indexOf(seq);
    const last = at < 0 ? 0 : (this.windowLast[at] as Index);
    while (this.messagesInWindow > 0 && this.isOldestAnswered(seq, index)) this.dropOldest();
    const isNew = index > this.match;
    if (isNew) {
      this.match = index;
      this.matchSeq = lastSeq;
      this.lostAt = Number.NEGATIVE_INFINITY;
    }
    if (this.next <= this.match) this.next = this.match + 1;
    if (last > this.match) this.refused(this.match + 1, lastSeq + 1);
    return isNew;
  }

  /** The logs differ somewhere before the old `next`: probe again from the new one. */
  refused(next: Index, floorSeq: number): void {
    assert(next > this.match, "progress.refused: below match");
    this.next = next;
    this.probe(floorSeq);
  }

  /** All requests in flight count as lost: continue from the first entry they carried. */
  lost(floorSeq: number): void {
    this.next = this.firstUnanswered;
    this.probe(floorSeq);
  }

  /** The logs match up to `match`: send entries without waiting for answers. */
  stream(): void {
    this.flow = "stream";
    if (this.outgoing !== undefined) this.receivedBytes = this.outgoing.offset;
    this.outgoing = undefined;
  }

  /** Starts to send a snapshot. */
  beginSnapshot(meta: SnapshotMeta, floorSeq: number): void {
    this.probe(floorSeq);
    this.flow = "snapshot";
    this.receivedBytes = 0;
    this.outgoing = { meta, offset: 0, seq: 0, sentAt: Number.POSITIVE_INFINITY, dueAt: 0 };
  }

  private probe(floorSeq: number): void {
    this.flow = "probe";
    this.outgoing = undefined;
    this.floorSeq = floorSeq;
    this.commitSent = 0;
    this.bytesInWindow = 0;
    this.windowSeq.length = 0;
    this.windowFirst.length = 0;
    this.windowLast.length = 0;
    this.windowBytes.length = 0;
    this.windowSentAt.length = 0;
  }

  private isOldestAnswered(seq: number, index: Index): boolean {
    return this.windowSeq[0] === seq || (this.windowLast[0] as Index) <= index;
  }

  private dropOldest(): void {
    this.bytesInWindow -= this.windowBytes[0] as number;
    this.windowSeq.shift();
    this.windowFirst.shift();
    this.windowLast.shift();
    this.windowBytes.shift();
    this.windowSentAt.shift();
    assert(this.bytesInWindow >= 0, "progress: window leaks");
  }
}
