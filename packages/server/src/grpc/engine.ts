/** What gRPC and the routes need of an implementation of HTTP/2: headers, bytes in, bytes out. */

import type { Duplex } from "node:stream";

/** A request with its response: one stream of HTTP/2. Once it is over, calls do nothing. */
export interface Exchange {
  /** `/etcdserverpb.KV/Range`. */
  readonly path: string;
  /** A response of gRPC is `write` and `end`. Any other is `respond`, `write` and `finish`. */
  readonly isGrpc: boolean;
  /** Those of the request, in their order. */
  readonly fields: readonly { readonly name: string; readonly value: string }[];
  /** Memory that the client makes the engine hold for it, beyond what every exchange takes. */
  readonly heldBytes: number;
  /** `name` is in lower case. Of several values, it returns the first. */
  metadata(name: string): string | undefined;
  /** False: wait for `onDrain` before writing more. The engine may keep the bytes until then. */
  write(bytes: Uint8Array): boolean;
  /** Sends `last`, then the status of gRPC, and drops the rest of the request. */
  end(code: number, text: string, last?: Uint8Array): void;
  /** `headers` are names in lower case and values in turn. Status 100 may precede the final one. */
  respond(status: number, headers: readonly string[]): void;
  /** Sends `last` as the end of the body, and drops the rest of the request. */
  finish(last: Uint8Array): void;
  /**
   * Drops what wasn't sent yet, and resets the stream. The default code of HTTP/2 makes clients
   * retry. Clients of gRPC report ENHANCE_YOUR_CALM as RESOURCE_EXHAUSTED. Node's engine can send
   * only the default.
   */
  reset(code?: number): void;
  /** While it is paused, the client can send no more than its window, which may still arrive. */
  setPaused(isPaused: boolean): void;
}

/** None of them is called during a call of the engine. */
export interface ExchangeEvents {
  /** The bytes are valid only during the call. They can end anywhere in a message. */
  onData(bytes: Uint8Array): void;
  /** The request is complete. */
  onEnd(): void;
  /** What had to wait has been sent. */
  onDrain(): void;
  /** The last event: all was sent, one end has reset the stream, or the connection is lost. */
  onClose(): void;
}

export interface Http2Connection {
  /** Tells the client to use another connection, and closes this one after its last exchange. */
  close(): void;
}

export type Accept = (exchange: Exchange) => ExchangeEvents;

/** Serves a connection whose preface hasn't been read yet. */
export type Engine = (socket: Duplex, accept: Accept) => Http2Connection;

export const GRPC_TYPE = "application/grpc";

/** `application/grpc-web` is another protocol, whose clients can't read trailers. */
export function isGrpcType(contentType: string): boolean {
  return contentType === GRPC_TYPE || /^application\/grpc[+;]/.test(contentType);
}

/** Only in the response to a request that names a compression, so that others don't pay for it. */
export const ACCEPTED_ENCODINGS = ["grpc-accept-encoding", "identity,gzip"] as const;

/** Streams of a connection. Clients hold back further calls. */
export const STREAMS_MAX = 16_000;

/** For the header fields of a request, each counted with 32 bytes more than its text. */
export const HEAD_BYTES_MAX: number = 16 << 10;

/** Browsers send each cookie as a field of its own, and keep up to 180 for a host. */
export const FIELDS_MAX = 256;

/** Header fields beyond this count as `heldBytes`. */
export const USUAL_HEAD_BYTES: number = 2 << 10;

/** So that a status fits into one frame, and into the limits of clients. */
const TEXT_LENGTH_MAX = 800;

/** Percent-encodes the text of a status, as gRPC has it in a header. */
export function statusText(text: string): string {
  return text
    .slice(0, TEXT_LENGTH_MAX)
    .trim()
    .replace(/[^ -$&-~]+/g, (part) =>
      Buffer.from(part).toString("hex").toUpperCase().replace(/../g, "%$&"),
    );
}
