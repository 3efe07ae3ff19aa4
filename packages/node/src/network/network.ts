/**
 * The Network port over TCP. Each peer and lane has its own outgoing connection. Incoming ones only
 * receive.
 */

import { createServer, type Server, type Socket } from "node:net";
import { crc32 } from "node:zlib";
import type { Line, LineEvents, OperatorRequest } from "@holdfast/library";
import type { PeerPort } from "@holdfast/member";
import type { NodeId } from "@holdfast/raft";
import type { Lane, Network, Receiver, Sender } from "@holdfast/replica";
import { listed, useNativeCrc32 } from "@holdfast/replica";
import { type Address, formatAddress, isLoopback, parseAddress } from "../basics/address.ts";
import type { Access } from "../settings/access.ts";
import { systemClock } from "../system/clock.ts";
import { performance } from "../system/performance.ts";
import { clearInterval, setInterval } from "../system/timers.ts";
import { callNode } from "./client-call.ts";
import { certificateOf, serveClient } from "./client-lane.ts";
import { endSocket } from "./end.ts";
import { Incoming } from "./incoming.ts";
import { callGapMs, DEFAULT_LIMITS, type LaneLimits } from "./limits.ts";
import { addressOf, listen } from "./listen.ts";
import { MemoryLine } from "./memory-line.ts";
import { openTransport } from "./open-transport.ts";
import { OutgoingLane } from "./outgoing.ts";
import { Peer, type PeerStats } from "./peer.ts";
import { type NetworkReport, Reporter } from "./report.ts";
import { HAS_SECRET, SecretTransport } from "./secret-transport.ts";
import { type MemberCheck, type Transport, viaIp } from "./transport.ts";

export interface TcpNetworkOptions extends Partial<LaneLimits>, Access {
  readonly id: NodeId;
  /** `host:port` to listen on; port 0 lets the system choose. */
  readonly listen: string;
  /**
   * Addresses of the peers by id. If there is one for this node, its certificate must be valid for
   * that host, otherwise for the one in `listen`.
   */
  readonly peers: Readonly<Record<NodeId, string>>;
  /**
   * Maximum connections that haven't finished their handshake. Default 64. One more replaces the
   * oldest from the address that has the most.
   */
  readonly handshakesMax?: number;
  /** Called for each network event. Must not throw. */
  readonly report?: (report: NetworkReport) => void;
}

export interface TcpNetwork extends Network {
  /** Address that this node listens on, with the actual port. */
  readonly address: string;
  /** @internal Set before an orderly `close`, which then says goodbye to the peers. */
  isLeaving?: boolean;
  /** See `Network.setPeer`. */
  setPeer(id: NodeId, addresses: readonly string[]): void;
  /** Serves clients and operators. Until then, their connections are closed. */
  serveClients(port: PeerPort): void;
  /** @internal Treats a connection from the data directory like one to the port. */
  accept?(socket: Socket): void;
  /** @internal Counts the workers that may dial the port at once. Each raises `handshakesMax`. */
  countWorkers?: () => number;
  /** @internal Connects a client in this process. Undefined while clients aren't served. */
  dialInMemory?(events: LineEvents): Line | undefined;
  /** Sends a request to the node at this address, as a client. Rejects with `CallError`. */
  call(address: string, request: OperatorRequest): Promise<unknown>;
  /**
   * For tests and demonstrations: cuts this node off from its peers, or lets it join them again.
   * While it is cut off, it has no connections: the existing ones are closed, new ones are closed
   * at once, and it doesn't connect. So both sides see each other as gone, as after a crash. Off by
   * default.
   */
  setCutOff(isCutOff: boolean): void;
  stats(): readonly PeerStats[];
}

const HANDSHAKES_MAX = 64;

/**
 * Listens at once, so that an address in use is found early. Connects to peers after `start`.
 * Rejects with `AddressInUseError`, `AddressError` or `TlsError`.
 */
export async function openTcpNetwork(options: TcpNetworkOptions): Promise<TcpNetwork> {
  // Also for the log and the snapshots, which a node opens after its network.
  useNativeCrc32(crc32);
  const address = parseAddress(options.listen);
  const peers = new Map<NodeId, Address>();
  for (const [id, peerAddress] of Object.entries(options.peers)) {
    if (Number(id) !== options.id) peers.set(Number(id), parseAddress(peerAddress));
  }
  const { host } = parseAddress(options.peers[options.id] ?? options.listen);
  const transport = await openTransport(options, host);
  const server = createServer();
  await listen(server, options.listen, address);
  return new RealNetwork(options, server, peers, transport);
}

