/** A stream of HTTP/2 as the request and the response of a route. */

import { EventEmitter } from "node:events";
import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "@holdfast/node";
import type { Exchange, ExchangeEvents } from "../grpc/engine.ts";
import { tooManyRequests } from "../grpc/grpc-call.ts";
import type { Allowance, Backlog, Debtor } from "../rpc/backlog.ts";
import { RpcError } from "../service/rpc-error.ts";
import type { HttpRequest, HttpResponse } from "./http-messages.ts";
import { ALWAYS_BYTES } from "./request-bodies.ts";
import { TURNS } from "./response-writer.ts";

/** What all streams of a connection share. */
export interface StreamParts {
  readonly socket: Socket;
  /** Time limit for receiving a request. */
  readonly stallMs: number;
  /**
   * In HTTP/1 each request takes a connection, and those are limited. Here it counts in `backlog`
   * while it waits for its client, and in `running` once its route works on it.
   */
  readonly backlog: Backlog;
  readonly running: Allowance;
  /** Called when a route begins to work on a stream, and when it is done. */
  readonly onBusy: (isBusy: boolean) => void;
}

/** What a request takes by itself. */
const REQUEST_BYTES = 7 << 10;

export class Http2Stream
  extends EventEmitter
  implements HttpRequest, HttpResponse, ExchangeEvents, Debtor
{
  readonly method: string | undefined;
  readonly url: string;
  readonly headers: IncomingHttpHeaders = Object.create(null);
  readonly socket: Socket;
  readonly req: HttpRequest = this;
  /** The engine reports the end only later, by `close`. */
  readonly writableFinished = false;
  headersSent = false;
  destroyed = false;
  debt: Debtor["debt"];
  readonly #parts: StreamParts;
  readonly #exchange: Exchange;
  /** Set until the request is complete, or has failed. */
  #arrival: NodeJS.Timeout | undefined;
  #bodyBytes = 0;
  #reservedBytes = 0;
  #onDrain: (() => void) | undefined;

  constructor(parts: StreamParts, exchange: Exchange) {
    super();
    this.#parts = parts;
    this.#exchange = exchange;
    this.socket = parts.socket;
    this.url = exchange.path;
    this.method = exchange.metadata(":method");
    for (const { name, value } of exchange.fields) this.headers[name] ??= value;
    this.headers.host = exchange.metadata(":authority") ?? this.headers.host;
    // Nothing listens if the request is refused before its body is read.
    this.on("error", () => {});
    this.#arrival = setTimeout(() => this.#endRequest(late()), parts.stallMs);
    if (this.headers.expect?.toLowerCase() === "100-continue") exchange.respond(100, []);
    this.#account(true);
  }

  /**
   * Runs its route in a turn: one packet can bring hundreds of requests, and some routes take a
   * millisecond. Throws `RpcError`.
   */
  run<T>(work: () => T): Promise<T> {
    const bytes = this.#heldBytes;
    if (!this.#parts.running.reserve(bytes)) throw tooManyRequests();
    this.#reservedBytes = bytes;
    this.#parts.onBusy(true);
    return TURNS.run(work);
  }

  /** Call it once, when the request has been served. */
  release(): void {
    if (this.#reservedBytes === 0) return;
    this.#parts.running.release(this.#reservedBytes);
    this.#parts.onBusy(false);
  }

  writeHead(status: number, headers: string[]): void {
    const fields = ["date", new Date().toUTCString()];
    for (let at = 0; at < headers.length; at += 2) {
      const name = headers[at]?.toLowerCase() ?? "";
      // HTTP/2 forbids it. The client learns of a stop by GOAWAY.
      if (name !== "connection") fields.push(name, headers[at + 1] ?? "");
    }
    this.headersSent = true;
    this.#exchange.respond(status, fields);
  }

  write(chunk: string | Uint8Array, done: () => void): void {
    if (this.#exchange.write(Buffer.from(chunk))) {
      done();
      return;
    }
    this.#onDrain = done;
    this.#account(true);
  }

  end(last: string | Uint8Array): this {
    this.#exchange.finish(Buffer.from(this.method === "HEAD" ? "" : last));
    this.#account(true);
    return this;
  }

  destroy(): void {
    this.#exchange.reset();
    this.onClose();
  }

  evict(): void {
    this.destroy();
  }

  onData(bytes: Uint8Array): void {
    if (this.#arrival === undefined) return;
    this.#bodyBytes += bytes.length;
    this.emit("data", Buffer.from(bytes));
    this.#account(true);
  }

  onEnd(): void {
    this.#endRequest();
    this.#account(this.headersSent);
  }

  onDrain(): void {
    const done = this.#onDrain;
    if (done === undefined) return;
    this.#onDrain = undefined;
    this.#account(false);
    done();
  }

  onClose(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.#account(false);
    if (this.#arrival !== undefined) this.#endRequest(new Error("The stream is closed"));
    this.emit("close");
  }

  /** The rest of a large body counts in `RequestBodies`. */
  get #heldBytes(): number {
    return REQUEST_BYTES + Math.min(this.#bodyBytes, ALWAYS_BYTES) + this.#exchange.heldBytes;
  }

  #endRequest(error?: Error): void {
    if (this.#arrival === undefined) return;
    clearTimeout(this.#arrival);
    this.#arrival = undefined;
    this.emit(error === undefined ? "end" : "error", error);
  }

  /** May evict any stream, also this one. */
  #account(waitsForClient: boolean): void {
    this.#parts.backlog.set(this, waitsForClient && !this.destroyed ? this.#heldBytes : 0);
  }
}

function late(): RpcError {
  const message = "the request hasn't arrived in time";
  return new RpcError("deadline-exceeded", message, { httpStatus: 408 });
}
