/** Connections to and from one peer, with their statistics. */

import { isIP } from "node:net";
import type { NodeId } from "@holdfast/raft";
import type { Lane } from "@holdfast/replica";
import { type Address, formatAddress } from "../basics/address.ts";
import type { Incoming } from "./incoming.ts";
import type { LaneStats, OutgoingLane } from "./outgoing.ts";

export interface PeerStats {
  readonly peer: NodeId;
  readonly address: string;
  /**
   * Time in ms for a few bytes to this peer and back, measured about once a second. Includes the
   * time until both processes handle them. Null if the peer doesn't answer.
   */
  readonly roundTripMs: number | null;
  readonly sending: Readonly<Record<Lane, LaneStats>>;
  readonly receivedPackets: number;
  readonly receivedBytes: number;
}

const LANES: readonly Lane[] = ["vote", "append", "snapshot"];

/** Statistics of a lane that never connected. */
const NOT_STARTED: LaneStats = {
  connected: false,
  connects: 0,
  sentPackets: 0,
  sentBytes: 0,
  droppedPackets: 0,
  queuedBytes: 0,
};

export class Peer {
  readonly id: NodeId;
  /** The places where it may be, the most likely first. */
  addresses: readonly Address[];
  /** The peer was reported as unreachable, and no lane has connected since. */
  private isReported = false;
  /** Whether an attempt was refused since the last connection in either direction. */
  private refusal: "none" | "noted" | "reported" = "none";
  /** Set from a move to another IP address until the next connection to the peer. */
  private movedTo: string | undefined;
  lanes: Map<Lane, OutgoingLane> = new Map();
  private readonly incoming = new Map<Lane, Incoming>();
  /** Totals of closed connections. */
  private receivedPackets = 0;
  private receivedBytes = 0;

  constructor(id: NodeId, addresses: readonly Address[]) {
    this.id = id;
    this.addresses = addresses;
  }

  /** True if none of the old addresses is still among them. */
  moveTo(addresses: readonly Address[]): boolean {
    const old = new Set(this.addresses.map(formatAddress));
    const [from = "", to = ""] = [this.addresses[0]?.host, addresses[0]?.host];
    if (from !== to) this.movedTo = isIP(from) !== 0 ? to : undefined;
    this.addresses = addresses;
    return !addresses.some((address) => old.has(formatAddress(address)));
  }

  /**
   * Returns true, once, if the peer calls from the IP address that it has moved to. The old one of
   * a pod swallows packets, so the lanes would wait there for their whole timeout.
   */
  takeMove(ip: string | undefined): boolean {
    if (ip === undefined || ip !== this.movedTo) return false;
    this.movedTo = undefined;
    return true;
  }

  /** Opens all lanes with `open`, replacing those to an older address. */
  dial(open: (lane: Lane) => OutgoingLane): void {
    this.closeLanes();
    for (const lane of LANES) this.lanes.set(lane, open(lane));
  }

  /** Called every `passedMs`. */
  tick(passedMs: number): void {
    for (const lane of this.lanes.values()) lane.tick(passedMs);
  }

  connected(): void {
    this.movedTo = undefined;
    this.isReported = false;
    this.refusal = "none";
  }

  /** Nothing listens at its address. */
  refused(): void {
    if (this.refusal === "none") this.refusal = "noted";
  }

  /**
   * Returns true, once, if the peer must be reported as down. While a connection from it is open,
   * it may be alive behind a firewall, or its last packets are yet to be read and would void the
   * hint (failover-4).
   */
  takeDown(): boolean {
    if (this.refusal !== "noted" || this.incoming.size > 0) return false;
    this.refusal = "reported";
    return true;
  }

  /**
   * A lane lost its connection or couldn't connect. Returns true if the peer must be reported as
   * unreachable: packets sent since the last report were lost, or no lane is connected any more.
   */
  unconnected(): boolean {
    const lanes = [...this.lanes.values()];
    const isLoss = lanes.some((lane) => lane.hasPackets && !lane.isConnected);
    const isLast = !this.isReported && !lanes.some((lane) => lane.isConnected);
    if (isLoss || isLast) this.report();
    return isLoss || isLast;
  }

  closeLanes(): void {
    for (const lane of this.lanes.values()) lane.close();
    this.lanes = new Map();
  }

  closeIncoming(): void {
    for (const connection of this.incoming.values()) connection.close();
  }

  /** Whether the peer has sent anything on any connection within this time. */
  isHeard(withinMs: number): boolean {
    return [...this.incoming.values()].some((connection) => connection.isHeard(withinMs));
  }

  /** See {@link OutgoingLane.ip}. */
  get ip(): string | undefined {
    return this.lanes.get("vote")?.ip;
  }

  /** Time since the peer last acknowledged data on any connection. */
  get acknowledgedMsAgo(): number {
    return Math.min(...Array.from(this.lanes.values(), (lane) => lane.acknowledgedMsAgo));
  }

  /**
   * The peer connected for `lane`. Closes its older connection, which it must have given up. As the
   * peer is up, lanes to it that wait for their next attempt needn't wait any longer.
   */
  welcome(lane: Lane, connection: Incoming): void {
    for (const one of this.lanes.values()) one.dialNow();
    this.refusal = "none";
    this.incoming.get(lane)?.close();
    this.incoming.set(lane, connection);
  }

  /**
   * An incoming connection closed. Returns true if the peer must be reported as unreachable:
   * responses to packets sent since the last report may be lost.
   */
  ended(lane: Lane, connection: Incoming): boolean {
    this.receivedPackets += connection.receivedPackets;
    this.receivedBytes += connection.receivedBytes;
    if (this.incoming.get(lane) === connection) this.incoming.delete(lane);
    const isAsked = [...this.lanes.values()].some((one) => one.hasPackets);
    const isLoss = isAsked && connection.receivedPackets > 0;
    if (isLoss) this.report();
    return isLoss;
  }

  stats(): PeerStats {
    let receivedPackets = this.receivedPackets;
    let receivedBytes = this.receivedBytes;
    for (const connection of this.incoming.values()) {
      receivedPackets += connection.receivedPackets;
      receivedBytes += connection.receivedBytes;
    }
    return {
      peer: this.id,
      address: this.addresses.slice(0, 1).map(formatAddress).join(),
      roundTripMs: this.lanes.get("vote")?.roundTripMs ?? null,
      sending: {
        vote: this.laneStats("vote"),
        append: this.laneStats("append"),
        snapshot: this.laneStats("snapshot"),
      },
      receivedPackets,
      receivedBytes,
    };
  }

  private report(): void {
    this.isReported = true;
    for (const lane of this.lanes.values()) lane.hasPackets = false;
  }

  private laneStats(lane: Lane): LaneStats {
    return this.lanes.get(lane)?.stats() ?? NOT_STARTED;
  }
}
