/** One call by gRPC: reads its requests, runs its method, and sends as fast as the client reads. */

import type { Turns } from "@holdfast/library";
import { performance } from "@holdfast/node";
import { Link } from "@holdfast/replica";
import { ENHANCE_YOUR_CALM } from "../http2/frames.ts";
import type { Allowance, Backlog, Debtor } from "../rpc/backlog.ts";
import { Call, type Peer } from "../rpc/call.ts";
import type { Calls } from "../rpc/calls.ts";
import type { LongMessage, Method } from "../rpc/method.ts";
import { RpcError, rpcError } from "../service/rpc-error.ts";
import { assertTransport } from "./assert-transport.ts";
import type { Exchange, ExchangeEvents } from "./engine.ts";
import type { Inflater } from "./inflater.ts";
import { framed, Inbox } from "./messages.ts";
import { framedParts } from "./shared-parts.ts";

/** What all calls of a server share. */
export interface GrpcParts {
  readonly calls: Calls;
  readonly backlog: Backlog;
  /** For the requests that methods work on, as those can't be evicted. */
  readonly running: Allowance;
  readonly inflater: Inflater;
  readonly turns: Turns;
  readonly messageBytesMax: number;
}

const OK = 0;
const EVICTED = new RpcError("resource-exhausted", "too many large requests in progress: try again")
  .inGrpc;
const NO_BYTES = new Uint8Array(0);

/**
 * What a call takes by itself. It counts while the call waits for its client, so that such calls
 * are evicted before there are too many for new ones to begin.
 */
const CALL_BYTES = 7 << 10;

/** A request up to this size is covered by the limit on the number of calls. */
export const SMALL_REQUEST_BYTES: number = 4 << 10;

export class GrpcCall implements ExchangeEvents, Debtor {
  /** Since when it waits for the rest of a request, as `performance.now`; otherwise undefined. */
  waitsSince: number | undefined;
  /** Its place among the open calls. */
  readonly link: Link<GrpcCall> = new Link(this);
  debt: Debtor["debt"];
  readonly #parts: GrpcParts;
  readonly #exchange: Exchange;
  readonly #method: Method;
  readonly #call: Call;
  readonly #inbox: Inbox;
  readonly #onGone: (call: GrpcCall) => void;
  /** The request of a unary call. */
  #request: Uint8Array | undefined;
  #isCompressed = false;
  #isComplete = false;
  /** The size of the request that a lasting method has taken. */
  #takenBytes = 0;
  /** The long message that is being sent. */
  #long:
    | {
        readonly heldBytes: number;
        readonly rest: Iterator<Uint8Array | Promise<void>>;
        abandon?: () => void;
      }
    | undefined;
  /** A method works on it that ends by itself. */
  #isRunning = false;
  #isClosed = false;
  #onRequest: (() => void) | undefined;
  #onDrain: (() => void) | undefined;

