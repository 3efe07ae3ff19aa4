/** An incoming connection: a valid hello within the time limit, then a stream of packets. */

import type { Socket } from "node:net";
import type { NodeId } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft";
import type { Greeting, Lane, Receiver } from "@holdfast/replica";
import { FrameError, FrameReader, NOT_YET } from "@holdfast/replica";
import { formatRemote, sourceOf } from "../basics/address.ts";
import { isServed } from "../basics/release.ts";
import { clearTimeout, setTimeout } from "../system/timers.ts";
import { refusalOfOldClient } from "./client-lane.ts";
import { endSocket } from "./end.ts";
import { encodeHandshake, HandshakeError, HandshakeReader } from "./handshake.ts";
import { ACK, ECHO, GOODBYE, TCP_KEEP_ALIVE_MS } from "./outgoing.ts";
import type { RejectReason, Reporter } from "./report.ts";
import type { MemberCheck, Transport } from "./transport.ts";

/** The peer that dialed, and the traffic class. */
export interface Caller {
  readonly from: NodeId;
  readonly lane: Lane;
}

export interface IncomingOptions {
  readonly packetBytesMax: number;
  readonly handshakeMs: number;
  /** The connection is closed after this time without data. Peers send at least empty frames. */
  readonly silenceMsMax: number;
  /** Interval of acknowledgments while packets arrive. */
  readonly ackMs: number;
  readonly reporter: Reporter;
  readonly transport: Transport;
  /** See `Acceptance`. */
  readonly hasDirectory: boolean;
  /** What is wrong with the certificate of a node that sends this hello (tls-2). */
  readonly certificateFault: (hello: Uint8Array, certificate: MemberCheck) => string | undefined;
  readonly greet: (hello: Uint8Array, ip: string | undefined) => Greeting;
  readonly onWelcome: (connection: Incoming) => void;
  /** An operator or a client has connected. `rest` has the first bytes of its requests. */
  readonly onClient: (socket: Socket, rest: Buffer, certificate: MemberCheck | undefined) => void;
  readonly receiver: Pick<Receiver, "received">;
  readonly onClose: (connection: Incoming) => void;
}

export class Incoming {
  /** Set once the peer has been welcomed. */
  caller: Caller | undefined;
  /** IP address of the dialer. Empty if it has come through the data directory. */
  readonly address: string;
  /** See `sourceOf`. */
  readonly ip: string | undefined;
  receivedPackets = 0;
  receivedBytes = 0;
  private socket: Socket;
  /** Undefined if the caller has shown neither the secret nor a certificate. */
  private certificate: MemberCheck | undefined;
  private readonly options: IncomingOptions;
  private readonly handshake = new HandshakeReader();
  private readonly frames: FrameReader;
  private deadline: NodeJS.Timeout | undefined;
  private ack: NodeJS.Timeout | undefined;
  private silentMs = 0;
  /** An empty frame has arrived and wasn't answered yet. */
  private isPinged = false;
  private closed = false;

  constructor(socket: Socket, options: IncomingOptions) {
    this.socket = socket;
    this.options = options;
    this.address = socket.remoteAddress ?? "";
    this.ip = sourceOf(socket);
    this.frames = new FrameReader(options.packetBytesMax, this.onPayload);
    this.deadline = setTimeout(() => this.reject("too-slow"), options.handshakeMs);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    // "close" always follows.
    socket.on("error", () => {});
    socket.on("close", () => this.close());
    options.transport.accept(socket, {
      hasDirectory: options.hasDirectory,
      ready: (ready, certificate) => this.begin(ready, certificate),
      refuse: (why, detail) => this.reject(why, detail),
    });
  }

  /** Whether the peer has sent anything within this time. */
  isHeard(withinMs: number): boolean {
    return this.caller !== undefined && this.silentMs <= withinMs;
  }

  /** Called every `passedMs`. */
  tick(passedMs: number): void {
    this.silentMs += passedMs;
    if (this.caller !== undefined && this.silentMs > this.options.silenceMsMax) this.close();
  }