class RealNetwork implements TcpNetwork {
  readonly address: string;
  readonly calledWithinMs: number;
  readonly provesPeers: boolean;
  isLeaving = false;
  countWorkers = (): number => 0;
  private readonly options: TcpNetworkOptions;
  private readonly limits: LaneLimits;
  private readonly server: Server;
  private readonly transport: Transport;
  private readonly reporter: Reporter;
  private readonly peers = new Map<NodeId, Peer>();
  private readonly sockets = new Set<Socket>();
  private readonly connections = new Set<Incoming>();
  /** Connections without a finished handshake, oldest first. */
  private readonly unknown = new Set<Incoming>();
  private receiver: Receiver | undefined;
  private ticker: NodeJS.Timeout | undefined;
  private closing: Promise<void> | undefined;
  private isCutOff = false;
  /** Undefined until the node can answer. */
  private port: PeerPort | undefined;
  private readonly clients = new Set<Socket>();
  private readonly memoryLines = new Set<Line>();

  constructor(
    options: TcpNetworkOptions,
    server: Server,
    peers: Map<NodeId, Address>,
    transport: Transport,
  ) {
    // Whoever logs this object must not see the secret.
    const { secret: _, ...kept } = options;
    this.options = kept;
    this.limits = { ...DEFAULT_LIMITS, ...kept };
    this.server = server;
    this.transport = transport;
    this.provesPeers = transport.dialsWith !== "nothing";
    this.address = addressOf(server);
    this.calledWithinMs = calledWithinMs(options);
    this.reporter = new Reporter(options.report ?? (() => {}), () => performance.now());
    for (const [id, address] of peers) this.peers.set(id, new Peer(id, [address]));
    server.on("connection", (socket) => this.onConnection(socket, true));
    // Accepting may still fail (EMFILE). Peers will connect again.
    server.on("error", () => {});
  }

  start(receiver: Receiver): void {
    if (this.receiver !== undefined || this.closing !== undefined) return;
    this.receiver = receiver;
    for (const peer of this.peers.values()) this.dial(peer, receiver);
    const { keepAliveMs, peerTimeoutMs } = this.limits;
    const tickMs = Math.max(10, Math.min(peerTimeoutMs, keepAliveMs) / 4);
    this.ticker = setInterval(() => this.tick(tickMs), tickMs);
    this.transport.watch?.(this.reporter);
  }

  send(to: NodeId, lane: Lane, packet: Uint8Array): boolean {
    return this.peers.get(to)?.lanes.get(lane)?.send(packet, 0) ?? false;
  }

  /** @internal */
  sendWithin(to: NodeId, lane: Lane, packet: Uint8Array, delayMs: number): boolean {
    return this.peers.get(to)?.lanes.get(lane)?.send(packet, delayMs) ?? false;
  }

  /** @internal */
  flushLane(to: NodeId, lane: Lane): void {
    this.peers.get(to)?.lanes.get(lane)?.flushIfDue();
  }

  setPeer(id: NodeId, addresses: readonly string[]): void {
    if (id === this.options.id || this.closing !== undefined) return;
    const parsed = addresses.flatMap(addressIn);
    const peer = this.peers.get(id);
    if (parsed.length === 0) {
      if (peer !== undefined) this.remove(peer);
    } else if (peer === undefined) {
      const added = new Peer(id, parsed);
      this.peers.set(id, added);
      if (this.receiver !== undefined) this.dial(added, this.receiver);
    } else if (peer.moveTo(parsed) && this.receiver !== undefined) {
      this.dial(peer, this.receiver);
    }
  }

  /** @internal */
  reconnect(id: NodeId): void {
    const peer = this.peers.get(id);
    if (peer !== undefined && this.receiver !== undefined && this.closing === undefined)
      this.dial(peer, this.receiver);
  }

  setCutOff(isCutOff: boolean): void {
    const { receiver } = this;
    if (isCutOff === this.isCutOff || receiver === undefined || this.closing !== undefined) return;
    this.isCutOff = isCutOff;
    if (isCutOff) for (const connection of this.connections) connection.close();
    for (const peer of this.peers.values()) {
      if (!isCutOff) {
        this.dial(peer, receiver);
        continue;
      }
      peer.closeLanes();
      this.reportUnreachable(peer.id);
    }
  }

