/** The `Network` port of one node process on the simulated network. */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Lane, Network, Receiver } from "@holdfast/replica";
import type { Process } from "../time/process.ts";

/** What a port needs from its network. */
export interface PortOwner {
  started(port: Port): void;
  /** Sends to the node `id` at the place `to`. */
  send(port: Port, to: NodeId, lane: Lane, packet: Uint8Array, id: NodeId): boolean;
  /** Breaks the connections to the place `to`. */
  hangUp(port: Port, to: NodeId): void;
  /** Whether no fault holds up this lane to the place `to`. */
  isPassable(port: Port, to: NodeId, lane: Lane): boolean;
}

/** The ids that two nodes have proved to each other in a handshake. */
export interface Ends {
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Places are numbered from 1. Their numbers are the addresses of this network. By default a node
 * has the number of its place as its id.
 */
export class Port implements Network {
  /** The place of this port. */
  readonly id: NodeId;
  /** The id that its process has proved; 0 before the first handshake. */
  nodeId: NodeId = 0;
  /** Bytes that arrived during a pause and are not read yet. */
  unreadBytes = 0;
  /** The places that it has begun to connect to. */
  readonly dialed: Set<NodeId> = new Set();
  readonly #owner: PortOwner;
  readonly #process: Process | undefined;
  #receiver: Receiver | undefined;
  #isReplaced = false;
  /** The port that had this address before. Its process may still run. */
  #previous: Port | undefined;
  /** The places of nodes whose address is known; 0 for those that are forgotten. */
  readonly #places = new Map<NodeId, NodeId>();

  constructor(id: NodeId, owner: PortOwner, process: Process | undefined) {
    this.id = id;
    this.#owner = owner;
    this.#process = process;
  }

  /** Whether packets can be received: started, and not closed, replaced or dead. */
  get isOpen(): boolean {
    return !this.#isReplaced && this.canSend;
  }

  /**
   * Whether packets can be sent. This remains true when another process has taken over the address,
   * as long as this one runs (fault:second-process).
   */
  get canSend(): boolean {
    return this.#receiver !== undefined && (this.#process?.isAlive ?? true);
  }

  /** Whether arriving packets must wait for the process. */
  get isQueueing(): boolean {
    return this.#process?.isQueueing ?? false;
  }

  /** Whether the process accepts no connection. One that is only short of CPU time does. */
  get isStalled(): boolean {
    return this.isQueueing && this.#process?.isBusy !== true;
  }

  start(receiver: Receiver): void {
    assert(this.#receiver === undefined, "network.start: called twice");
    this.#receiver = receiver;
    this.#owner.started(this);
  }

  setPeer(id: NodeId, addresses: readonly string[]): void {
    // No node is at an address that isn't a number.
    this.#places.set(id, Number(addresses[0]) || 0);
  }

  /** The next packet dials the peer again. */
  reconnect(peer: NodeId): void {
    const place = this.#places.get(peer) ?? peer;
    if (this.isOpen && place !== 0) this.#owner.hangUp(this, place);
  }

  /** Whether its process has asked for a connection to this place. */
  hasPeerAt(place: NodeId): boolean {
    return [...this.#places.values()].includes(place);
  }

  send(to: NodeId, lane: Lane, packet: Uint8Array): boolean {
    const place = this.#places.get(to) ?? to;
    return this.canSend && this.#owner.send(this, place, lane, packet, to);
  }

  isDelivering(to: NodeId, lane: Lane): boolean {
    return this.#owner.isPassable(this, this.#places.get(to) ?? to, lane);
  }

  async close(): Promise<void> {
    this.stop();
  }

  /** Stops sending and receiving. */
  stop(): void {
    this.#receiver = undefined;
  }

  /** Takes over the address: the previous port receives nothing more. */
  takeOver(previous: Port): void {
    previous.#isReplaced = true;
    this.#previous = previous;
  }

  /** Whether another running process still sends under the same id. */
  get hasDuplicate(): boolean {
    return this.#previous?.canSend === true;
  }

  /**
   * The handshake before a connection is used, with each node that may be at the target's place.
   * Undefined if either side refuses.
   */
  handshake(target: Port, ids: readonly NodeId[] = this.#idsAt(target.id)): Ends | undefined {
    for (const to of ids) {
      const hello = this.#receiver?.hello(to);
      if (hello === undefined || target.#receiver === undefined) return undefined;
      const { from, verdict, answer } = target.#receiver.greeted(hello, () => this.hasDuplicate);
      if (this.#receiver?.answered(to, answer) !== "welcome" || verdict !== "welcome") continue;
      this.nodeId = from;
      target.nodeId = to;
      return { from, to };
    }
    return undefined;
  }

  /** False if the receiver no longer trusts the connection. */
  received(from: NodeId, lane: Lane, packet: Uint8Array): boolean {
    return !this.isOpen || this.#receiver?.received(from, lane, packet) !== false;
  }

  /** The nodes at this place can't be reached. */
  unreachable(place: NodeId): void {
    this.#report(place, (id) => this.#receiver?.unreachable(id));
  }

  /** The process at this place seems to have ended. */
  down(place: NodeId): void {
    this.#report(place, (id) => this.#receiver?.down?.(id));
  }

  #report(place: NodeId, about: (id: NodeId) => void): void {
    if (!this.isOpen) return;
    const report = (): void => {
      for (const id of this.#idsAt(place)) about(id);
    };
    if (this.isQueueing) this.whenReading(report);
    else report();
  }

  /** All nodes that may be at this place. While one replaces another, there are two. */
  #idsAt(place: NodeId): readonly NodeId[] {
    const ids = [...this.#places].filter(([, at]) => at === place).map(([id]) => id);
    return ids.length > 0 || this.#places.has(place) ? ids : [place];
  }

  /** Runs `read` when the process next handles I/O: at once, unless it is paused. */
  whenReading(read: () => void): void {
    if (this.#process === undefined) read();
    else this.#process.deliver("io", read);
  }
}
