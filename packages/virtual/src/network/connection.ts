/**
 * The packets in flight from one node to another on one lane. An ordered connection delivers
 * without gaps until it breaks as a whole, like TCP. Without order each packet travels on its own.
 */

import type { Lane, Timer } from "@holdfast/replica";
import { FRAME_HEADER_BYTES } from "@holdfast/replica";
import { TimedEvent } from "../time/event-queue.ts";
import type { Scheduler } from "../time/scheduler.ts";
import type { DamageKind } from "./damage.ts";
import { type LaneState, type LinkState, laneNumber } from "./link.ts";
import type { Loss, PacketTracker } from "./observer.ts";
import type { Ends, Port } from "./port.ts";
import { DamagedStream, type StreamOwner } from "./stream.ts";

/** A link and its connections. */
export type ConnectedLink = LinkState<Connection>;

/** What a connection needs from its network. */
export interface ConnectionOwner {
  readonly scheduler: Scheduler;
  readonly tracker: PacketTracker;
  readonly isOrdered: boolean;
  /** Maximum bytes queued while the link is clogged, slow or cut. */
  readonly queueBytesMax: number;
  /** How long an ordered connection survives a cut, in ms. */
  readonly peerTimeoutMs: number;
  /** Draws the delay of a packet on this link, in ms. */
  delay(link: ConnectedLink): number;
  /** The connection broke: the sender must be informed. */
  onBroken(connection: Connection): void;
  /** The receiver got damaged bytes and has closed the connection. */
  onUntrusted(connection: Connection): void;
  /** The port has received a packet that its paused process can't read yet. */
  onUnread(port: Port): void;
}

/** A packet in flight, scheduled for its arrival. */
export class PacketInFlight extends TimedEvent {
  readonly id: number;
  readonly bytes: Uint8Array;
  /** Delay beyond that of the link, in ms. */
  readonly extraMs: number;
  /** How its bytes are damaged in transit. */
  readonly damage: DamageKind | undefined;
  readonly #connection: Connection;

  constructor(
    id: number,
    bytes: Uint8Array,
    extraMs: number,
    connection: Connection,
    damage?: DamageKind,
  ) {
    super();
    this.id = id;
    this.bytes = bytes;
    this.extraMs = extraMs;
    this.damage = damage;
    this.#connection = connection;
  }

  override run(): void {
    this.#connection.onArrival(this);
  }
}

export class Connection {
  readonly link: ConnectedLink;
  readonly lane: Lane;
  readonly source: Port;
  readonly target: Port;
  readonly ends: Ends;
  isBroken = false;
  readonly #owner: ConnectionOwner;
  readonly #number: number;
  /** Packets in flight, in order if the connection is ordered. The first `#unread` have arrived. */
  #queue: PacketInFlight[] = [];
  /** Packets of `#queue` that wait in the socket of a paused process. */
  #unread = 0;
  /** When the first of them arrived. */
  #unreadSince = 0;
  /** Packets of `#queue` whose arrival is blocked by a cut. */
  #stalled = 0;
  #lastArrival = 0;
  /** Not sent yet, because the link is clogged, slow or cut. */
  #unsent: PacketInFlight[] = [];
  #unsentBytes = 0;
  /** Sends the first unsent packet over a slow link. */
  #slowSend: Timer | undefined;
  /** Breaks the connection if the cut lasts too long. */
  #cutTimer: Timer | undefined;
  /** Set from the first damaged packet on. */
  #stream: DamagedStream | undefined;
  readonly #onRead = (): void => this.#readNext();

  constructor(
    owner: ConnectionOwner,
    {
      link,
      lane,
      source,
      target,
      ends,
    }: Pick<Connection, "link" | "lane" | "source" | "target" | "ends">,
  ) {
    this.#owner = owner;
    this.link = link;
    this.lane = lane;
    this.ends = ends;
    this.#number = laneNumber(lane);
    this.source = source;
    this.target = target;
  }