  acknowledgedMsAgo(peer: NodeId): number {
    return this.peers.get(peer)?.acknowledgedMsAgo ?? Number.POSITIVE_INFINITY;
  }

  /** @internal True if the peer has acknowledged bytes within five acknowledgment intervals. */
  isDelivering(to: NodeId, lane: Lane): boolean {
    const outgoing = this.peers.get(to)?.lanes.get(lane);
    return outgoing !== undefined && outgoing.acknowledgedMsAgo <= this.limits.peerTimeoutMs / 4;
  }

  stats(): readonly PeerStats[] {
    return Array.from(this.peers.values(), (peer) => peer.stats());
  }

  serveClients(port: PeerPort): void {
    this.port = port;
  }

  dialInMemory(events: LineEvents): Line | undefined {
    if (this.port === undefined || this.closing !== undefined) return undefined;
    const closed = (why: string): void => {
      this.memoryLines.delete(line);
      events.closed(why);
    };
    const check = this.transport instanceof SecretTransport ? HAS_SECRET : undefined;
    const line = new MemoryLine(this.port, { ...events, closed }, certificateOf(check));
    this.memoryLines.add(line);
    return line;
  }

  async call(address: string, request: OperatorRequest): Promise<unknown> {
    const { transport } = this;
    const isThere = (peer: Peer): boolean =>
      peer.ip !== undefined && peer.addresses.slice(0, 1).map(formatAddress).includes(address);
    // If the name didn't lead the lanes to that peer, it won't lead this call there either.
    const ip = [...this.peers.values()].find(isThere)?.ip;
    return await callNode(ip === undefined ? transport : viaIp(transport, ip), address, request);
  }

  close(): Promise<void> {
    this.closing ??= this.closeAll();
    return this.closing;
  }

  private async closeAll(): Promise<void> {
    clearInterval(this.ticker);
    this.transport.close?.();
    for (const peer of this.peers.values()) peer.closeLanes();
    for (const connection of this.connections) connection.close(this.isLeaving);
    for (const socket of this.clients) endSocket(socket);
    for (const line of this.memoryLines) line.close();
    const closed = new Promise<void>((resolve) => {
      this.server.close(() => resolve());
    });
    await Promise.all([closed, ...Array.from(this.sockets, untilClosed)]);
  }

  private dial(peer: Peer, receiver: Receiver): void {
    if (this.isCutOff) return;
    peer.dial(
      (lane) =>
        new OutgoingLane({
          peer: peer.id,
          lane,
          addresses: () => peer.addresses,
          transport: this.transport,
          limits: this.limits,
          reporter: this.reporter,
          receiver,
          now: systemClock().now,
          track: (socket) => this.track(socket),
          onConnected: () => peer.connected(),
          onUnconnected: (isRefused) => {
            if (peer.unconnected()) this.reportUnreachable(peer.id);
            if (isRefused) peer.refused();
            this.reportIfDown(peer);
          },
        }),
    );
  }

  private remove(peer: Peer): void {
    this.peers.delete(peer.id);
    peer.closeLanes();
    peer.closeIncoming();
    this.reporter.report({ kind: "forgotten", peer: peer.id });
  }

  private reportUnreachable(id: NodeId): void {
    if (this.closing === undefined) this.receiver?.unreachable(id);
  }

  private reportIfDown(peer: Peer): void {
    if (this.closing === undefined && peer.takeDown()) this.receiver?.down?.(peer.id);
  }

  private tick(passedMs: number): void {
    for (const peer of this.peers.values()) peer.tick(passedMs);
    for (const connection of this.connections) connection.tick(passedMs);
  }

  private track(socket: Socket): void {
    this.sockets.add(socket);
    socket.once("close", () => this.sockets.delete(socket));
  }

  /** The limit on handshakes is against strangers. After a takeover, all workers come at once. */
  accept(socket: Socket): void {
    this.onConnection(socket, false);
  }

