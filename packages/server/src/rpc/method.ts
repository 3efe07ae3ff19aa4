/** The rows of the table of methods, from which both gRPC and the JSON gateway are made. */

import type { Message } from "@holdfast/kv";
import type { Paced } from "@holdfast/member";
import type { Access, Call } from "./call.ts";

/** A message that is encoded while it is sent, so that it never exists as a whole. */
export interface LongMessage {
  /** Of all parts together, in bytes. */
  readonly length: number;
  /** What stays in memory until the last part is sent. Default 0. */
  readonly heldBytes?: number;
  /** Each takes well below a millisecond. Throws if the rest is no longer there. */
  readonly parts: Paced<Uint8Array>;
  /** May be called with a part that the transport no longer reads, before it takes the next one. */
  readonly onSent?: (part: Uint8Array) => void;
}

/** A `Message` is one. The JSON form may contain `JsonParts`. */
export interface Encoding<R> {
  encode(response: R): Uint8Array | LongMessage;
  toJson(response: R, toBase64: (bytes: Uint8Array) => string): object;
}

/** A response of a stream may also be a list of parts, which streams can share. */
export interface StreamEncoding<R> extends Omit<Encoding<R>, "encode"> {
  encode(response: R): Uint8Array | LongMessage | readonly Uint8Array[];
}

export type Decoding<Q extends object> = Pick<Message<Q>, "decode" | "decodeKnown" | "fromJson">;

interface Signature<Q extends object, R> {
  /** As gRPC has it: `etcdserverpb.KV/Range`. */
  readonly name: string;
  /** In the gateway, after `/v3/`. */
  readonly paths: readonly string[];
  /** Default: `root`. */
  readonly access?: Access;
  readonly request: Decoding<Q>;
  readonly response: Encoding<R>;
}

export interface Unary<Q extends object, R> extends Signature<Q, R> {
  readonly kind: "unary";
  /** It changes nothing, so its response may be replaced by an error. */
  readonly isRead?: boolean;
  /** It may wait for other clients for any time, and is ended like a stream. */
  readonly isEndless?: boolean;
  /** Rejects with `RpcError`. */
  answer(request: Q, call: Call): Promise<R> | R;
}

export interface Streaming<Q extends object, R> extends Omit<Signature<Q, R>, "response"> {
  readonly kind: "stream";
  readonly response: StreamEncoding<R>;
  /** It goes on after the last request is answered. */
  readonly isEndless?: boolean;
  /** Resolves after its last response, or when the call is over. Rejects with `RpcError`. */
  serve(requests: AsyncIterable<Q>, call: Call, send: Send<R>): Promise<void>;
}

/**
 * Sends a response. If it returns a promise, the next one must wait for that: it resolves when the
 * client has caught up, or the call is over. Throws or rejects with `RpcError`.
 */
export type Send<R> = (response: R) => Promise<void> | undefined;

interface Yielding<Q extends object, R> extends Omit<Streaming<Q, R>, "kind" | "serve"> {
  /** A response is taken once the client has received those before it. Throws `RpcError`. */
  answer(requests: AsyncIterable<Q>, call: Call): AsyncIterable<R>;
}

export type Method = Unary<object, unknown> | Streaming<object, unknown>;

export function unary<Q extends object, R>(method: Omit<Unary<Q, R>, "kind">): Method {
  return { kind: "unary", ...method };
}

export function streaming<Q extends object, R>({ answer, ...rest }: Yielding<Q, R>): Method {
  const serve: Streaming<Q, R>["serve"] = async (requests, call, send) => {
    for await (const response of answer(requests, call)) {
      await send(response);
      if (call.signal.aborted) return;
    }
  };
  return { kind: "stream", serve, ...rest };
}
