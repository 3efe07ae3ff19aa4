/** A small client of gRPC on one connection, for talking to etcd or to a server of ours. */

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { unescape as percentDecoded } from "node:querystring";
import type { Message } from "@holdfast/kv";
import { framed, Inbox } from "./messages.ts";

/** A method: its name, as in `etcdserverpb.KV/Put`, and its messages. */
export type Remote<Q extends object, R extends object> = readonly [
  name: string,
  request: Pick<Message<Q>, "encode">,
  response: Pick<Message<R>, "decode">,
];

type Metadata = Readonly<Record<string, string>>;

const UNAVAILABLE = 14;
const WINDOW_BYTES = 4 << 20;

/** A call has ended with a status other than OK. A lost connection counts as unavailable. */
export class GrpcStatusError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = "GrpcStatusError";
    this.status = status;
  }
}

export class GrpcClient {
  /** Sent with each call. */
  metadata: Metadata = {};
  readonly #session: ClientHttp2Session;
  readonly #attempt: Promise<unknown>;

  /** `url` begins with `http://` or `https://`. It doesn't reconnect. */
  constructor(url: string, tls: SecureClientSessionOptions = {}) {
    const settings = { initialWindowSize: WINDOW_BYTES };
    this.#session = connect(url, { settings, maxSessionMemory: 1024, ...tls });
    this.#session.once("connect", (session) => {
      if (!session.destroyed) session.setLocalWindowSize(4 * WINDOW_BYTES);
    });
    // The calls fail, too.
    this.#session.on("error", () => {});
    this.#attempt = new Promise((end) => this.#session.once("connect", end).once("close", end));
  }

  /** Resolves with whether it is connected, and takes new calls. If not, a call sends nothing. */
  async isOpen(): Promise<boolean> {
    await this.#attempt;
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Rejects with `GrpcStatusError`. */
  async call<Q extends object, R extends object>(
    remote: Remote<Q, R>,
    request: NoInfer<Q>,
    metadata?: Metadata,
  ): Promise<R> {
    const stream = this.open(remote, metadata);
    stream.end(request);
    let last: R | undefined;
    for await (const response of stream) last = response;
    if (last === undefined) throw new GrpcStatusError(UNAVAILABLE, "there was no response");
    return last;
  }

  open<Q extends object, R extends object>(
    remote: Remote<Q, R>,
    metadata?: Metadata,
  ): GrpcStream<Q, R> {
    if (this.#session.closed || this.#session.destroyed) {
      throw new GrpcStatusError(UNAVAILABLE, "the connection is closed");
    }
    const stream = this.#session.request({
      ":method": "POST",
      ":path": `/${remote[0]}`,
      "content-type": "application/grpc",
      te: "trailers",
      ...this.metadata,
      ...metadata,
    });
    return new GrpcStream(stream, remote);
  }

  /** Grows while anything arrives, also a part of a response. */
  get receivedBytes(): number {
    return this.#session.destroyed ? 0 : this.#session.socket.bytesRead;
  }

  /** The calls that are open fail, with `why` as their message. */
  close(why?: string): void {
    this.#session.destroy(why === undefined ? undefined : new Error(why, { cause: why }));
  }
}

/** Nothing is read from the server until a response is asked for. */
export class GrpcStream<Q extends object, R extends object> implements AsyncIterable<R> {
  readonly #stream: ClientHttp2Stream;
  readonly #remote: Remote<Q, R>;
  readonly #responses: AsyncGenerator<R, undefined> = this.#read();
  #status: IncomingHttpHeaders = {};

  constructor(stream: ClientHttp2Stream, remote: Remote<Q, R>) {
    this.#stream = stream;
    this.#remote = remote;
    const note = (headers: IncomingHttpHeaders): void => {
      this.#status = headers;
    };
    stream.on("response", note).on("trailers", note);
    // Reading reports it.
    stream.on("error", () => {});
  }

  send(request: Q): void {
    this.#stream.write(framed(this.#remote[1].encode(request)));
  }

  end(last?: Q): void {
    this.#stream.end(last && framed(this.#remote[1].encode(last)));
  }

  cancel(): void {
    this.#stream.close(constants.NGHTTP2_CANCEL);
    this.#stream.resume();
  }

  /** Undefined after the last one. Rejects with `GrpcStatusError`. */
  async next(): Promise<R | undefined> {
    return (await this.#responses.next()).value;
  }

  [Symbol.asyncIterator](): AsyncIterator<R, undefined> {
    return this.#responses;
  }

  async *#read(): AsyncGenerator<R, undefined> {
    const inbox = new Inbox(2 ** 31);
    let lost = "the stream has ended without a status";
    try {
      for await (const bytes of this.#stream as AsyncIterable<Buffer>) {
        inbox.add(bytes);
        while (inbox.hasMessage) yield this.#decoded(inbox.take());
      }
    } catch (error) {
      lost = String((error as Error).cause ?? error);
    }
    const { "grpc-status": status = UNAVAILABLE, "grpc-message": text } = this.#status;
    if (status === "0" && inbox.isEmpty) return undefined;
    const message = text === undefined ? lost : percentDecoded(text.toString());
    throw new GrpcStatusError(Number(status) || UNAVAILABLE, message);
  }

  #decoded(bytes: Uint8Array): R {
    const response = this.#remote[2].decode(bytes);
    if (response !== undefined) return response;
    this.#status = {};
    throw new Error(`the response isn't one of ${this.#remote[0]}`);
  }
}
