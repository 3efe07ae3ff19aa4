/**
 * A network with host names and IP addresses. Unlike in `SimNetwork`, a node calls only the
 * addresses that it was given, and reaches whichever process has the IP address at that time.
 */

import type { NodeId } from "@holdfast/raft";
import type { Clock, Lane, Network, Receiver } from "@holdfast/replica";
import { NOT_YET } from "@holdfast/replica";
import type { Process, Scheduler } from "@holdfast/virtual";

const LATENCY_MS = 2;
const TICK_MS = 250;
/** For a handshake, and for a connection whose other end is paused or cut off. */
const TIMEOUT_MS = 2000;
const SOON_MS = 100;
const PAUSE_MS = 700;

/** A link that loses large packets carries at most this size. */
export const MTU_BYTES = 1450;

/**
 * What becomes of a packet that is too large for its link.
 * - `break`: it holds up its connection, until that times out and is made again.
 * - `stall`: it holds up its connection forever.
 * - `vanish`: it is lost, and later packets arrive.
 */
export type LargePacketFate = "break" | "stall" | "vanish";

/** A process on the network. */
export interface Endpoint {
  readonly process: Process;
  readonly clock: Clock;
  readonly ip: number;
  /** Undefined if DNS has no address, or no process has that address. */
  lookUp(address: string): PodNetwork | undefined;
  at(ip: number): PodNetwork | undefined;
}

interface Link {
  addresses: readonly string[];
  attempts: number;
  /** Set while there is a connection. `from` is the id that this node has proved. */
  open: { readonly target: PodNetwork; readonly from: NodeId } | undefined;
  acknowledgedAt: number;
  /** When each lane has carried all that it was given. */
  readonly freeAt: Partial<Record<Lane, number>>;
  /** The lanes of the open connection that a large packet holds up. */
  stalled?: readonly Lane[];
  lastChunk?: { readonly packet: Uint8Array; readonly sentAt: number };
}

export class PodNetwork implements Network {
  readonly calledWithinMs: number = TIMEOUT_MS + PAUSE_MS;
  /** All pods have the secret. The library's recipe `strangers` has members without one. */
  readonly provesPeers = true;
  /** `out`: it answers calls, but its own don't get through. */
  cut: "none" | "out" | "both" = "none";
  /** The time that each chunk of a snapshot takes to get here. */
  chunkMs = 0;
  /** The bandwidth of each connection from and to this process. */
  bytesPerSecond: number = Number.POSITIVE_INFINITY;
  /** For all connections from and to this process. Default: they carry packets of any size. */
  largePackets: LargePacketFate | undefined;
  /** Nothing passes between this process and that one. */
  cutFrom: Process | undefined;
  readonly sent: { packets: number; bytes: number } = { packets: 0, bytes: 0 };
  /** When a connection to each peer was last alive, or else first wanted. */
  readonly reachedAt: Map<NodeId, number> = new Map();
  readonly #scheduler: Scheduler;
  readonly #own: Endpoint;
  readonly #links = new Map<NodeId, Link>();
  /** When a connection from each peer was last alive. */
  readonly #heardAt = new Map<NodeId, number>();
  #receiver: Receiver | undefined;

  constructor(scheduler: Scheduler, own: Endpoint) {
    this.#scheduler = scheduler;
    this.#own = own;
  }

