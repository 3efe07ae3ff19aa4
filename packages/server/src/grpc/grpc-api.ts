/** Serves the table of methods by gRPC, on the streams of HTTP/2 that ask for it. */

import type { Socket } from "node:net";
import { clearInterval, performance, setInterval } from "@holdfast/node";
import { Chain } from "@holdfast/replica";
import { Allowance } from "../rpc/backlog.ts";
import type { Peer } from "../rpc/call.ts";
import type { Method } from "../rpc/method.ts";
import { RpcError } from "../service/rpc-error.ts";
import { type Accept, type Exchange, type ExchangeEvents, STREAMS_MAX } from "./engine.ts";
import { GrpcCall, type GrpcParts, SMALL_REQUEST_BYTES, tooManyRequests } from "./grpc-call.ts";
import { Inflater } from "./inflater.ts";

export interface GrpcOptions extends Omit<GrpcParts, "running" | "inflater"> {
  readonly methods: readonly Method[];
  /** Time limit for receiving the request of a unary call. Default 30,000. */
  readonly stallMs?: number | undefined;
}

const STALL_MS = 30_000;
const CHECKS_PER_STALL = 6;

/** Each takes some kB. Lasting ones have a lower limit, so that short ones still pass. */
const CALLS_MAX = 40_000;

/** More than its streams: a call that the client has canceled counts until its method returns. */
const CONNECTION_CALLS_MAX = STREAMS_MAX + 2000;

const TOO_MANY = tooManyRequests().inGrpc;
const UNIMPLEMENTED = new RpcError("unimplemented", "").grpcCode;

export const REFUSED: ExchangeEvents = { onData() {}, onEnd() {}, onDrain() {}, onClose() {} };

export class GrpcApi {
  readonly #options: GrpcOptions;
  readonly #parts: GrpcParts;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #open = new Chain<GrpcCall>();
  #connections = 0;
  #checks: NodeJS.Timeout | undefined;

  constructor(options: GrpcOptions) {
    this.#options = options;
    const running = new Allowance(2 * options.backlog.bytesMax, SMALL_REQUEST_BYTES);
    this.#parts = { running, inflater: new Inflater(options.messageBytesMax), ...options };
    this.#methods = new Map(options.methods.map((method) => [`/${method.name}`, method]));
  }

  /**
   * Returns what serves the calls of a connection. `onBusy` is called when the first call begins,
   * and when the last one has ended.
   */
  serve(socket: Socket, peer: Peer, onBusy: (isBusy: boolean) => void): Accept {
    let calls = 0;
    const onGone = (call: GrpcCall): void => {
      this.#open.delete(call.link);
      if (--calls === 0) onBusy(false);
    };
    const { stallMs = STALL_MS } = this.#options;
    this.#connections++;
    this.#checks ??= setInterval(() => this.#endStalled(stallMs), stallMs / CHECKS_PER_STALL);
    socket.once("close", () => {
      if (--this.#connections > 0) return;
      clearInterval(this.#checks);
      this.#checks = undefined;
    });
    return (exchange) => {
      const method = this.#methodFor(exchange, calls);
      if (method === undefined) return REFUSED;
      if (calls++ === 0) onBusy(true);
      const call = new GrpcCall(this.#parts, { exchange, method, peer }, onGone);
      this.#open.add(call.link);
      return call;
    };
  }

  /** Undefined if it has refused the call. */
  #methodFor(exchange: Exchange, calls: number): Method | undefined {
    const method = this.#methods.get(exchange.path);
    if (method === undefined) {
      exchange.end(UNIMPLEMENTED, `unknown method ${exchange.path.slice(0, 200)}`);
      return undefined;
    }
    if (this.#open.size < CALLS_MAX && calls < CONNECTION_CALLS_MAX) return method;
    exchange.end(TOO_MANY.code, TOO_MANY.text);
    return undefined;
  }

  #endStalled(stallMs: number): void {
    const before = performance.now() - stallMs;
    const late = new RpcError("deadline-exceeded", "grpc: the request hasn't arrived in time");
    for (const call of this.#open) {
      if (call.waitsSince !== undefined && call.waitsSince <= before) call.fail(late);
    }
  }
}
