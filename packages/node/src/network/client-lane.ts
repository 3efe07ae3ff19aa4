/**
 * The lane for clients and operators on the port for peers, behind the same handshake and TLS. Both
 * ends of a connection are here. Layout: docs/internals/client-protocol.md.
 */

import type { Socket } from "node:net";
import { crc32 } from "node:zlib";
import {
  type Dialer,
  encodePacket,
  type Line,
  type LineEvents,
  SIGN_OF_LIFE,
  TOO_OLD,
} from "@holdfast/library";
import type { Certificate, PeerPort } from "@holdfast/member";
import { EMPTY } from "@holdfast/raft";
import { FRAME_HEADER_BYTES, FrameReader, useNativeCrc32, writeFrame } from "@holdfast/replica";
import { parseAddress } from "../basics/address.ts";
import { performance } from "../system/performance.ts";
import { setImmediate } from "../system/timers.ts";
import { commonNameOf } from "../tls/certificate.ts";
import { DETOURS, type Detour, dialAfter } from "./detour.ts";
import { Dial } from "./dial.ts";
import { endSocket } from "./end.ts";
import { encodeHandshake, HandshakeError, HandshakeReader } from "./handshake.ts";
import { type MemberCheck, overSocket, type Transport } from "./transport.ts";

/** Largest packet, in either direction. */
const PACKET_BYTES_MAX = 17 << 20;
/** A member takes no more calls while this much waits for a client that doesn't read. */
const WAITING_BYTES_MAX = 1 << 20;
/** A line with no more than this counts as drained. Each of thousands of clients may hold it. */
const DRAINED_BYTES = 1 << 16;
/** A client shows a sign of life more often. */
const SILENCE_MS_MAX = 60_000;
/** While a packet arrives, the member shows this often that it is alive. */
const ARRIVING_MS = 250;
const HANDSHAKE: Buffer = encodeHandshake({ lane: "client", body: EMPTY });
const LOOPBACK = /(?<=^|^::ffff:)127\.[\d.]+$/;
const CLOSED = "it has closed the connection";
/** A member checks a certificate after the handshake of TLS, and then hangs up without a word. */
const REFUSED = `${CLOSED}: it is still starting, or its log says why it refuses this certificate`;
/** Why the other end can't be a member for this client, by the words of errors. */
const MISFITS: Readonly<Record<string, string>> = {
  // On Bun, a member with a secret gives this answer too.
  tls: "it uses TLS, so the option tls is needed here, too, or the members' HOLDFAST_SECRET",
  "uses-tls": "it uses TLS, so the option tls is needed here, too",
  "no-tls": "it doesn't use TLS, so the option tls must be left out here, too",
  "no-secret":
    "it needs a secret: set HOLDFAST_SECRET as on the members, or connect through the member's directory",
  "other-secret": "it has another secret: set HOLDFAST_SECRET as on the members",
  "uses-secret":
    "it has other cipher suites, or uses a secret, so the option tls must be left out here, too",
  "is-open":
    "another program listens there, or a member without a secret, which needs HOLDFAST_SECRET=none here",
  "not-a-peer": "another program listens there",
  "other-version": "it speaks another version of the protocol: update the older side",
};

/** Serves the client that has dialed. `rest` are the first bytes after its handshake. */
export function serveClient(
  socket: Socket,
  rest: Buffer,
  port: Pick<PeerPort, "serve">,
  check?: MemberCheck,
): void {
  const certificate = certificateOf(check, commonNameOf(socket));
  const isOnThisMachine = isFromThisMachine(socket);
  const line = lineOn(socket);
  const client = port.serve(line, { isOnThisMachine, certificate });
  /** The member knows of the packet that is arriving. */
  let isAnnounced = false;
  const frames = new FrameReader(PACKET_BYTES_MAX, (packet) => {
    isAnnounced = false;
    client.received(packet);
  });
  let isPaused = false;
  const pauseOrResume = (): void => {
    // Answers must not pile up here while the client doesn't read them. But a packet that the
    // member expects is read to its end, or the client would seem silent.
    const isBackedUp = !isAnnounced && socket.writableLength > WAITING_BYTES_MAX;
    const { frameBytes } = frames;
    isAnnounced = !isBackedUp && frameBytes > 0;
    const mustPause = isBackedUp || !client.mayRead(frameBytes, pauseOrResume);
    if (mustPause) socket.pause();
    else if (isPaused) socket.resume();
    isPaused = mustPause;
  };
  let signAt = 0;
  const receive = (piece: Buffer): void => {
    if (!pushInto(frames, piece)) socket.destroy();
    // The client's request for a sign of life waits after its large call. Without an answer, it
    // would send that call again to another member (links-7).
    if (frames.heldBytes > 0 && performance.now() >= signAt) {
      signAt = performance.now() + ARRIVING_MS;
      line.send(SIGN_OF_LIFE);
    }
    pauseOrResume();
  };
  socket.setTimeout(SILENCE_MS_MAX, () => socket.destroy());
  socket.on("drain", () => isPaused && pauseOrResume());
  socket.once("close", () => client.closed());
  socket.write(HANDSHAKE);
  socket.on("data", receive);
  if (rest.length > 0) receive(rest);
}

/** The whole answer to a client of a release that isn't served, which shows it as its trouble. */
export function refusalOfOldClient(): Buffer {
  const why = `it doesn't serve this program, which runs ${TOO_OLD}`;
  return Buffer.concat([HANDSHAKE, framesOf([encodePacket(0, "refused", why)])]);
}

