/** What gRPC needs of an implementation of HTTP/2: method, metadata, bytes in, bytes out. */

import type { Duplex } from "node:stream";

/** A request of gRPC with its response: one stream of HTTP/2. Once it is over, calls do nothing. */
export interface Exchange {
  /** `/etcdserverpb.KV/Range`. */
  readonly path: string;
  /** `name` is in lower case. */
  metadata(name: string): string | undefined;
  /** False: wait for `onDrain` before writing more. The engine may keep the bytes until then. */
  write(bytes: Uint8Array): boolean;
  /** Sends `last`, then the status of gRPC, and drops the rest of the request. */
  end(code: number, text: string, last?: Uint8Array): void;
  /** Drops what wasn't sent yet, and resets the stream. */
  reset(): void;
  /** While it is paused, the client can send no more than its window. */
  setPaused(isPaused: boolean): void;
}

/** None of them is called during a call of the engine. */
export interface ExchangeEvents {
  /** The bytes are never overwritten. They can end anywhere in a message. */
  onData(bytes: Uint8Array): void;
  /** The request is complete. */
  onEnd(): void;
  onDrain(): void;
  /** The last event: all was sent, one end has reset the stream, or the connection is lost. */
  onClose(): void;
}

export interface Http2Connection {
  /** Tells the client to use another connection, and closes this one after its last exchange. */
  close(): void;
}

/**
 * Serves a connection whose preface hasn't been read yet. Requests that are not gRPC get an error
 * of HTTP, and don't reach `accept`.
 */
export type Engine = (
  socket: Duplex,
  accept: (exchange: Exchange) => ExchangeEvents,
) => Http2Connection;

/** Percent-encodes the text of a status, as gRPC has it in a header. */
export function statusText(text: string): string {
  return text.replace(/[^ -$&-~]+/g, (part) =>
    Buffer.from(part).toString("hex").toUpperCase().replace(/../g, "%$&"),
  );
}
