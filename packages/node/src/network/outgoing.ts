/**
 * An outgoing connection: connects, sends the hello, sends each turn's packets in one write, and
 * reconnects.
 */

import { isIP, type Socket } from "node:net";
import type { NodeId } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft";
import type { Lane, Receiver, Verdict } from "@holdfast/replica";
import { backoffMs, FRAME_HEADER_BYTES, NOT_YET } from "@holdfast/replica";
import type { Address } from "../basics/address.ts";
import { performance } from "../system/performance.ts";
import { clearTimeout, nextTick, setTimeout } from "../system/timers.ts";
import { Dial } from "./dial.ts";
import { endSocket } from "./end.ts";
import { encodeHandshake, HandshakeError, HandshakeReader } from "./handshake.ts";
import { JITTER, type LaneLimits } from "./limits.ts";
import type { Reporter } from "./report.ts";
import { RoundTrip } from "./round-trip.ts";
import { type Transport, viaIp } from "./transport.ts";
import { writeFrames } from "./write-frames.ts";

/** Sent by the receiver from time to time while packets arrive, to show that it is alive. */
export const ACK = 0x06;

/** Sent by the receiver at once when an empty frame arrives, to measure the round trip. */
export const ECHO = 0x07;

/** The last byte of a receiver that shuts down in order. At it, any release ends the connection. */
export const GOODBYE = 0x04;
export const SHUT_DOWN = "it has shut down";

/** Why connecting failed: the peer accepted no connection, or sent no handshake. */
export const NO_RESPONSE = "no response in time";

/** TCP keep-alive. Finds peers that vanished while nothing is being sent. */
export const TCP_KEEP_ALIVE_MS = 10_000;

const CLOSED = "closed by the peer";
const UNANSWERED = "it is still starting, or its log says why";

/** Back-off while the peer is starting. There is no reason to wait longer each time. */
const SOON_MS = 100;

/** Time for reaching a host by its name before the IP address that it calls from is tried. */
const BY_NAME_MS = 250;

/** Packets that may wait are sent once they have this size, as a larger write saves little. */
const DELAYED_BYTES_MAX = 16 << 10;

export interface LaneOptions {
  readonly peer: NodeId;
  readonly lane: Lane;
  /** Tried in turn, from the first one. At least one. */
  readonly addresses: () => readonly Address[];
  readonly transport: Transport;
  readonly limits: LaneLimits;
  readonly reporter: Reporter;
  readonly now: () => number;
  readonly receiver: Pick<Receiver, "hello" | "answered" | "ipOf">;
  /** Called with each new socket, so that the network can wait for all of them to close. */
  readonly track: (socket: Socket) => void;
  readonly onConnected: () => void;
  /** Called when a connection was lost or couldn't be made. `isRefused`: nothing listens there. */
  readonly onUnconnected: (isRefused: boolean) => void;
}

export interface LaneStats {
  readonly connected: boolean;
  /** Connections made so far, including reconnects. */
  readonly connects: number;
  readonly sentPackets: number;
  /** Bytes passed to the system, including frame headers. */
  readonly sentBytes: number;
  /** Packets not sent: no connection, queue full, or packet too large. */
  readonly droppedPackets: number;
  readonly queuedBytes: number;
}

type State = "waiting" | "dialing" | "connected" | "closed";

export class OutgoingLane {
  /** A packet was queued since the owner last cleared this. */
  hasPackets = false;
  private readonly options: LaneOptions;
  private state: State = "waiting";
  private socket: Socket | undefined;
  private queue: Uint8Array[] = [];
  private queuedBytes = 0;
  /** The queue has a packet that must leave in this turn. */
  private isFlushDue = false;
  /** Set while the queue has a packet that may wait. */
  private delay: NodeJS.Timeout | undefined;
  /** The socket's buffer is full. Wait for `drain`. */
  private blocked = false;
  /** Pauses since the last connection that has lasted. */
  private pauses = 0;
  /** Time limit for connecting, or the delay before it. */
  private timer: NodeJS.Timeout | undefined;
  private connectedAt = 0;
  /** Data was sent that the peer hasn't acknowledged yet. */
  private unanswered = false;
  /**
   * Time without an acknowledgment, and time without sending. Counted in ticks, so that a stall of
   * this process counts only once.
   */
  private silentMs = 0;
  private idleMs = 0;
  /** When the receiver last acknowledged data. */
  private acknowledgedAt = Number.NEGATIVE_INFINITY;
  private roundTrip: RoundTrip;
  private sincePingMs = 0;
  private connects = 0;
  /** Attempts that failed. After each the next address is tried. */
  private failures = 0;
  private dialedAt = 0;
  /** Set if the last attempt went to this IP address instead of the one in DNS (identity-16). */
  private dialedIp: string | undefined;
  /** The IP address of the last such attempt since the last connection. */
  private triedIp: string | undefined;
  /** The next attempt is one of those, if an IP address is known by then. */
  private isIpNext = false;
  private sentPackets = 0;
  private sentBytes = 0;
  private droppedPackets = 0;