  /** Id of the oldest packet in the socket; Infinity if there is none. */
  get oldestUnread(): number {
    return this.#unread === 0
      ? Number.POSITIVE_INFINITY
      : (this.#queue[0]?.id ?? Number.POSITIVE_INFINITY);
  }

  /** When the last packet that has left arrives, unless a fault holds it up. */
  get lastArrival(): number {
    return this.#lastArrival;
  }

  /** Whether the receiver has read nothing for longer than the peer timeout. */
  get isSilent(): boolean {
    const { isOrdered, peerTimeoutMs, scheduler } = this.#owner;
    return isOrdered && this.#unread > 0 && scheduler.now - this.#unreadSince > peerTimeoutMs;
  }

  send(packet: PacketInFlight): void {
    if (this.#isFree() && this.#unsent.length === 0) {
      this.#dispatch(packet, this.#owner.delay(this.link) + packet.extraMs);
    } else {
      this.#queueUnsent(packet);
    }
  }

  /** Called when the faults on its lane have changed. */
  onLaneChange(): void {
    this.#slowSend?.cancel();
    this.#slowSend = undefined;
    if (!this.#laneState.isCut) this.#resumeStalled();
    if (this.#isFree()) this.#sendUnsent();
    else this.#sendSlowly();
    this.#watchCut();
  }

  /** A packet arrives. On an ordered connection this is always the next in order. */
  onArrival(packet: PacketInFlight): void {
    const { tracker, isOrdered } = this.#owner;
    if (isOrdered) {
      this.#onNextArrival();
    } else if (this.isBroken) {
      tracker.lost(packet.id, "break");
    } else if (this.#laneState.isCut) {
      tracker.lost(packet.id, "cut");
    } else if (!this.target.isOpen) {
      tracker.lost(packet.id, "down");
    } else if (this.target.isQueueing) {
      this.#queue.push(packet);
      this.#keepUnread(packet);
    } else {
      this.#receive(packet);
    }
  }

  /** The sender is gone. Unsent packets are lost, those in flight still arrive. */
  stopSending(): void {
    this.#slowSend?.cancel();
    const { tracker } = this.#owner;
    const stalled = this.#queue.splice(this.#unread, this.#stalled);
    for (const packet of [...stalled, ...this.#unsent]) tracker.lost(packet.id, "break");
    this.#stalled = 0;
    this.#unsent = [];
  }

  /** Loses all packets in flight. Nothing can be sent afterwards. */
  break(why: Loss): void {
    if (this.isBroken) return;
    this.isBroken = true;
    this.#slowSend?.cancel();
    this.#cutTimer?.cancel();
    for (const { bytes } of this.#queue.slice(0, this.#unread)) {
      this.target.unreadBytes -= bytes.length;
    }
    for (const packet of [...this.#queue, ...this.#unsent]) {
      packet.cancel();
      this.#owner.tracker.lost(packet.id, why);
    }
    this.#stream?.end(why);
    this.#unread = 0;
    this.#queue = [];
    this.#unsent = [];
  }

  get #laneState(): LaneState {
    return this.link.lane(this.#number);
  }

  /** Whether packets can be sent without waiting. */
  #isFree(): boolean {
    const { isClogged, isCut, bytesPerSecond } = this.#laneState;
    if (isClogged || bytesPerSecond !== Number.POSITIVE_INFINITY) return false;
    return !(isCut && this.#owner.isOrdered);
  }

  #dispatch(packet: PacketInFlight, delayMs: number): void {
    const { scheduler, isOrdered } = this.#owner;
    if (!isOrdered) {
      scheduler.schedule(packet, delayMs);
      this.#lastArrival = Math.max(this.#lastArrival, packet.time);
      return;
    }
    scheduler.schedule(packet, Math.max(delayMs, this.#lastArrival - scheduler.now));
    this.#lastArrival = packet.time;
    this.#queue.push(packet);
  }

  #queueUnsent(packet: PacketInFlight): void {
    const { tracker, queueBytesMax } = this.#owner;
    const bytes = packet.bytes.length + FRAME_HEADER_BYTES;
    if (this.#unsentBytes > 0 && this.#unsentBytes + bytes > queueBytesMax) {
      // Drop the newest packet: the receiver may be waiting for an older one.
      tracker.lost(packet.id, "overflow");
      return;
    }
    this.#unsent.push(packet);
    this.#unsentBytes += bytes;
    this.#sendSlowly();
    this.#watchCut();
  }

  /** Sends all unsent packets in one burst. */
  #sendUnsent(): void {
    if (this.#unsent.length === 0) return;
    const unsent = this.#unsent;
    this.#unsent = [];
    this.#unsentBytes = 0;
    const delayMs = this.#owner.delay(this.link);
    for (const packet of unsent) this.#dispatch(packet, delayMs);
  }

  /** Starts to send the first unsent packet over a slow link, unless a clog or a cut blocks it. */
  #sendSlowly(): void {
    const { isClogged, isCut, bytesPerSecond } = this.#laneState;
    const first = this.#unsent[0];
    if (first === undefined || this.#slowSend !== undefined || isClogged) return;
    if (bytesPerSecond === Number.POSITIVE_INFINITY || (isCut && this.#owner.isOrdered)) return;
    const sendMs = ((first.bytes.length + FRAME_HEADER_BYTES) * 1000) / bytesPerSecond;
    this.#slowSend = this.#owner.scheduler.after(sendMs, () => {
      this.#slowSend = undefined;
      this.#unsent.shift();
      this.#unsentBytes -= first.bytes.length + FRAME_HEADER_BYTES;
      this.#dispatch(first, this.#owner.delay(this.link) + first.extraMs);
      this.#sendSlowly();
    });
  }

  /** Starts the timer that breaks the connection, if a cut holds packets up. */
  #watchCut(): void {
    const { isOrdered, peerTimeoutMs, scheduler } = this.#owner;
    if (!isOrdered || !this.#laneState.isCut) {
      this.#cutTimer?.cancel();
      this.#cutTimer = undefined;
      return;
    }
    if (this.#cutTimer !== undefined || this.#unsent.length + this.#stalled === 0) return;
    this.#cutTimer = scheduler.after(peerTimeoutMs, () => {
      this.break("cut");
      this.#owner.onBroken(this);
    });
  }

  /** Retransmits the packets that a cut has blocked. */
  #resumeStalled(): void {
    if (this.#stalled === 0) return;
    const { scheduler } = this.#owner;
    const delayMs = this.#owner.delay(this.link);
    for (; this.#stalled > 0; this.#stalled--)
      scheduler.after(delayMs, () => this.#onNextArrival());
  }

  #onNextArrival(): void {
    const next = this.#queue[this.#unread];
    if (this.isBroken || next === undefined) return;
    if (this.#laneState.isCut) {
      this.#stalled++;
      this.#watchCut();
    } else if (!this.target.isOpen) {
      this.break("down");
      this.#owner.onBroken(this);
    } else if (this.target.isQueueing || this.#unread > 0) {
      this.#keepUnread(next);
    } else {
      this.#queue.shift();
      this.#receive(next);
    }
  }

  /** Leaves the packet in the socket until the process reads again. */
  #keepUnread(packet: PacketInFlight): void {
    if (this.#unread++ === 0) this.#unreadSince = this.#owner.scheduler.now;
    this.target.unreadBytes += packet.bytes.length;
    this.target.whenReading(this.#onRead);
    this.#owner.onUnread(this.target);
  }

  /** Reads one packet from the socket. */
  #readNext(): void {
    if (this.#unread === 0) return; // the connection has broken
    const packet = this.#queue.shift();
    if (packet === undefined) return;
    this.#unread--;
    this.target.unreadBytes -= packet.bytes.length;
    this.#receive(packet);
  }

  #receive({ id, bytes, damage }: PacketInFlight): void {
    if (damage !== undefined) this.#stream ??= this.#damagedStream();
    if (this.#stream === undefined) this.#deliver(id, bytes);
    else this.#stream.take(id, bytes, damage);
  }

  #deliver(id: number, packet: Uint8Array): void {
    if (!this.target.isOpen) {
      this.#owner.tracker.lost(id, "down");
      return;
    }
    this.#owner.tracker.delivered(id);
    if (this.target.received(this.ends.from, this.lane, packet)) return;
    this.break("damage");
    this.#owner.onUntrusted(this);
  }

  #damagedStream(): DamagedStream {
    const { scheduler, tracker } = this.#owner;
    const { link, source, target } = this;
    const number = this.#number;
    const streamOwner: StreamOwner = {
      get isQueueing(): boolean {
        return target.isQueueing;
      },
      get keepAlive(): "sent" | "blocked" | "gone" {
        if (!source.canSend) return "gone";
        const { isCut, isClogged } = link.lane(number);
        return source.isQueueing || isCut || isClogged ? "blocked" : "sent";
      },
      whenReading: (read) => target.whenReading(read),
      received: (id, packet) => this.#deliver(id, packet),
      onBroken: () => {
        this.break("break");
        this.#owner.onUntrusted(this);
      },
    };
    return new DamagedStream(scheduler, link.random, tracker, streamOwner);
  }
}