  private onConnection(socket: Socket, mayBeStranger: boolean): void {
    this.track(socket);
    const { receiver } = this;
    if (receiver === undefined || this.isCutOff || this.closing !== undefined) {
      socket.destroy();
      return;
    }
    const { handshakesMax = HANDSHAKES_MAX } = this.options;
    if (mayBeStranger && this.unknown.size >= handshakesMax + this.countWorkers())
      oldestOfBusiestAddress(this.unknown)?.reject("too-many");
    const { handshakeMs, keepAliveMs, packetBytesMax, peerTimeoutMs } = this.limits;
    const connection = new Incoming(socket, {
      packetBytesMax,
      handshakeMs,
      silenceMsMax: 3 * (keepAliveMs + peerTimeoutMs),
      ackMs: peerTimeoutMs / 20,
      reporter: this.reporter,
      transport: this.transport,
      hasDirectory: !mayBeStranger,
      certificateFault: (hello, certificate) =>
        this.certificateFault(receiver.senderOf(hello), certificate),
      greet: (hello, ip) => receiver.greeted(hello, (from) => this.isHeard(from), ip),
      onWelcome: (welcome) => this.onWelcome(welcome),
      onClient: (client, rest, certificate) => this.onClient(client, rest, certificate),
      receiver,
      onClose: (ended) => this.onClose(ended),
    });
    this.connections.add(connection);
    if (mayBeStranger) this.unknown.add(connection);
  }

  private onClient(socket: Socket, rest: Buffer, certificate: MemberCheck | undefined): void {
    const { port } = this;
    if (port === undefined) {
      socket.destroy();
      return;
    }
    this.clients.add(socket);
    socket.once("close", () => this.clients.delete(socket));
    serveClient(socket, rest, port, certificate);
  }

  /** A live peer sends at least an empty frame on each connection every `keepAliveMs`. */
  isHeard(from: NodeId): boolean {
    return this.peers.get(from)?.isHeard(1.5 * this.limits.keepAliveMs) ?? false;
  }

  /**
   * What is wrong with the certificate of a node that says who it is. A node that isn't a peer yet
   * must be where it says (tls-1).
   */
  private certificateFault(sender: Sender, check: MemberCheck): string | undefined {
    if (check === HAS_SECRET) return undefined;
    const { id, address } = sender;
    const hosts = (this.peers.get(id)?.addresses ?? addressIn(address)).map(({ host }) => host);
    const who = `it says that it is ${listed([id])}`;
    const hasHost = hosts.length > 0 || this.options.tls?.sharedName !== undefined;
    if (!hasHost) return `${who}, which isn't a peer`;
    const fault = check(hosts);
    return fault && `${who}, but its certificate ${fault}`;
  }

  private onWelcome(connection: Incoming): void {
    this.unknown.delete(connection);
    const { caller } = connection;
    const peer = caller && this.peers.get(caller.from);
    if (caller === undefined || peer === undefined) return;
    if (peer.takeMove(connection.ip) && this.receiver !== undefined) this.dial(peer, this.receiver);
    peer.welcome(caller.lane, connection);
  }

  private onClose(connection: Incoming): void {
    this.connections.delete(connection);
    this.unknown.delete(connection);
    const { caller } = connection;
    const peer = caller && this.peers.get(caller.from);
    if (caller === undefined || peer === undefined) return;
    if (peer.ended(caller.lane, connection)) this.reportUnreachable(peer.id);
    this.reportIfDown(peer);
  }
}

function calledWithinMs({ id, listen, peers }: TcpNetworkOptions): number {
  const { port } = parseAddress(listen);
  // No other node can know a port that the system has just chosen.
  if (port === 0) return 0;
  const own = parseAddress(peers[id] ?? listen);
  // Another port is that of a proxy or tunnel, which may accept a call and not answer it.
  return callGapMs(isLoopback(own) && own.port === port);
}

/** None if the text is not an address. */
function addressIn(text: string): readonly Address[] {
  try {
    return [parseAddress(text)];
  } catch {
    return [];
  }
}

/**
 * The oldest connection of the address with the most of them. So a stranger that takes all slots
 * only blocks itself.
 */
function oldestOfBusiestAddress(unknown: ReadonlySet<Incoming>): Incoming | undefined {
  const oldest = new Map<string, Incoming>();
  const counts = new Map<string, number>();
  for (const connection of unknown) {
    const { address } = connection;
    if (!oldest.has(address)) oldest.set(address, connection);
    counts.set(address, (counts.get(address) ?? 0) + 1);
  }
  const most = Math.max(...counts.values());
  return [...oldest].find(([address]) => counts.get(address) === most)?.[1];
}

function untilClosed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.closed) resolve();
    else socket.once("close", () => resolve());
  });
}
