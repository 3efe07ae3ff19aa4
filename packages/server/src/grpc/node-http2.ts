/** The engine on `node:http2`. */

import {
  createServer,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { type Engine, type Exchange, type ExchangeEvents, statusText } from "./engine.ts";

const GRPC = "application/grpc";

const OPTIONS = {
  settings: { maxConcurrentStreams: 20_000, maxHeaderListSize: 16 << 10 },
  // In MB. Node would refuse new streams while large responses wait, which `Backlog` bounds.
  maxSessionMemory: 1024,
};

/** So that many large requests can be in flight on one connection, in bytes. */
const CONNECTION_WINDOW = 4 << 20;

export function nodeHttp2(): Engine {
  const server = createServer(OPTIONS);
  return (socket, accept) => {
    let session: ServerHttp2Session | undefined;
    server.once("session", (begun) => {
      session = begun;
      begun.setLocalWindowSize(CONNECTION_WINDOW);
      begun.on("stream", (stream: ServerHttp2Stream, headers) => serve(stream, headers, accept));
    });
    server.emit("connection", socket);
    return { close: () => session?.close() };
  };
}

function serve(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  accept: (exchange: Exchange) => ExchangeEvents,
): void {
  // `close` follows.
  stream.on("error", ignore);
  if (headers[":method"] !== "POST" || headers["content-type"]?.startsWith(GRPC) !== true) {
    if (stream.closed) return;
    stream.respond({ ":status": 415, "content-type": "text/plain" });
    if (!stream.writableEnded) stream.end("HTTP/2 is only for gRPC here: use HTTP/1.1\n");
    return;
  }
  const events = accept(new NodeExchange(stream, headers));
  stream.on("data", (bytes: Buffer) => events.onData(bytes));
  // Node also ends a request that was reset.
  stream.on("end", () => stream.aborted || events.onEnd());
  stream.on("drain", () => events.onDrain());
  stream.on("close", () => events.onClose());
  // Otherwise a stream that was reset while it is paused would wait to be read.
  stream.on("aborted", () => stream.destroy());
}

class NodeExchange implements Exchange {
  readonly path: string;
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;
  #isEnded = false;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    this.path = headers[":path"] ?? "";
    this.#stream = stream;
    this.#headers = headers;
  }

  metadata(name: string): string | undefined {
    return this.#headers[name]?.toString();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isOver) return true;
    this.#begin();
    return this.#stream.write(bytes);
  }

  end(code: number, text: string, last?: Uint8Array): void {
    if (this.#isOver) return;
    this.#isEnded = true;
    const stream = this.#stream;
    const status: OutgoingHttpHeaders = { "grpc-status": code };
    if (text !== "") status["grpc-message"] = statusText(text);
    if (!stream.headersSent && last === undefined) {
      stream.respond({ ":status": 200, "content-type": GRPC, ...status }, { endStream: true });
      this.#dropRequest();
      return;
    }
    this.#begin();
    stream.once("wantTrailers", () => {
      stream.sendTrailers(status);
      this.#dropRequest();
    });
    stream.end(last);
  }

  reset(): void {
    this.#isEnded = true;
    // `close` would wait for the bytes that the client doesn't take, and `close` followed by
    // `destroy` sends Node 20 into an endless loop.
    this.#stream.destroy(new Error("reset"));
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
    this.#stream.respond({ ":status": 200, "content-type": GRPC }, { waitForTrailers: true });
  }

  /** Node sends the status in the next turn, and the reset must not overtake it. */
  #dropRequest(): void {
    const stream = this.#stream;
    if (stream.readableEnded) return;
    stream.resume();
    setImmediate(() => stream.close());
  }
}

function ignore(): void {}