  close(saysGoodbye = false): void {
    if (this.closed) return;
    if (saysGoodbye && this.caller !== undefined) this.socket.write(Uint8Array.of(GOODBYE));
    this.closed = true;
    clearTimeout(this.deadline);
    clearTimeout(this.ack);
    endSocket(this.socket);
    this.options.onClose(this);
  }

  private begin(socket: Socket, certificate: MemberCheck | undefined): void {
    this.socket = socket;
    this.certificate = certificate;
    socket.on("data", this.onData);
  }

  private readonly onData = (piece: Buffer): void => {
    if (this.closed) return;
    this.silentMs = 0;
    try {
      if (this.caller === undefined) this.onFirstBytes(piece);
      else this.onStream(piece);
    } catch (error) {
      if (error instanceof HandshakeError) this.onBadHandshake(error);
      else if (error instanceof FrameError) this.distrust(error.why);
      else throw error;
    }
  };

  private onFirstBytes(piece: Buffer): void {
    const read = this.handshake.push(piece);
    if (read === undefined) return;
    const { lane, body } = read.handshake;
    if (lane === "client") {
      // A member of such a release is refused for its formats, after its cluster was compared.
      if (isServed(read.release)) this.giveToClients(read.rest);
      else {
        this.socket.write(refusalOfOldClient());
        this.reject("old-release");
      }
      return;
    }
    const fault = this.certificate && this.options.certificateFault(body, this.certificate);
    if (fault !== undefined) {
      this.reject("certificate", fault);
      return;
    }
    const { from, verdict, answer } = this.options.greet(body, this.ip);
    this.socket.write(encodeHandshake({ lane, body: answer }));
    if (verdict !== "welcome") {
      if (NOT_YET.includes(verdict)) this.close();
      else this.reject(verdict);
      return;
    }
    clearTimeout(this.deadline);
    this.caller = { from, lane };
    this.options.onWelcome(this);
    if (read.rest.length > 0) this.onStream(read.rest);
  }

  private giveToClients(rest: Buffer): void {
    clearTimeout(this.deadline);
    this.closed = true;
    this.socket.removeAllListeners("data");
    this.options.onClient(this.socket, rest, this.certificate);
    this.options.onClose(this);
  }

  private onStream(piece: Buffer): void {
    this.receivedBytes += piece.length;
    this.frames.push(piece);
    if (this.closed) return;
    if (this.isPinged) {
      this.isPinged = false;
      this.socket.write(Uint8Array.of(ECHO));
      return;
    }
    if (this.ack !== undefined) return;
    this.ack = setTimeout(() => {
      this.ack = undefined;
      this.socket.write(Uint8Array.of(ACK));
    }, this.options.ackMs);
  }

  private readonly onPayload = (payload: Uint8Array): void => {
    const { caller } = this;
    if (this.closed || caller === undefined) return;
    if (payload.length === 0) {
      this.isPinged = true;
      return;
    }
    this.receivedPackets++;
    if (this.options.receiver.received(caller.from, caller.lane, payload)) return;
    this.distrust("malformed packet");
  };

  private onBadHandshake(error: HandshakeError): void {
    // A peer of another version, or one with TLS, gets an answer, so that it can report the reason.
    // Strangers get none.
    if (error.why === "other-version" || error.why === "tls") {
      this.socket.write(encodeHandshake({ lane: "vote", body: EMPTY }));
    }
    this.reject(error.why);
  }

  /** Closes a connection that is not from a valid peer, and reports it. */
  reject(why: RejectReason, detail?: string): void {
    const remote = this.address === "" ? "a local process" : formatRemote(this.socket);
    this.options.reporter.report({ kind: "rejected", remote, why, ...(detail && { detail }) });
    this.close();
  }

  /** The data is invalid, so nothing after it can be trusted. */
  private distrust(why: string): void {
    if (this.caller !== undefined) {
      const { from, lane } = this.caller;
      this.options.reporter.report({ kind: "bad-frame", peer: from, lane, why });
    }
    this.close();
  }
}