/** What a client has proven, in the member's terms. Undefined if it has proven nothing. */
export function certificateOf(check?: MemberCheck, commonName?: string): Certificate | undefined {
  return check && { commonName, isOfMember: (hosts) => check(hosts) === undefined };
}

interface DialerOptions {
  /** The connections don't keep the process alive. */
  readonly isBackground?: boolean;
  /** Returns undefined for an address that is simply dialed. Default: looks in `DETOURS`. */
  readonly detourTo?: (address: string) => Detour | undefined;
}

/** Connects clients to members. */
export class ClientDialer implements Dialer {
  readonly #transport: Transport;
  readonly #isBackground: boolean;
  readonly #detourTo: NonNullable<DialerOptions["detourTo"]>;

  constructor(transport: Transport, options: DialerOptions = {}) {
    this.#detourTo = options.detourTo ?? ((address) => DETOURS.get(address));
    this.#transport = transport;
    this.#isBackground = options.isBackground === true;
    useNativeCrc32(crc32);
  }

  dial(address: string, events: LineEvents): Line {
    const detour = this.#detourTo(address);
    const transport = this.#transport;
    if (detour === undefined) return this.#dialBy(transport, address, events);
    return dialAfter(detour, events, (socket) =>
      this.#dialBy(socket ? overSocket(transport, socket) : transport, address, events),
    );
  }

  #dialBy(transport: Transport, address: string, events: LineEvents): Line {
    const dial = new Dial(transport, parseAddress(address), () => socket.write(HANDSHAKE));
    const socket: Socket = dial.socket;
    socket.setNoDelay(true);
    if (this.#isBackground) socket.unref();
    const handshake = new HandshakeReader();
    const frames = new FrameReader(PACKET_BYTES_MAX, (packet) => events.received(packet));
    let isOpen = false;
    let why: string | undefined;
    let isOtherProtocol = false;
    const receive = (piece: Buffer): void => {
      if (isOpen) {
        if (!pushInto(frames, piece)) socket.destroy(new Error("it has sent damaged data"));
        return;
      }
      const read = handshake.push(piece);
      if (read === undefined) return;
      isOpen = true;
      events.opened();
      if (read.rest.length > 0) receive(read.rest);
    };
    socket.on("data", (piece: Buffer) => {
      events.arriving();
      try {
        receive(piece);
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    const mayBeRefused = (): boolean => !isOpen && "encrypted" in socket;
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (mayBeRefused() && (error.code === "ECONNRESET" || error.code === "EPIPE")) return;
      const reason = error instanceof HandshakeError ? error.why : dial.explain(error);
      why = MISFITS[reason] ?? reason;
      isOtherProtocol = ["not-a-peer", "no-tls", "is-open"].includes(reason);
    });
    const refused = transport.dialsWith === "certificate" ? REFUSED : CLOSED;
    socket.once("close", () => events.closed(why ?? (mayBeRefused() ? refused : CLOSED)));
    const fault: Line["fault"] = () => {
      if (isOtherProtocol) return "other-protocol";
      return dial.isResolving ? "resolving" : undefined;
    };
    const isAccepted = (): boolean => dial.isAccepted;
    return { explain: (timeout) => dial.explain(timeout), fault, isAccepted, ...lineOn(socket) };
  }
}

/**
 * Linux dials every loopback address from 127.0.0.1, also 127.0.1.1, the host's name on Debian. The
 * socket in a data directory has no address at either end.
 */
function isFromThisMachine({ remoteAddress, localAddress }: Socket): boolean {
  if (remoteAddress === localAddress) return true;
  return remoteAddress === localAddress?.replace(LOOPBACK, "127.0.0.1");
}

function lineOn(socket: Socket): Line {
  let packets: Uint8Array[] = [];
  let bytes = 0;
  /** The same for all that wait. */
  let drain: Promise<void> | undefined;
  const flush = (): void => {
    if (packets.length > 0 && !socket.destroyed) socket.write(framesOf(packets));
    packets = [];
    bytes = 0;
  };
  return {
    send(packet) {
      packets.push(packet);
      bytes += packet.length;
      // What is sent in one turn leaves in one write.
      if (packets.length === 1) setImmediate(flush);
    },
    async drained() {
      if (bytes > DRAINED_BYTES) flush();
      while (socket.writableLength > DRAINED_BYTES && !socket.destroyed) {
        drain ??= drainOf(socket).finally(() => {
          drain = undefined;
        });
        await drain;
      }
    },
    close() {
      flush();
      endSocket(socket);
    },
  };
}

/** Resolves when the socket has sent everything, or is closed. */
function drainOf(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      socket.off("drain", end).off("close", end);
      resolve();
    };
    socket.on("drain", end).on("close", end);
  });
}

/** False if the bytes are damaged. */
function pushInto(frames: FrameReader, piece: Buffer): boolean {
  try {
    frames.push(piece);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "WIRE_BAD_FRAME") return false;
    throw error;
  }
}

function framesOf(packets: readonly Uint8Array[]): Uint8Array {
  const bytes = packets.reduce((sum, { length }) => sum + FRAME_HEADER_BYTES + length, 0);
  const frames = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const packet of packets) at = writeFrame(frames, at, packet);
  return frames;
}
