/**
 * The `Network` port in memory and virtual time. Packets travel on directed links, which can have
 * faults. All randomness comes from a seed, separately for each link.
 */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Lane, Network } from "@holdfast/replica";
import type { Lift } from "../active-faults.ts";
import type { Random } from "../random.ts";
import type { Process } from "../time/process.ts";
import type { Scheduler } from "../time/scheduler.ts";
import { CurrentWeather } from "./current-weather.ts";
import { type Corruption, type Drop, LANES, type Link, laneNumber } from "./link.ts";
import { LinkTable } from "./links.ts";
import { type NetworkFigures, type NetworkObserver, PacketTracker } from "./observer.ts";
import type { NetworkOptions, PacketFilter } from "./options.ts";
import { Port, type PortOwner } from "./port.ts";
import { linksOf } from "./shapes.ts";
import { Transport } from "./transport.ts";
import type { Weather } from "./weather.ts";

/** One network for all nodes of a simulated cluster. `attach` gives each process its port. */
export class SimNetwork {
  readonly #tracker = new PacketTracker();
  readonly #weather = new CurrentWeather();
  readonly #transport: Transport;
  readonly #portOwner: PortOwner;
  readonly #links: LinkTable;
  /** By node id. */
  readonly #ports: (Port | undefined)[] = [];
  readonly #ids = new Set<NodeId>();

  constructor(scheduler: Scheduler, random: Random, options: NetworkOptions = {}) {
    this.#links = new LinkTable(random);
    this.#transport = new Transport(
      {
        scheduler,
        tracker: this.#tracker,
        weather: this.#weather,
        links: this.#links,
        ports: this.#ports,
        ids: this.#ids,
      },
      options,
    );
    this.#portOwner = {
      started: (port) => this.#started(port),
      send: (port, to, lane, packet, id) => this.#transport.send(port, to, lane, packet, id),
      hangUp: (port, to) => {
        if (this.#ports[to] !== undefined) this.breakConnections([{ from: port.id, to }]);
      },
      isPassable: (port, to, lane) => {
        if (this.#ports[to] === undefined) return false;
        const { isCut, isClogged } = this.#links.get(port.id, to).lane(laneNumber(lane));
        return !isCut && !isClogged;
      },
    };
  }

  /** Called for every packet before it leaves; returning false drops it. Default: none. */
  get filter(): PacketFilter | undefined {
    return this.#transport.filter;
  }

  set filter(filter: PacketFilter | undefined) {
    this.#transport.filter = filter;
  }

  /** Current delay and loss. Setting it doesn't end an override. */
  get weather(): Weather {
    return this.#weather.now;
  }

  set weather(weather: Weather) {
    this.#weather.setBase(weather);
  }

  /** Replaces the weather until lifted. The latest override wins. */
  overrideWeather(weather: Weather): Lift {
    return this.#weather.override(weather);
  }

  /** Called for every packet from now on. Costs nothing if unset. */
  get observer(): NetworkObserver | undefined {
    return this.#tracker.observer;
  }

  set observer(observer: NetworkObserver | undefined) {
    this.#tracker.observer = observer;
  }

  /** Counters over all nodes: packets and bytes sent, and what happened to them. */
  figures(): NetworkFigures {
    return this.#tracker.figures();
  }

