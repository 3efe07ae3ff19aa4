/**
 * The server's end of a connection of HTTP/2 (RFC 9113). It has no socket and no timer:
 * bytes and the time in ms go in, and bytes come out.
 */

import type { Exchange, ExchangeEvents } from "../grpc/engine.ts";
import { Credit } from "./credit.ts";
import { FrameReader } from "./frame-reader.ts";
import * as h2 from "./frames.ts";
import { Outbox } from "./outbox.ts";
import { Requests } from "./requests.ts";
import { onSettings, SERVER_SETTINGS } from "./settings.ts";
import { Streams } from "./streams.ts";

export interface SessionHost {
  readonly accept: (exchange: Exchange) => ExchangeEvents;
  /** Asks for a later call of `flush`. */
  readonly onOutput: () => void;
}

/** Time limit for the preface, a frame or a header block, once it has begun. */
const ARRIVAL_MS = 30_000;

/** A silent client gets a ping, and must answer it. As in etcd. */
const SILENCE_MS = 2 * 3_600_000;
const ANSWER_MS = 20_000;

/** How long requests are accepted after `close`, unless the client confirms that earlier. */
const LAST_REQUEST_MS = 500;

/** Only frames without flow control can exceed it, so a client that reads never has to wait. */
const UNSENT_BYTES_MAX = 1 << 20;

const ARE_YOU_THERE = Buffer.from("liveness");
const CLOSING = Buffer.from("shutdown");

/**
 * Go's gRPC sends this ping after each response, to estimate the bandwidth-delay product. It
 * doesn't wait for the answer, and sends no further ping until then. Each ping wakes this process,
 * so the answer waits for the next tick, or until enough was sent that the client's window matters.
 */
const BANDWIDTH_PING = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
const BANDWIDTH_BYTES = 16 << 10;

export class Session {
  readonly #outbox: Outbox;
  readonly #credit: Credit;
  readonly #streams: Streams;
  readonly #requests: Requests;
  readonly #reader: FrameReader;
  readonly #onOutput: () => void;
  #heardAt: number;
  /** Of a ping that the client hasn't followed with any bytes. */
  #pingedAt: number | undefined;
  #closedAt: number | undefined;
  #owesBandwidthPing = false;
  #writtenSincePingBytes = 0;
  #isBroken = false;

  constructor({ accept, onOutput }: SessionHost, now: number) {
    this.#onOutput = onOutput;
    this.#heardAt = now;
    this.#outbox = new Outbox(onOutput);
    this.#outbox.frame(h2.SETTINGS, 0, 0, SERVER_SETTINGS);
    this.#credit = new Credit(now);
    this.#streams = new Streams(this.#outbox, this.#credit, onOutput);
    this.#requests = new Requests(this.#streams, this.#credit, accept);
    this.#reader = new FrameReader((frame) => this.#onFrame(frame), now);
  }

  /** After an error or `destroy`. Nothing more is read. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** The connection should end after the bytes of `flush`. */
  get isOver(): boolean {
    return this.#isBroken || (this.#requests.isRefusing && this.#streams.size === 0);
  }

  /** Nothing should be read until more is written. */
  get isCongested(): boolean {
    return this.#outbox.unsentBytes > UNSENT_BYTES_MAX;
  }

  /** Nothing should be read for this long after `receive`. */
  get restMs(): number {
    return this.#credit.restMs;
  }