  constructor(options: LaneOptions) {
    this.options = options;
    this.roundTrip = new RoundTrip(options.now);
    this.dial();
  }

  get isConnected(): boolean {
    return this.state === "connected";
  }

  /** Set while it is connected at this IP address because the peer's name didn't lead there. */
  get ip(): string | undefined {
    return this.state === "connected" ? this.dialedIp : undefined;
  }

  /** See {@link RoundTrip.ms}. Null without a connection, and always on lanes other than `vote`. */
  get roundTripMs(): number | null {
    return this.state === "connected" ? this.roundTrip.ms : null;
  }

  /** Time since the receiver last acknowledged data. Infinity without a connection. */
  get acknowledgedMsAgo(): number {
    if (this.state !== "connected") return Number.POSITIVE_INFINITY;
    return this.options.now() - this.acknowledgedAt;
  }

  /** Returns false if the packet was dropped. It may wait `delayMs` for later packets. */
  send(packet: Uint8Array, delayMs: number): boolean {
    const { packetBytesMax, queueBytesMax } = this.options.limits;
    const bytes = FRAME_HEADER_BYTES + packet.length;
    const waiting = this.queuedBytes + (this.socket?.writableLength ?? 0);
    // Empty frames are keep-alives, so a packet can't be empty.
    if (this.state !== "connected" || packet.length === 0) {
      this.droppedPackets++;
    } else if (packet.length > packetBytesMax) {
      this.drop("too-large");
    } else if (waiting > 0 && waiting + bytes > queueBytesMax) {
      // Drop the newest packet. The queued ones are older, and the peer may be waiting for them.
      this.drop("queue-full");
    } else {
      this.queue.push(packet);
      this.queuedBytes += bytes;
      this.hasPackets = true;
      if (delayMs === 0 || this.queuedBytes >= DELAYED_BYTES_MAX) this.scheduleFlush();
      else this.delay ??= setTimeout(() => this.flush(), delayMs);
      return true;
    }
    return false;
  }

  /** Checks the connection. Called every `passedMs`. */
  tick(passedMs: number): void {
    if (this.isNameOverdue()) this.lose(NO_RESPONSE);
    if (this.state !== "connected") return;
    const { lane, limits } = this.options;
    const { keepAliveMs, peerTimeoutMs } = limits;
    this.silentMs += passedMs;
    this.idleMs += passedMs;
    this.sincePingMs += passedMs;
    if (this.unanswered && this.silentMs > peerTimeoutMs) {
      this.lose("no acknowledgment in time");
    } else if (this.blocked) {
      return;
    } else if (lane === "vote" && this.sincePingMs >= keepAliveMs / 2) {
      this.ping();
    } else if (this.idleMs >= keepAliveMs) {
      this.write([EMPTY], FRAME_HEADER_BYTES);
    }
  }

  /** Connects at once if it waits for the next attempt. */
  dialNow(): void {
    if (this.state !== "waiting") return;
    clearTimeout(this.timer);
    this.pauses = 0;
    this.dial();
  }

  /** Sends queued packets if the socket accepts them, and closes the connection. */
  close(): void {
    const wasConnected = this.state === "connected";
    this.flush();
    this.state = "closed";
    clearTimeout(this.timer);
    const { socket } = this;
    this.socket = undefined;
    if (socket === undefined) return;
    if (wasConnected) endSocket(socket);
    else socket.destroy();
  }

