/** The engine on `node:http2`. */

import {
  createServer,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import { clearInterval, setImmediate, setInterval } from "@holdfast/node";
import {
  ACCEPTED_ENCODINGS,
  type Engine,
  type Exchange,
  type ExchangeEvents,
  FIELDS_MAX,
  GRPC_TYPE,
  HEAD_BYTES_MAX,
  isGrpcType,
  STREAMS_MAX,
  statusText,
  USUAL_HEAD_BYTES,
} from "./engine.ts";
import { SlicedWriter } from "./sliced-writer.ts";

const OPTIONS = {
  settings: {
    maxConcurrentStreams: STREAMS_MAX,
    maxHeaderListSize: HEAD_BYTES_MAX,
    // `PAUSED_BYTES` relies on this size, so it must not follow Node's default.
    initialWindowSize: 65_535,
  },
  maxHeaderListPairs: FIELDS_MAX,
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
      begun.on("stream", (stream: ServerHttp2Stream, headers, _flags, fields: string[] = []) => {
        const exchange = new NodeExchange(stream, headers, fields);
        exchange.report(accept(exchange));
      });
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

class NodeExchange implements Exchange {
  readonly path: string;
  readonly isGrpc: boolean;
  readonly #stream: ServerHttp2Stream;
  readonly #writer: SlicedWriter;
  /** Names and values in turn. */
  readonly #fields: readonly string[];
  readonly #headBytes: number;
  #events: ExchangeEvents | undefined;
  #isEnded = false;
  #hasCalledClose = false;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, fields: readonly string[]) {
    this.path = headers[":path"] ?? "";
    this.#stream = stream;
    this.#writer = new SlicedWriter(stream, () => this.#events?.onDrain());
    this.#fields = fields;
    const isPost = headers[":method"] === "POST";
    this.isGrpc = isPost && isGrpcType(headers["content-type"] ?? "");
    const headBytes = fields.reduce((sum, text) => sum + text.length + 16, 0);
    this.#headBytes = Math.max(0, headBytes - USUAL_HEAD_BYTES);
    // `close` follows.
    stream.on("error", ignore);
  }

  get heldBytes(): number {
    const stream = this.#stream;
    if (stream.destroyed) return 0;
    return this.#headBytes + this.#writer.heldBytes + (stream.isPaused() ? PAUSED_BYTES : 0);
  }

  get fields(): Exchange["fields"] {
    return pairsOf(this.#fields).map(([name, value]) => ({ name, value }));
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

  metadata(name: string): string | undefined {
    const at = this.#fields.findIndex((text, at) => at % 2 === 0 && text === name);
    return at < 0 ? undefined : this.#fields[at + 1];
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isOver) return true;
    this.#begin();
    return this.#writer.write(bytes);
  }

  end(code: number, text: string, last?: Uint8Array): void {
    if (this.#isOver) return;
    this.#isEnded = true;
    const stream = this.#stream;
    if (!stream.headersSent && last === undefined) {
      stream.respond({ ...this.#grpcHead, ...statusOf(code, text) }, { endStream: true });
      this.#dropRequest();
      return;
    }
    this.#begin();
    stream.once("wantTrailers", () => {
      stream.sendTrailers(statusOf(code, text));
      this.#dropRequest();
    });
    stream.resume();
    this.#writer.end(last, ignore);
  }

  respond(status: number, headers: readonly string[]): void {
    if (this.#isOver) return;
    const head = { ":status": status, ...Object.fromEntries(pairsOf(headers)) };
    if (status < 200) this.#stream.additionalHeaders(head);
    else this.#stream.respond(head);
  }

  finish(last: Uint8Array): void {
    if (this.#isOver) return;
    this.#isEnded = true;
    const stream = this.#stream.resume();
    // Node has ended the response itself if it can't have a body.
    if (stream.writableEnded) this.#dropRequest();
    else this.#writer.end(last, () => this.#dropRequest());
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

  get #grpcHead(): OutgoingHttpHeaders {
    const head: OutgoingHttpHeaders = { ":status": 200, "content-type": GRPC_TYPE };
    const isEncoded = (this.metadata("grpc-encoding") ?? "identity") !== "identity";
    if (isEncoded) head[ACCEPTED_ENCODINGS[0]] = ACCEPTED_ENCODINGS[1];
    return head;
  }

  #begin(): void {
    if (!this.#stream.headersSent) this.#stream.respond(this.#grpcHead, { waitForTrailers: true });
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

function pairsOf(list: readonly string[]): [string, string][] {
  return list.flatMap((name, at) => (at % 2 === 0 ? [[name, list[at + 1] ?? ""]] : []));
}

function ignore(): void {}