  /** Number of packets that each node has sent, by id. */
  get sent(): ReadonlyMap<NodeId, number> {
    const ids = Array.from({ length: this.#links.ids }, (_, id) => id);
    return new Map(ids.map((id) => [id, this.#tracker.sentBy(id)]));
  }

  /**
   * Creates a port for one process of node `id`. Its `start` replaces the previous port of that
   * node, which receives nothing more, but can send as long as its `process` runs. Packets in
   * flight to the previous port are lost. Incoming packets are delivered through `process`, if
   * there is one.
   */
  attach(id: NodeId, process?: Process): Network {
    assert(Number.isSafeInteger(id) && id > 0, "network.attach: id");
    this.#links.grow(id);
    this.#ids.add(id);
    return new Port(id, this.#portOwner, process);
  }

  /** Removes the port of a node: it can neither send nor receive, and its connections are gone. */
  detach(id: NodeId): void {
    this.#ports[id]?.stop();
    this.#ports[id] = undefined;
  }

  /**
   * The process of this node has ended on a machine that stays up, and refuses connections. The
   * nodes that can reach it soon get the hint `down`, unless it is back by then.
   */
  exited(id: NodeId): void {
    for (const from of this.#ids) {
      if (from !== id) this.#transport.reportDown(this.#links.get(from, id));
    }
  }

  /** The sender of each link gets the hint that the receiver is down, whether it is or not. */
  hintDown(links: readonly Link[]): void {
    for (const { from, to } of links) this.#ports[from]?.down(to);
  }

  /**
   * Nothing arrives over these links until lifted. Affects only the given lanes, like `clog`
   * and `slow`.
   */
  cut(links: readonly Link[], lanes: readonly Lane[] = LANES): Lift {
    return this.#links.addFault(links, { kind: "cut", lanes });
  }

  /** Packets on these links wait until lifted, then leave in one burst. */
  clog(links: readonly Link[], lanes: readonly Lane[] = LANES): Lift {
    return this.#links.addFault(links, { kind: "clog", lanes });
  }

  /**
   * Limits each lane of these links to a number of bytes per second. Packets that exceed it wait.
   */
  slow(links: readonly Link[], bytesPerSecond: number, lanes: readonly Lane[] = LANES): Lift {
    assert(bytesPerSecond > 0, "network.slow: rate");
    return this.#links.addFault(links, { kind: "slow", lanes, bytesPerSecond });
  }

  /** Drops packets on these links until lifted. */
  drop(links: readonly Link[], drop: Drop): Lift {
    return this.#links.addFault(links, { kind: "drop", drop });
  }

  /**
   * Damages packets on these links until lifted. A connection then becomes a byte stream through
   * the production framing, and breaks when that detects the damage. A packet without a connection
   * is lost.
   */
  corrupt(links: readonly Link[], corruption: Corruption): Lift {
    return this.#links.addFault(links, { kind: "corrupt", corruption });
  }

  /**
   * Breaks the connections of these links and lanes now. Packets in flight are lost, and both ends
   * are soon told that the other is unreachable.
   */
  breakConnections(links: readonly Link[], lanes: readonly Lane[] = LANES): void {
    for (const { from, to } of links) {
      const link = this.#links.get(from, to);
      for (const lane of lanes) {
        const connection = link.connections[laneNumber(lane)];
        if (connection === undefined || connection.isBroken) continue;
        connection.break("break");
        this.#transport.onBroken(connection);
      }
      this.#transport.reportUnreachable(link);
      this.#transport.reportUnreachable(this.#links.get(to, from));
    }
  }

  /** Cuts a node off from all others, in both directions. */
  isolate(id: NodeId): void {
    const nodes = Array.from({ length: this.#links.ids - 1 }, (_, i) => i + 1);
    this.cut(linksOf({ kind: "isolate", who: id }, () => id, nodes));
  }

  /**
   * Lifts all faults on links between two of these nodes. Without `among`: all faults and weather
   * overrides, and old packets are no longer replayed.
   */
  heal(among?: readonly NodeId[]): void {
    if (among === undefined) this.#weather.reset();
    this.#links.heal(among);
  }

  /** Whether this link is cut on all of these lanes. */
  isCut(from: NodeId, to: NodeId, lanes: readonly Lane[] = LANES): boolean {
    const link = this.#links.get(from, to);
    return lanes.every((lane) => link.lane(laneNumber(lane)).isCut);
  }

  /** Delivers a packet as if `from` had sent it. */
  deliver(from: NodeId, to: NodeId, lane: Lane, packet: Uint8Array): void {
    const port = this.#ports[to];
    port?.whenReading(() => port.received(from, lane, packet));
  }

  #started(port: Port): void {
    const previous = this.#ports[port.id];
    if (previous !== undefined) port.takeOver(previous);
    this.#ports[port.id] = port;
    this.#transport.connectToAll(port);
  }
}
