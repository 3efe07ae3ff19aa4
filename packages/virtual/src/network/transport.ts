/** Sends the packets of all ports: finds or makes connections, and reports unreachable peers. */

import type { NodeId } from "@holdfast/raft";
import type { Lane } from "@holdfast/replica";
import type { Scheduler } from "../time/scheduler.ts";
import {
  type ConnectedLink,
  Connection,
  type ConnectionOwner,
  PacketInFlight,
} from "./connection.ts";
import type { CurrentWeather } from "./current-weather.ts";
import { Datagrams } from "./datagrams.ts";
import { LANES, laneNumber } from "./link.ts";
import type { LinkTable } from "./links.ts";
import type { Loss, PacketTracker } from "./observer.ts";
import type { NetworkOptions, PacketFilter } from "./options.ts";
import type { Port } from "./port.ts";
import { drawDelay, drawLateness } from "./weather.ts";

/** Minimum time between two reports that a peer is unreachable, in ms. */
const REPORT_MS = 50;
/**
 * First pause before a failed connection attempt is repeated, in ms. It doubles up to the maximum.
 */
const DIAL_MS = 50;
const DIAL_MS_MAX = 1000;
/** Pause after a refused handshake, in ms. */
const REFUSED_MS = 100;
/** Delay of a retransmission on an ordered connection, in ms. */
const RETRANSMIT_MS = 200;

/** The parts of a network that its transport uses. */
export interface NetworkParts {
  readonly scheduler: Scheduler;
  readonly tracker: PacketTracker;
  readonly weather: CurrentWeather;
  readonly links: LinkTable;
  /** By node id. */
  readonly ports: (Port | undefined)[];
  /** All nodes that ever had a port. */
  readonly ids: ReadonlySet<NodeId>;
}

export class Transport {
  filter: PacketFilter | undefined;
  readonly #parts: NetworkParts;
  readonly #isOrdered: boolean;
  readonly #socketBytesMax: number;
  readonly #connectionOwner: ConnectionOwner;
  readonly #datagrams: Datagrams;

