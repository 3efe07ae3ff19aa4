/**
 * Keeps large entries on a thin link from delaying heartbeats and their answers (links-1, links-2).
 *
 * A lane delivers in order, and the largest entry takes eight seconds on the thinnest link. The
 * followers would elect another leader meanwhile, or the leader would step down. So while the
 * append lane is congested, these small packets use the vote lane. To the protocol, that is only a
 * network that repeats and reorders packets. Every release takes any packet on any lane.
 *
 * Heartbeats pass only while bytes of the entries are arriving. Otherwise they would keep a leader
 * in place whose entries never get through.
 */

import type { AppendRequest, Raft } from "@holdfast/raft";
import { isCongested, LARGE_BYTES } from "@holdfast/raft";
import type { Network } from "../ports.ts";
import type { Packet } from "../wire/packet.ts";

/** An eighth of the thinnest link, 8 Mbit/s, because several peers and lanes may share it. */
const BYTES_PER_MS_MIN = 125;
/** A lane queues at most this much. */
const QUEUED_BYTES_MAX = 16 << 20;

/** The longest time that this many bytes should take on a link, in ms. */
export function transitMsMax(bytes: number): number {
  return bytes / BYTES_PER_MS_MIN;
}

export class Congestion {
  /**
   * Until this time, forwarded commands may fill the lane to the leader. Nothing acknowledges their
   * arrival, so it is an estimate. An answer that changes its lane needlessly costs nothing.
   */
  forwardingUntil: number = Number.NEGATIVE_INFINITY;
  /** When the leader last showed that much data is on its way to this follower. */
  #receivingAt = Number.NEGATIVE_INFINITY;
  readonly #raft: Raft;
  readonly #network: Pick<Network, "isDelivering">;

  constructor(raft: Raft, network: Pick<Network, "isDelivering">) {
    this.#network = network;
    this.#raft = raft;
  }

  /** Whether commands may be queued between this follower and its leader, in either direction. */
  get delaysCommands(): boolean {
    const { now, config } = this.#raft;
    return now < Math.max(this.forwardingUntil, this.#receivingAt + config.electionTimeoutMs);
  }

  /** A packet has arrived on another lane than the append lane. */
  noteReceived(packet: Packet): void {
    // A follower that large entries have left far behind gets a snapshot in their place.
    const isLargeChunk = packet.kind === "snapshot-request" && packet.data.length > LARGE_BYTES;
    if (isLargeChunk || packet.kind === "append-request") this.#receivingAt = this.#raft.now;
  }

  /** A forward-request of this size was sent. The first `LARGE_BYTES` delay nothing noticeably. */
  noteForwarded(bytes: number): void {
    const { now } = this.#raft;
    const queued = Math.max(-LARGE_BYTES, (this.forwardingUntil - now) * BYTES_PER_MS_MIN);
    this.forwardingUntil = now + Math.min(queued + bytes, QUEUED_BYTES_MAX) / BYTES_PER_MS_MIN;
  }

  /** Whether this request without entries must pass the entries before it. */
  mustBypass({ to, prevIndex }: AppendRequest): boolean {
    const { role, now } = this.#raft;
    if (role.kind !== "leader") return false;
    for (const peer of role.peers) {
      // The peer would refuse a request that refers to the entries that it has passed.
      if (peer.id !== to || prevIndex > peer.match || !isCongested(this.#raft, peer)) continue;
      // If the network can't tell, the entries get the time that they need on the thinnest link.
      const dueAt = peer.oldestSentAt() + transitMsMax(peer.bytesInWindow);
      return this.#network.isDelivering?.(to, "append") ?? now < dueAt;
    }
    return false;
  }
}
