/** The engine on `node:http2`. */

import {
  createServer,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import {
  type Engine,
  type Exchange,
  type ExchangeEvents,
  GRPC_TYPE,
  HEAD_BYTES_MAX,
  NOT_GRPC,
  STREAMS_MAX,
  statusText,
  USUAL_HEAD_BYTES,
} from "./engine.ts";

const OPTIONS = {
  settings: { maxConcurrentStreams: STREAMS_MAX, maxHeaderListSize: HEAD_BYTES_MAX },
  // In MB. Node would refuse new streams while large responses wait, which `Backlog` bounds.
  maxSessionMemory: 1024,
  // Two hours of checks. Some clients answer only while they have a call.
  maxOutstandingPings: 240,
};

/** So that many large requests can be in flight on one connection, in bytes. */
const CONNECTION_WINDOW = 4 << 20;

/** What Node may buffer for a paused stream: a window, and its own high-water mark. */
const PAUSED_BYTES = 128 << 10;

const CHECK_MS = 30_000;

export function nodeHttp2(checkMs: number = CHECK_MS): Engine {
  const server = createServer(OPTIONS);
  return (socket, accept) => {
    let session: ServerHttp2Session | undefined;
    server.once("session", (begun) => {
      session = begun;
      begun.setLocalWindowSize(CONNECTION_WINDOW);
      closeWhenMute(begun, socket as Socket, checkMs);
      begun.on("stream", (stream: ServerHttp2Stream, headers, _flags, fields: string[] = []) =>
        serve(new NodeExchange(stream, headers, fields), accept),
      );
    });
    server.emit("connection", socket);
    return { close: () => session?.close() };
  };
}

/**
 * After most errors of a client, Node 20 neither reads nor writes nor closes the connection, and
 * doesn't report that. It shows in that a ping isn't even written.
 */
function closeWhenMute(session: ServerHttp2Session, socket: Socket, checkMs: number): void {
  let written = -1;
  const checks = setInterval(() => {
    if (session.destroyed || socket.bytesWritten === written) socket.destroy();
    written = socket.bytesWritten;
    if (!socket.destroyed) session.ping(ignore);
  }, checkMs).unref();
  socket.once("close", () => clearInterval(checks));
}

function serve(exchange: NodeExchange, accept: (exchange: Exchange) => ExchangeEvents): void {
  if (
    exchange.metadata(":method") === "POST" &&
    exchange.metadata("content-type")?.startsWith(GRPC_TYPE)
  ) {
    exchange.report(accept(exchange));
  } else {
    exchange.refuse();
  }
}

class NodeExchange implements Exchange {
  readonly path: string;
  readonly #stream: ServerHttp2Stream;
  /** Names and values in turn. */
  readonly #fields: readonly string[];
  readonly #headBytes: number;
  #events: ExchangeEvents | undefined;
  #isEnded = false;
  #hasCalledClose = false;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, fields: readonly string[]) {
    this.path = headers[":path"] ?? "";
    this.#stream = stream;
    this.#fields = fields;
    const headBytes = fields.reduce((sum, text) => sum + text.length + 16, 0);
    this.#headBytes = Math.max(0, headBytes - USUAL_HEAD_BYTES);
    // `close` follows.
    stream.on("error", ignore);
  }

  get heldBytes(): number {
    const stream = this.#stream;
    if (stream.destroyed) return 0;
    return this.#headBytes + stream.writableLength + (stream.isPaused() ? PAUSED_BYTES : 0);
  }

  report(events: ExchangeEvents): void {
    const stream = this.#stream;
    this.#events = events;
    stream.on("data", (bytes: Buffer) => this.#isEnded || events.onData(bytes));
    stream.on("end", () => {
      // Node also ends a request that was reset, and would wait for the rest of the response.
      if (stream.closed) this.reset();
      else if (!this.#isEnded) events.onEnd();
    });
    stream.on("close", () => events.onClose());
    // Otherwise a stream that was reset while it is paused would wait to be read.
    stream.on("aborted", () => stream.destroy());
  }

  refuse(): void {
    if (!this.#isOver) this.#endAtOnce(NOT_GRPC.httpStatus, statusOf(NOT_GRPC.code, NOT_GRPC.text));
  }

  metadata(name: string): string | undefined {
    const at = this.#fields.findIndex((text, at) => at % 2 === 0 && text === name);
    return at < 0 ? undefined : this.#fields[at + 1];
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isOver) return true;
    this.#begin();
    const stream = this.#stream;
    return stream.write(bytes, () => {
      if (stream.writableLength === 0 && !stream.destroyed) this.#events?.onDrain();
    });
  }

  end(code: number, text: string, last?: Uint8Array): void {
    if (this.#isOver) return;
    this.#isEnded = true;
    const stream = this.#stream;
    if (!stream.headersSent && last === undefined) {
      this.#endAtOnce(200, statusOf(code, text));
      return;
    }
    this.#begin();
    stream.once("wantTrailers", () => {
      stream.sendTrailers(statusOf(code, text));
      this.#dropRequest();
    });
    stream.resume().end(last);
  }

  reset(): void {
    this.#isEnded = true;
    // `close` would wait for the bytes that the client doesn't take, and `close` followed by
    // `destroy` sends Node 20 into an endless loop.
    if (!this.#hasCalledClose) this.#stream.destroy(new Error("reset"));
  }

  setPaused(isPaused: boolean): void {
    if (isPaused && !this.#isEnded) this.#stream.pause();
    else this.#stream.resume();
  }

  get #isOver(): boolean {
    return this.#isEnded || this.#stream.closed || this.#stream.destroyed;
  }

  #begin(): void {
    if (this.#stream.headersSent) return;
    this.#stream.respond({ ":status": 200, "content-type": GRPC_TYPE }, { waitForTrailers: true });
  }

  #endAtOnce(httpStatus: number, status: OutgoingHttpHeaders): void {
    const head = { ":status": httpStatus, "content-type": GRPC_TYPE, ...status };
    this.#stream.respond(head, { endStream: true });
    this.#dropRequest();
  }

  /** Node sends the status in the next turn, and the reset must not overtake it. */
  #dropRequest(): void {
    const stream = this.#stream;
    if (stream.readableEnded) return;
    stream.resume();
    setImmediate(() => {
      this.#hasCalledClose = true;
      stream.close();
    });
  }
}

function statusOf(code: number, text: string): OutgoingHttpHeaders {
  return { "grpc-status": code, ...(text !== "" && { "grpc-message": statusText(text) }) };
}

function ignore(): void {}