  stats(): LaneStats {
    return {
      connected: this.state === "connected",
      connects: this.connects,
      sentPackets: this.sentPackets,
      sentBytes: this.sentBytes,
      droppedPackets: this.droppedPackets,
      queuedBytes: this.queuedBytes + (this.socket?.writableLength ?? 0),
    };
  }

  /** The IP address that may stand in for the host name in the peer's first address. */
  private knownIp(): string | undefined {
    const { addresses, peer, receiver } = this.options;
    const ip = receiver.ipOf?.(peer) ?? "";
    return isIP(ip) !== 0 && isIP((addresses()[0] as Address).host) === 0 ? ip : undefined;
  }

  /**
   * The old IP address of a pod swallows packets, so an attempt there would take its full time.
   * Only one attempt is cut short: behind NAT, the name may be the only way, however slow.
   */
  private isNameOverdue(): boolean {
    if (this.socket?.connecting !== true || this.dialedIp !== undefined) return false;
    const ip = this.knownIp() ?? this.triedIp;
    return ip !== this.triedIp && this.options.now() - this.dialedAt >= BY_NAME_MS;
  }

  private dial(): void {
    const { addresses, lane, limits, peer, receiver, transport } = this.options;
    this.state = "dialing";
    const all = addresses();
    const ip = this.isIpNext ? this.knownIp() : undefined;
    this.dialedAt = this.options.now();
    this.dialedIp = ip;
    this.triedIp = ip ?? this.triedIp;
    const address = all[ip === undefined ? this.failures % all.length : 0] as Address;
    const dial = new Dial(ip === undefined ? transport : viaIp(transport, ip), address, () => {
      socket.write(encodeHandshake({ lane, body: receiver.hello(peer) }));
    });
    const { socket } = dial;
    this.socket = socket;
    this.options.track(socket);
    socket.setNoDelay(true);
    // Wine lacks one of the options of keepalive, and fails to connect if it is set earlier.
    socket.once("connect", () => socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS));
    this.timer = setTimeout(() => this.fail(socket, dial.explain(NO_RESPONSE)), limits.handshakeMs);
    const reader = new HandshakeReader();
    socket.on("data", (piece: Buffer) => this.onData(socket, reader, piece));
    socket.on("drain", () => this.onDrain(socket));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      // "close" follows, and says the same in clearer words.
      if (error.code === "ECONNRESET") return;
      this.fail(socket, dial.explain(error), { isRefused: error.code === "ECONNREFUSED" });
    });
    socket.on("close", () => this.fail(socket, this.isConnected ? CLOSED : UNANSWERED));
  }

  private onData(socket: Socket, reader: HandshakeReader, piece: Buffer): void {
    if (socket !== this.socket) return;
    if (this.state === "dialing") {
      try {
        this.onAnswer(socket, reader, piece);
      } catch (error) {
        if (!(error instanceof HandshakeError)) throw error;
        this.fail(socket, error.why);
      }
    } else if (piece.every((byte) => byte === ACK || byte === ECHO)) {
      this.silentMs = 0;
      this.acknowledgedAt = this.options.now();
      if (piece.includes(ECHO)) this.roundTrip.end();
      // Data that is still in the socket's buffer needs another acknowledgment.
      this.unanswered = socket.writableLength > 0;
    } else {
      this.fail(socket, piece.at(-1) === GOODBYE ? SHUT_DOWN : "unexpected bytes");
    }
  }

  private onAnswer(socket: Socket, reader: HandshakeReader, piece: Buffer): void {
    const read = reader.push(piece);
    if (read === undefined) return;
    const { peer, receiver } = this.options;
    const verdict = receiver.answered(peer, read.handshake.body);
    if (verdict === "welcome") {
      this.begin();
      return;
    }
    if (NOT_YET.includes(verdict)) {
      this.fail(socket, `not yet: ${verdict}`, { verdict });
    } else {
      this.fail(socket, `refused as ${verdict}`, { verdict });
    }
  }

  private begin(): void {
    const { lane, now, onConnected, peer, reporter } = this.options;
    clearTimeout(this.timer);
    this.state = "connected";
    this.connects++;
    this.triedIp = undefined;
    this.connectedAt = now();
    this.acknowledgedAt = this.connectedAt;
    this.roundTrip = new RoundTrip(now);
    this.unanswered = false;
    this.silentMs = 0;
    this.idleMs = 0;
    this.blocked = false;
    reporter.report({ kind: "connected", peer, lane });
    onConnected();
    if (lane === "vote") this.ping();
  }

  /** Begins to measure a round trip, unless one is still running. */
  private ping(): void {
    if (this.roundTrip.isRunning) return;
    this.sincePingMs = 0;
    this.roundTrip.begin();
    this.write([EMPTY], FRAME_HEADER_BYTES);
  }

  private onDrain(socket: Socket): void {
    if (socket !== this.socket) return;
    this.blocked = false;
    this.flush();
  }

  /** Sends all packets of a turn together: a write costs as much as ten packets. */
  private scheduleFlush(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    nextTick(this.flushIfDue);
  }

  readonly flushIfDue = (): void => {
    if (this.isFlushDue) this.flush();
  };

  private flush(): void {
    this.isFlushDue = false;
    if (this.delay !== undefined) clearTimeout(this.delay);
    this.delay = undefined;
    if (this.state !== "connected" || this.blocked || this.queue.length === 0) return;
    const packets = this.queue;
    const bytes = this.queuedBytes;
    this.queue = [];
    this.queuedBytes = 0;
    this.sentPackets += packets.length;
    this.write(packets, bytes);
  }

  private write(packets: readonly Uint8Array[], bytes: number): void {
    const { socket } = this;
    if (socket === undefined) return;
    this.sentBytes += bytes;
    this.idleMs = 0;
    if (!this.unanswered) this.silentMs = 0;
    this.unanswered = true;
    this.blocked = !writeFrames(socket, packets, bytes);
  }

  private drop(why: "queue-full" | "too-large"): void {
    const { lane, peer, reporter } = this.options;
    this.droppedPackets++;
    reporter.report({ kind: "dropped", peer, lane, why });
  }

  private lose(why: string): void {
    if (this.socket !== undefined) this.fail(this.socket, why);
  }

  private nextPauseMs(wasConnected: boolean, verdict: Verdict | undefined): number {
    const { limits, now } = this.options;
    const hasLasted = wasConnected && now() - this.connectedAt > limits.backoffMaxMs;
    const isStarting = verdict !== undefined && NOT_YET.includes(verdict);
    if (hasLasted || isStarting) this.pauses = 0;
    // The first attempt is made at once: a refusal shows that the peer is down (failover-1).
    if (hasLasted) return 0;
    const firstMs = isStarting ? SOON_MS : limits.backoffMs;
    const maxMs = Math.max(firstMs, limits.backoffMaxMs) * (1 + JITTER);
    return backoffMs(performance, firstMs * (1 - JITTER), maxMs, ++this.pauses);
  }

  /** The connection failed: drops queued packets and reconnects later. */
  private fail(
    socket: Socket,
    why: string,
    { isRefused = false, verdict }: { isRefused?: boolean; verdict?: Verdict } = {},
  ): void {
    if (socket !== this.socket || this.state === "closed") return;
    const { lane, onUnconnected, peer, reporter } = this.options;
    const wasConnected = this.state === "connected";
    const wasAtIp = this.dialedIp !== undefined;
    const wasReached = wasConnected || verdict === "starting";
    if (!wasConnected && !wasAtIp) this.failures++;
    this.isIpNext = wasReached ? wasAtIp : !wasAtIp && this.knownIp() !== undefined;
    this.socket = undefined;
    this.state = "waiting";
    socket.destroy();
    this.droppedPackets += this.queue.length;
    this.queue = [];
    this.queuedBytes = 0;
    clearTimeout(this.timer);
    // An attempt by name and the one at the IP address that follows it share one pause.
    const pauseMs = this.isIpNext && !wasReached ? 0 : this.nextPauseMs(wasConnected, verdict);
    // Divided, so that each address is called as often as `callGapMs` says.
    this.timer = setTimeout(() => this.dial(), pauseMs / this.options.addresses().length);
    // The IP address may be that of a gateway, whose answer says nothing about the peer.
    const isAboutPeer = wasReached || !wasAtIp;
    const kind = wasConnected ? "lost" : "unconnected";
    if (isAboutPeer) reporter.report({ kind, peer, lane, why, ...(verdict && { verdict }) });
    onUnconnected(isRefused && isAboutPeer);
  }
}