  start(receiver: Receiver): void {
    this.#receiver = receiver;
    for (const [id, link] of this.#links) this.#dial(id, link);
    this.#tick();
  }

  setPeer(id: NodeId, addresses: readonly string[]): void {
    const known = this.#links.get(id);
    if (addresses.length === 0) this.#links.delete(id);
    else if (known !== undefined) known.addresses = addresses;
    else {
      const link = { addresses, attempts: 0, open: undefined, acknowledgedAt: 0, freeAt: {} };
      this.#links.set(id, link);
      if (!this.reachedAt.has(id)) this.reachedAt.set(id, this.#scheduler.now);
      this.#own.clock.soon(() => this.#dial(id, link));
    }
  }

  send(to: NodeId, lane: Lane, packet: Uint8Array): boolean {
    const link = this.#links.get(to);
    if (link?.open === undefined) return false;
    this.sent.packets++;
    this.sent.bytes += packet.length;
    const { target, from } = link.open;
    if (link.stalled?.includes(lane)) return true;
    const fate = this.largePackets ?? target.largePackets;
    if (fate !== undefined && packet.length > MTU_BYTES) {
      this.#lose(to, link, lane, fate);
      return true;
    }
    const { now } = this.#scheduler;
    let takesMs = (1000 * packet.length) / Math.min(this.bytesPerSecond, target.bytesPerSecond);
    if (lane === "snapshot") {
      // A rare path sends a packet twice, in place of a network that repeats it on the way. If such
      // copies took time, this unbounded queue would grow, and still deliver long after a kill.
      const { lastChunk } = link;
      const isCopy = lastChunk?.sentAt === now && Buffer.compare(lastChunk.packet, packet) === 0;
      if (!isCopy) takesMs += target.chunkMs;
      link.lastChunk = { packet, sentAt: now };
    }
    const freeAt = Math.max(now, link.freeAt[lane] ?? 0) + takesMs;
    link.freeAt[lane] = freeAt;
    const waitMs = freeAt - now;
    this.carry(target, () => target.#receiver?.received(from, lane, packet), waitMs);
    return true;
  }

  acknowledgedMsAgo(peer: NodeId): number {
    const link = this.#links.get(peer);
    return link?.open ? this.#scheduler.now - link.acknowledgedAt : Number.POSITIVE_INFINITY;
  }

  isDelivering(to: NodeId, lane: Lane): boolean {
    const link = this.#links.get(to);
    return link?.open !== undefined && !link.stalled?.includes(lane);
  }

  isHeard(peer: NodeId): boolean {
    const heardAt = this.#heardAt.get(peer);
    return heardAt !== undefined && this.#scheduler.now - heardAt <= TIMEOUT_MS;
  }

  async close(): Promise<void> {
    this.#receiver = undefined;
  }

  /** Runs `arrive` in the target's process, over a connection that this process has opened. */
  carry(target: PodNetwork, arrive: () => void, waitMs = 0): void {
    this.#scheduler.after(LATENCY_MS + waitMs, () => {
      if (this.#reaches(target)) target.#own.process.deliver("io", arrive);
    });
  }

  /** Like `carry`, for an answer on such a connection. */
  carryBack(target: PodNetwork, arrive: () => void): void {
    this.#scheduler.after(LATENCY_MS, () => {
      if (this.#reaches(target)) this.#own.process.deliver("io", arrive);
    });
  }

  #lose(id: NodeId, link: Link, lane: Lane, fate: LargePacketFate): void {
    if (fate !== "vanish") link.stalled = [...(link.stalled ?? []), lane];
    if (fate !== "break") return;
    const { open } = link;
    this.#own.clock.setTimer(TIMEOUT_MS, () => link.open === open && this.#fail(id, link, 0));
  }

  #reaches(target: PodNetwork): boolean {
    if (this.cutFrom === target.#own.process || target.cutFrom === this.#own.process) return false;
    return this.cut === "none" && target.cut !== "both";
  }

  /** Calls `ip` if it is given, and otherwise the next address. */
  #dial(id: NodeId, link: Link, ip?: string): void {
    const receiver = this.#receiver;
    if (receiver === undefined || this.#links.get(id) !== link) return;
    const target =
      ip === undefined
        ? this.#own.lookUp(link.addresses[link.attempts++ % link.addresses.length] ?? "")
        : this.#own.at(Number(ip));
    const fail = (pauseMs: number): void =>
      this.#fail(id, link, pauseMs, ip === undefined ? receiver.ipOf?.(id) : undefined);
    let isOver = false;
    const timeout = this.#own.clock.setTimer(target === undefined ? 0 : TIMEOUT_MS, () => {
      isOver = true;
      fail(PAUSE_MS);
    });
    if (target === undefined) return;
    const hello = receiver.hello(id);
    this.carry(target, () => {
      const greeting = target.#receiver?.greeted(hello, () => false, String(this.#own.ip));
      if (greeting === undefined) return;
      if (greeting.verdict === "welcome") target.#heardAt.set(greeting.from, this.#scheduler.now);
      this.carryBack(target, () => {
        if (isOver || this.#links.get(id) !== link) return;
        timeout.cancel();
        const verdict = receiver.answered(id, greeting.answer);
        link.acknowledgedAt = this.#scheduler.now;
        if (verdict === "welcome") link.open = { target, from: greeting.from };
        else fail(NOT_YET.includes(verdict) ? SOON_MS : PAUSE_MS);
      });
    });
  }

  /** As over TCP, an attempt at `ip` follows at once. */
  #fail(id: NodeId, link: Link, pauseMs: number, ip?: string): void {
    if (this.#links.get(id) !== link) return;
    link.open = undefined;
    link.stalled = [];
    this.#own.clock.setTimer(ip === undefined ? pauseMs : 0, () => this.#dial(id, link, ip));
    this.#receiver?.unreachable(id);
  }

  #tick(): void {
    const { now } = this.#scheduler;
    for (const [id, link] of [...this.#links]) {
      if (link.open === undefined) continue;
      const { target, from } = link.open;
      const { isAlive, isPaused } = target.#own.process;
      if (isAlive && !isPaused && this.#reaches(target)) {
        link.acknowledgedAt = now;
        this.reachedAt.set(id, now);
        target.#heardAt.set(from, now);
      } else if (!isAlive || now - link.acknowledgedAt > TIMEOUT_MS) this.#fail(id, link, 0);
    }
    this.#own.clock.setTimer(TICK_MS, () => this.#tick());
  }
}