  receive(chunk: Buffer, now: number): void {
    if (this.#isBroken) return;
    this.#heardAt = now;
    this.#pingedAt = undefined;
    this.#credit.refill(now);
    try {
      this.#reader.read(chunk, now);
    } catch (error) {
      // Even a bug costs only this connection.
      const code = error instanceof h2.ConnectionError ? error.http2Code : h2.INTERNAL_ERROR;
      this.#fail(code, (error as Error).message);
    }
  }

  /** Returns what is to be written, and calls `onDrain` and `onClose` of exchanges. */
  flush(): Buffer {
    try {
      this.#streams.work();
    } catch (error) {
      this.#fail(h2.INTERNAL_ERROR, (error as Error).message);
      // This tells the exchanges that they are closed.
      this.#streams.work();
    }
    if (this.#writtenSincePingBytes + this.#outbox.unsentBytes >= BANDWIDTH_BYTES)
      this.#answerBandwidthPing();
    return this.#outbox.take();
  }

  /** The system has taken this much of what `flush` has returned. */
  onWritten(bytes: number): void {
    this.#outbox.onWritten(bytes);
    this.#writtenSincePingBytes += bytes;
    if (this.#streams.hasWork) this.#onOutput();
  }

  /** Checks the time limits. */
  tick(now: number): void {
    if (this.#isBroken) return;
    this.#answerBandwidthPing();
    if (now - (this.#closedAt ?? now) >= LAST_REQUEST_MS) this.#refuseNew();
    if (now - (this.#reader.waitsSince ?? now) >= ARRIVAL_MS) {
      this.#fail(h2.PROTOCOL_ERROR, "A frame hasn't arrived in time");
    } else if (now - (this.#pingedAt ?? now) >= ANSWER_MS) {
      this.#fail(h2.NO_ERROR, "A ping wasn't answered");
    } else if (now - this.#heardAt >= SILENCE_MS && this.#pingedAt === undefined) {
      this.#pingedAt = now;
      this.#outbox.frame(h2.PING, 0, 0, ARE_YOU_THERE);
    }
  }

  /** Requests in flight are still served: the ping's answer follows the last of them (6.8). */
  close(now: number): void {
    if (this.#isBroken || this.#closedAt !== undefined) return;
    this.#closedAt = now;
    this.#outbox.goAway(h2.WINDOW_MAX, h2.NO_ERROR);
    this.#outbox.frame(h2.PING, 0, 0, CLOSING);
  }

  /** The connection is lost. The next `flush` tells the exchanges. */
  destroy(): void {
    this.#isBroken = true;
    this.#streams.closeAll();
  }

  #onFrame(frame: h2.Frame): void {
    const { type } = frame;
    if (type === h2.HEADERS) this.#requests.onHeaders(frame);
    else if (type === h2.DATA) this.#requests.onData(frame);
    else if (type === h2.WINDOW_UPDATE) this.#requests.onWindowUpdate(frame);
    else if (type === h2.RST_STREAM) this.#requests.onReset(frame);
    else this.#onControl(frame);
  }

  /** Priorities and unknown types are ignored. So is GOAWAY, as a server opens no streams. */
  #onControl(frame: h2.Frame): void {
    const { type } = frame;
    this.#credit.spend();
    if (type === h2.PING) this.#onPing(frame);
    else if (type === h2.SETTINGS) onSettings(frame, this.#streams);
    else if (type === h2.PUSH_PROMISE) {
      throw new h2.ConnectionError(h2.PROTOCOL_ERROR, "A client can't push");
    }
  }

  #onPing({ flags, bytes, from, to }: h2.Frame): void {
    if ((flags & h2.ACK) !== 0) {
      if (this.#closedAt !== undefined && CLOSING.compare(bytes, from, to) === 0) this.#refuseNew();
    } else if (!this.#owesBandwidthPing && BANDWIDTH_PING.compare(bytes, from, to) === 0) {
      this.#owesBandwidthPing = true;
      this.#writtenSincePingBytes = 0;
    } else {
      this.#outbox.frame(h2.PING, h2.ACK, 0, bytes, from, to);
    }
  }

  #answerBandwidthPing(): void {
    if (!this.#owesBandwidthPing || this.#isBroken) return;
    this.#owesBandwidthPing = false;
    this.#outbox.frame(h2.PING, h2.ACK, 0, BANDWIDTH_PING);
  }

  #refuseNew(): void {
    if (this.#requests.isRefusing) return;
    this.#requests.isRefusing = true;
    this.#outbox.goAway(this.#requests.lastAcceptedId, h2.NO_ERROR);
  }

  #fail(code: number, reason: string): void {
    this.#outbox.goAway(this.#requests.lastAcceptedId, code, reason);
    this.destroy();
  }
}
