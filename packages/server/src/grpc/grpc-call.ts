/** One call by gRPC: reads its requests, runs its method, and sends as fast as the client reads. */

import type { Turns } from "@holdfast/cluster/internal";
import type { Backlog, Debtor } from "../rpc/backlog.ts";
import { Call, type Peer } from "../rpc/call.ts";
import type { Calls } from "../rpc/calls.ts";
import type { LongMessage, Method } from "../rpc/method.ts";
import { RpcError, rpcError } from "../service/rpc-error.ts";
import type { Exchange, ExchangeEvents } from "./engine.ts";
import { framed, Inbox } from "./messages.ts";

/** What all calls of a server share. */
export interface GrpcParts {
  readonly calls: Calls;
  readonly backlog: Backlog;
  readonly turns: Turns;
  readonly messageBytesMax: number;
}

const OK = 0;
const NO_BYTES = new Uint8Array(0);

export class GrpcCall implements ExchangeEvents, Debtor {
  /** Since when it waits for the rest of a request, as `performance.now`; otherwise undefined. */
  waitsSince: number | undefined;
  readonly #parts: GrpcParts;
  readonly #exchange: Exchange;
  readonly #method: Method;
  readonly #call: Call;
  readonly #inbox: Inbox;
  readonly #onClose: (call: GrpcCall) => void;
  /** The request of a unary call. */
  #request: Uint8Array | undefined;
  #isComplete = false;
  /** Given to the engine, which hasn't sent them yet. */
  #unsentBytes = 0;
  #onRequest: (() => void) | undefined;
  #onDrain: (() => void) | undefined;

  constructor(
    parts: GrpcParts,
    { exchange, method, peer }: { exchange: Exchange; method: Method; peer: Peer },
    onClose: (call: GrpcCall) => void,
  ) {
    this.#parts = parts;
    this.#exchange = exchange;
    this.#method = method;
    this.#call = new Call("protobuf", peer, exchange);
    this.#inbox = new Inbox(parts.messageBytesMax);
    this.#onClose = onClose;
    if (method.kind === "unary") this.waitsSince = performance.now();
    else void this.#stream(method);
  }

  onData(bytes: Uint8Array): void {
    if (this.#call.signal.aborted) return;
    this.#inbox.add(bytes);
    try {
      if (this.#method.kind === "unary") this.#takeOnly();
      else if (this.#inbox.hasMessage) this.#offer();
    } catch (error) {
      this.fail(rpcError(error));
    }
    this.#account();
  }

  onEnd(): void {
    this.#isComplete = true;
    this.waitsSince = undefined;
    if (this.#call.signal.aborted) return;
    if (this.#method.kind === "unary") void this.#answer(this.#method);
    else this.#onRequest?.();
  }

  onDrain(): void {
    this.#unsentBytes = 0;
    this.#account();
    this.#onDrain?.();
  }

  onClose(): void {
    this.#stop();
    this.#parts.backlog.set(this, 0);
    this.#onClose(this);
  }

  evict(): void {
    if (this.#unsentBytes > 0) this.#exchange.reset();
    this.#unsentBytes = 0;
    this.fail(new RpcError("resource-exhausted", "too many large requests in progress: try again"));
  }

  fail(error: RpcError): void {
    this.#exchange.end(error.inGrpc.code, error.inGrpc.text);
    this.#stop();
  }

  async #answer(method: Method & { readonly kind: "unary" }): Promise<void> {
    try {
      if (this.#request === undefined) throw cutShort();
      const request = decoded(method, this.#request);
      this.#request = undefined;
      this.#account();
      const response = await this.#parts.calls.answer(method, request, this.#call);
      if (this.#call.signal.aborted && this.#call.failure === undefined) return;
      const message = method.response.encode(response);
      if (message instanceof Uint8Array) this.#end(framed(message));
      else this.#end(await this.#sendLong(message).then(() => undefined));
    } catch (error) {
      this.fail(rpcError(error));
    }
  }

  async #stream(method: Method & { readonly kind: "stream" }): Promise<void> {
    const call = this.#call;
    // The method may be waiting for a client that doesn't read.
    call.signal.addEventListener("abort", () => call.failure && this.fail(call.failure));
    try {
      for await (const response of this.#parts.calls.stream(method, this.#requests(), call)) {
        const message = method.response.encode(response);
        await (message instanceof Uint8Array
          ? this.#send(framed(message))
          : this.#sendLong(message));
      }
      this.#end(undefined);
    } catch (error) {
      this.fail(rpcError(error));
    }
  }

  async *#requests(): AsyncGenerator<object, void> {
    while (!this.#call.signal.aborted) {
      if (this.#inbox.hasMessage) {
        const bytes = this.#inbox.take();
        this.#account();
        yield decoded(this.#method, bytes);
      } else if (this.#isComplete) {
        if (this.#inbox.isEmpty) return;
        throw cutShort();
      } else {
        this.#exchange.setPaused(false);
        await new Promise<void>((resolve) => {
          this.#onRequest = resolve;
        });
        this.#onRequest = undefined;
      }
    }
  }

  /** No more is read until the method asks for the next request. */
  #offer(): void {
    if (this.#onRequest === undefined) this.#exchange.setPaused(true);
    else this.#onRequest();
  }

  #takeOnly(): void {
    if (this.#request === undefined && this.#inbox.hasMessage) this.#request = this.#inbox.take();
    if (this.#request === undefined || this.#inbox.isEmpty) return;
    throw new RpcError("unimplemented", `grpc: ${this.#method.name} takes only one request`);
  }

  /** Resolves when more may be sent. */
  #send(bytes: Uint8Array): Promise<void> | undefined {
    if (this.#call.signal.aborted || this.#exchange.write(bytes)) return undefined;
    return new Promise((resolve) => {
      this.#onDrain = resolve;
      this.#unsentBytes = bytes.length;
      this.#account();
    });
  }

  async #sendLong({ length, parts }: LongMessage): Promise<void> {
    const rest = parts[Symbol.iterator]();
    let left = length;
    await this.#send(framed(NO_BYTES, length));
    while (!this.#call.signal.aborted) {
      const part = await this.#parts.turns.run(() => rest.next());
      left -= part.done === true ? 0 : part.value.length;
      if (part.done === true || left < 0) break;
      await this.#send(part.value);
    }
    if (left === 0) return;
    throw new RpcError("unavailable", "the history has changed while it was sent: try again");
  }

  #end(last: Uint8Array | undefined): void {
    this.#exchange.end(OK, "", last);
    this.#unsentBytes += last?.length ?? 0;
    this.#stop();
  }

  #stop(): void {
    this.waitsSince = undefined;
    this.#request = undefined;
    this.#inbox.clear();
    this.#account();
    this.#call.signal.fire();
    this.#onRequest?.();
    this.#onDrain?.();
  }

  #account(): void {
    const bytes = this.#inbox.bytes + (this.#request?.length ?? 0) + this.#unsentBytes;
    this.#parts.backlog.set(this, bytes);
  }
}

function decoded({ name, request }: Method, bytes: Uint8Array): object {
  const message = request.decode(bytes);
  if (message !== undefined) return message;
  throw new RpcError("internal", `grpc: error unmarshalling request: it isn't one for ${name}`);
}

function cutShort(): RpcError {
  return new RpcError("internal", "grpc: the request ends before its message");
}