  constructor(parts: NetworkParts, options: NetworkOptions) {
    const { weather, tracker, ports, scheduler } = parts;
    this.#parts = parts;
    this.#isOrdered = options.carrying === "connections";
    this.#socketBytesMax = options.socketBytesMax ?? 1 << 20;
    this.#datagrams = new Datagrams(scheduler, tracker, weather, (id) => ports[id]);
    this.#connectionOwner = {
      scheduler,
      tracker,
      isOrdered: this.#isOrdered,
      queueBytesMax: options.queueBytesMax ?? 1 << 20,
      peerTimeoutMs: options.peerTimeoutMs ?? 2000,
      delay: (link) => drawDelay(weather.now, link.random),
      onBroken: (connection) => this.onBroken(connection),
      onUntrusted: (connection) => this.#onUntrusted(connection),
      onUnread: (port) => this.#onUnread(port),
    };
  }

  /**
   * Sends to the node `peer` at the place `to`. False if there is no connection to it, so the
   * sender knows that the packet is lost.
   */
  send(port: Port, to: NodeId, lane: Lane, bytes: Uint8Array, peer: NodeId): boolean {
    const { tracker, links } = this.#parts;
    const { id: from } = port;
    if (to === from || to < 1 || to >= links.ids) return false; // no such node
    const id = tracker.sent(from, to, lane, bytes);
    const link = links.get(from, to);
    if (this.filter?.(from, to, lane, bytes) === false || link.drops(lane, bytes)) {
      tracker.lost(id, "filter");
      return true;
    }
    let connection = link.connections[laneNumber(lane)];
    if (connection === undefined || !this.#isUsable(connection, port)) {
      const made = this.#connect(link, lane, port);
      if (!(made instanceof Connection)) {
        tracker.lost(id, made);
        return false;
      }
      connection = made;
    }
    if (connection.ends.to !== peer) {
      // With TCP each node has its own connection, so the one at this place is asked about both.
      const { target } = connection;
      if (this.#failureToConnect(link, lane, target) === undefined) port.handshake(target, [peer]);
      tracker.lost(id, "refused");
      return false;
    }
    if (this.#isOrdered) this.#sendInOrder(connection, id, bytes);
    else this.#sendAlone(connection, id, bytes);
    return true;
  }

  /** Connects to every other node, with retries until each connection is made. */
  connectToAll(port: Port): void {
    const { ids, ports } = this.#parts;
    for (const to of ids) {
      if (to === port.id) continue;
      this.#dial(port, to);
      // A node that started before this place existed would have been calling it all the time.
      const other = ports[to];
      if (other?.hasPeerAt(port.id) !== true || other.dialed.has(port.id)) continue;
      other.whenReading(() => this.#dial(other, port.id));
    }
  }

  /** Reports the receiver as unreachable to the sender, at most once per {@link REPORT_MS}. */
  reportUnreachable(link: ConnectedLink): void {
    const { weather, ports, scheduler } = this.#parts;
    const { now } = scheduler;
    if (link.reportedAt + REPORT_MS > now) return;
    const port = ports[link.from];
    if (port === undefined || !port.isOpen) return;
    link.reportedAt = now;
    const delayMs = drawDelay(weather.now, link.random);
    scheduler.after(delayMs, () => port.unreachable(link.to));
  }

  /**
   * The process at `link.to` has ended. As with TCP, the sender learns it once the end of the
   * connections has followed the last packets, and a new one is refused a round trip later.
   */
  reportDown(link: ConnectedLink): void {
    const { weather, ports, scheduler, links } = this.#parts;
    const port = ports[link.from];
    if (port === undefined || !port.isOpen) return;
    const back = links.get(link.to, link.from);
    const delay = (): number => drawDelay(weather.now, link.random);
    const inFlightMs = back.connections.map((one) => (one?.lastArrival ?? 0) - scheduler.now);
    scheduler.after(Math.max(delay(), ...inFlightMs) + delay() + delay(), () => {
      const isBack = ports[link.to]?.isOpen === true;
      if (!isBack && isPassable(link) && isPassable(back)) port.down(link.to);
    });
  }

  /** Called when a connection has broken: reports it, and delays the next attempt. */
  onBroken(connection: Connection): void {
    const { link, lane } = connection;
    if (link.connections[laneNumber(lane)] !== connection) return; // replaced since
    link.dialFailed(laneNumber(lane), this.#parts.scheduler.now, DIAL_MS, DIAL_MS_MAX);
    this.reportUnreachable(link);
  }

  #dial(port: Port, to: NodeId): void {
    const { links, ports, scheduler } = this.#parts;
    if (!port.isOpen || ports[port.id] !== port) return;
    port.dialed.add(to);
    const link = links.get(port.id, to);
    const existing = link.connections[laneNumber("vote")];
    if (existing !== undefined && this.#isUsable(existing, port)) return;
    if (this.#connect(link, "vote", port) instanceof Connection) return;
    const pauseMs = Math.max(1, link.nextDialAt(laneNumber("vote")) - scheduler.now);
    scheduler.after(pauseMs, () => port.whenReading(() => this.#dial(port, to)));
  }

  #onUntrusted(connection: Connection): void {
    const { from, to } = connection.link;
    this.onBroken(connection);
    this.reportUnreachable(this.#parts.links.get(to, from));
  }

  #sendInOrder(connection: Connection, id: number, bytes: Uint8Array): void {
    const { random } = connection.link;
    const weather = this.#parts.weather.now;
    const isRetransmitted = weather.lost > 0 && random.chance(weather.lost, 1000);
    const extraMs = drawLateness(weather, random, bytes) + (isRetransmitted ? RETRANSMIT_MS : 0);
    const damage = connection.link.drawDamage();
    connection.send(new PacketInFlight(id, bytes, extraMs, connection, damage));
  }

  #sendAlone(connection: Connection, id: number, bytes: Uint8Array): void {
    const { link, lane } = connection;
    if (link.lane(laneNumber(lane)).isCut) {
      this.#parts.tracker.lost(id, "cut");
      this.reportUnreachable(link);
    } else if (link.drawDamage() !== undefined) {
      // Datagrams have a checksum: a damaged one is dropped.
      this.#parts.tracker.lost(id, "damage");
    } else {
      this.#datagrams.send(connection, id, bytes);
    }
  }

  /** Whether the connection still joins this sender and the current port of the receiver. */
  #isUsable(connection: Connection, source: Port): boolean {
    const { isBroken, isSilent, target } = connection;
    if (isBroken || isSilent || connection.source !== source) return false;
    return target.isOpen && this.#parts.ports[target.id] === target;
  }

  /** Replaces the connection of a lane. Returns the reason if none can be made. */
  #connect(link: ConnectedLink, lane: Lane, source: Port): Connection | Loss {
    const number = laneNumber(lane);
    const target = this.#parts.ports[link.to];
    retire(link.connections[number], target);
    link.connections[number] = undefined;
    const { now } = this.#parts.scheduler;
    if (this.#isOrdered && now < link.nextDialAt(number)) return "break";
    const loss = this.#failureToConnect(link, lane, target);
    const ends = loss === undefined && target !== undefined ? source.handshake(target) : undefined;
    if (ends === undefined || target === undefined) {
      // The peer may be ready to accept soon.
      if (loss === undefined) link.dialFailed(number, now, REFUSED_MS, REFUSED_MS);
      else link.dialFailed(number, now, DIAL_MS, DIAL_MS_MAX);
      this.reportUnreachable(link);
      return loss ?? "refused";
    }
    link.dialSucceeded(number);
    const connection = new Connection(this.#connectionOwner, { link, lane, source, target, ends });
    link.connections[number] = connection;
    return connection;
  }

  /** Why the target can't be reached now, if so. A paused process accepts no connections. */
  #failureToConnect(link: ConnectedLink, lane: Lane, target: Port | undefined): Loss | undefined {
    if (target === undefined || !target.isOpen || target.isStalled) return "down";
    return link.lane(laneNumber(lane)).isCut ? "cut" : undefined;
  }

  /**
   * Breaks the connections with the oldest unread packets while a paused process has full sockets.
   */
  #onUnread(port: Port): void {
    while (port.unreadBytes > this.#socketBytesMax) {
      const oldest = this.#parts.links.oldestUnread(port.id);
      if (oldest === undefined) return;
      oldest.break("overflow");
      this.onBroken(oldest);
    }
  }
}

function isPassable(link: ConnectedLink): boolean {
  return LANES.map((lane) => link.lane(laneNumber(lane))).every(
    ({ isCut, isClogged }) => !isCut && !isClogged,
  );
}

/** Replaces a connection. Packets in flight still arrive, unless the receiver has restarted. */
function retire(connection: Connection | undefined, target: Port | undefined): void {
  if (connection === undefined || connection.isBroken) return;
  if (connection.target === target && target.isOpen) connection.stopSending();
  else connection.break("down");
}