  /** `onGone` is called once, when both the client and the method have let go of the call. */
  constructor(
    parts: GrpcParts,
    { exchange, method, peer }: { exchange: Exchange; method: Method; peer: Peer },
    onGone: (call: GrpcCall) => void,
  ) {
    this.#parts = parts;
    this.#exchange = exchange;
    this.#method = method;
    this.#call = new Call("protobuf", peer, exchange, parts.turns.clock);
    this.#call.transport = this;
    this.#inbox = new Inbox(parts.messageBytesMax);
    this.#onGone = onGone;
    if (this.#call.deadline) parts.calls.deadlines.add(this.#call, (error) => this.fail(error));
    if (method.kind === "unary") this.waitsSince = performance.now();
    else void this.#stream(method);
    this.#account();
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
    if (this.#method.kind === "stream") this.#onRequest?.();
    else if (this.#isCompressed) void this.#answerInflated(this.#method);
    else void this.#answer(this.#method);
  }

  onDrain(): void {
    // A client that reads is the last to be evicted.
    this.#parts.backlog.set(this, 0);
    this.#resume();
    this.#account();
  }

  onClose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (!this.#isRunning) this.#onGone(this);
    this.#stop();
  }

  evict(): void {
    // etcd's clients resume a watch only after the usual code of a reset.
    const isOnce = this.#method.kind === "unary";
    if (this.#exchange.heldBytes > 0) this.#exchange.reset(isOnce ? ENHANCE_YOUR_CALM : undefined);
    else this.#exchange.end(EVICTED.code, EVICTED.text);
    this.onClose();
  }

  fail(error: RpcError): void {
    this.#exchange.end(error.inGrpc.code, error.inGrpc.text);
    this.#stop();
  }

  async #answer(method: Method & { readonly kind: "unary" }): Promise<void> {
    let reserved = 0;
    try {
      if (this.#request === undefined) throw cutShort();
      const bytes = this.#request.length + this.#exchange.heldBytes;
      if (method.isEndless === true) this.#takenBytes = bytes;
      else reserved = this.#beginRun(bytes);
      const known = method.request.decodeKnown(this.#request);
      if (known !== undefined) this.#call.encoded = this.#request;
      const request = known ?? decoded(method, this.#request);
      this.#request = undefined;
      this.#account();
      const response = await this.#parts.calls.answer(method, request, this.#call);
      this.#endRun(reserved);
      if (this.#call.signal.aborted && this.#call.failure === undefined) return;
      const message = method.response.encode(response);
      if (message instanceof Uint8Array) this.#end(framed(message));
      else this.#end(await this.#sendLong(message).then(() => undefined));
    } catch (error) {
      this.#endRun(reserved);
      this.fail(rpcError(error));
    }
  }

  async #answerInflated(method: Method & { readonly kind: "unary" }): Promise<void> {
    try {
      const request = await this.#parts.inflater.inflate(this.#request ?? NO_BYTES, this.#call);
      if (this.#call.signal.aborted) return;
      this.#request = request;
      void this.#answer(method);
    } catch (error) {
      this.fail(rpcError(error));
    }
  }

  #beginRun(bytes: number): number {
    if (!this.#parts.running.reserve(bytes)) throw tooManyRequests();
    this.#isRunning = true;
    return bytes;
  }

  #endRun(reserved: number): void {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.#parts.running.release(reserved);
    if (this.#isClosed) this.#onGone(this);
  }

  async #stream(method: Method & { readonly kind: "stream" }): Promise<void> {
    const call = this.#call;
    // The method may be waiting for a client that doesn't read.
    call.signal.addEventListener("abort", () => call.failure && this.fail(call.failure));
    try {
      await this.#parts.calls.stream(method, this.#requests(), call, (response) => {
        const message = method.response.encode(response);
        if (message instanceof Uint8Array) return this.#send(framed(message));
        if ("parts" in message) return this.#sendLong(message);
        let drained: Promise<void> | undefined;
        for (const chunk of framedParts(message)) drained = this.#send(chunk);
        return drained;
      });
      this.#end(undefined);
    } catch (error) {
      this.fail(rpcError(error));
    }
  }

  async *#requests(): AsyncGenerator<object, void> {
    while (!this.#call.signal.aborted) {
      if (this.#inbox.hasMessage) {
        const bytes = this.#inbox.isCompressed ? await this.#takeInflated() : this.#take();
        if (this.#call.signal.aborted) return;
        yield decoded(this.#method, bytes);
        this.#takenBytes = 0;
      } else if (this.#isComplete) {
        if (this.#inbox.isEmpty) return;
        throw cutShort();
      } else {
        await this.#moreArrives();
        this.#onRequest = undefined;
      }
    }
  }

  /** Also resolves when the request is complete, or the call is over. */
  #moreArrives(): Promise<void> | undefined {
    this.#exchange.setPaused(false);
    this.#account();
    if (this.#call.signal.aborted) return undefined;
    return new Promise((resolve) => {
      this.#onRequest = resolve;
    });
  }

  #take(bytes: Uint8Array = this.#inbox.take()): Uint8Array {
    this.#takenBytes = bytes.length;
    this.#account();
    return bytes;
  }

  async #takeInflated(): Promise<Uint8Array> {
    const bytes = await this.#parts.inflater.inflate(this.#take(), this.#call);
    return this.#call.signal.aborted ? NO_BYTES : this.#take(bytes);
  }

  /** No more is read until the method asks for the next request. */
  #offer(): void {
    if (this.#onRequest === undefined) this.#exchange.setPaused(true);
    else this.#onRequest();
  }

  #takeOnly(): void {
    if (this.#request === undefined && this.#inbox.hasMessage) {
      this.#isCompressed = this.#inbox.isCompressed;
      this.#request = this.#inbox.take();
    }
    if (this.#request === undefined || this.#inbox.isEmpty) return;
    throw new RpcError("unimplemented", `grpc: ${this.#method.name} takes only one request`);
  }

  /** Resolves when more may be sent. */
  #send(bytes: Uint8Array): Promise<void> | undefined {
    if (this.#call.signal.aborted) return undefined;
    const drained = this.#exchange.write(bytes)
      ? undefined
      : new Promise<void>((resolve) => {
          this.#onDrain = resolve;
        });
    // Most messages leave at once, and an event may have thousands of watchers.
    const isGone = drained === undefined && this.#exchange.heldBytes === 0;
    if (!isGone || this.#long !== undefined) this.#account();
    return drained;
  }

  #resume(): void {
    this.#onDrain?.();
    this.#onDrain = undefined;
  }

  async #sendLong({ length, heldBytes = 0, parts, onSent }: LongMessage): Promise<void> {
    assertTransport(this.#long === undefined, "grpc call: two long messages are sent at once");
    if (!this.#call.signal.aborted) this.#long = { heldBytes, rest: parts[Symbol.iterator]() };
    let left = length;
    await this.#send(framed(NO_BYTES, length));
    for (;;) {
      const part = await this.#nextPart();
      left -= part?.length ?? 0;
      if (part === undefined || left < 0) break;
      await this.#send(part);
      if (this.#exchange.heldBytes === 0) onSent?.(part);
    }
    this.#long = undefined;
    if (left === 0) return;
    throw new RpcError("unavailable", "the history has changed while it was sent: try again");
  }

  /** Ends with the call: its turn may be far off, and the message would stay in memory so long. */
  #nextPart(): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#long === undefined) return resolve(undefined);
      this.#long.abandon = () => resolve(undefined);
      const take = (): void => {
        const next = this.#long?.rest.next().value;
        if (next instanceof Promise) next.then(takeInTurn, reject);
        else resolve(next);
      };
      const takeInTurn = (): void => void this.#parts.turns.run(take).catch(reject);
      takeInTurn();
    });
  }

  #end(last: Uint8Array | undefined): void {
    this.#exchange.end(OK, "", last);
    this.#stop();
  }

  #stop(): void {
    this.waitsSince = undefined;
    this.#request = undefined;
    this.#call.encoded = undefined;
    this.#inbox.clear();
    this.#takenBytes = 0;
    this.#long?.abandon?.();
    this.#long = undefined;
    this.#call.signal.fire();
    this.#onRequest?.();
    this.#resume();
    this.#account();
  }

  /** May evict any call, also this one. */
  #account(): void {
    this.#parts.backlog.set(this, this.#isClosed || this.#isRunning ? 0 : this.#heldBytes());
  }

  /** 0 for a lasting call whose client keeps up, so that it is never evicted. */
  #heldBytes(): number {
    const { kind, isEndless } = this.#method;
    const hasBegun = kind === "stream" || (isEndless === true && this.#isComplete);
    const own = hasBegun && !this.#call.signal.aborted ? 0 : CALL_BYTES;
    const taken = this.#takenBytes > SMALL_REQUEST_BYTES ? this.#takenBytes : 0;
    const received = this.#inbox.bytes + (this.#request?.length ?? 0) + taken;
    const prepared =
      (this.#long?.heldBytes ?? 0) + (this.#onDrain === undefined ? 0 : this.#call.heldBytes);
    return own + received + prepared + this.#exchange.heldBytes;
  }
}

export function tooManyRequests(): RpcError {
  return new RpcError("resource-exhausted", "etcdserver: too many requests");
}

function decoded({ name, request }: Method, bytes: Uint8Array): object {
  const message = request.decode(bytes);
  if (message !== undefined) return message;
  throw new RpcError("internal", `grpc: error unmarshalling request: it isn't one for ${name}`);
}

function cutShort(): RpcError {
  return new RpcError("internal", "grpc: the request ends before its message");
}
