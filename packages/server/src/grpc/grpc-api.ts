/** Serves the table of methods by gRPC, on connections that a listener hands over. */

import type { Socket } from "node:net";
import type { Peer } from "../rpc/call.ts";
import type { Method } from "../rpc/method.ts";
import { RpcError } from "../service/rpc-error.ts";
import type { Engine, Exchange, ExchangeEvents, Http2Connection } from "./engine.ts";
import { GrpcCall, type GrpcParts } from "./grpc-call.ts";

export interface GrpcOptions extends GrpcParts {
  readonly methods: readonly Method[];
  readonly engine: Engine;
  /** Time limit for receiving the request of a unary call. Default 30,000. */
  readonly stallMs?: number | undefined;
}

const STALL_MS = 30_000;
const CHECKS_PER_STALL = 6;

/** Each takes some kB. Lasting ones have a lower limit, so that short ones still pass. */
const CALLS_MAX = 40_000;

const REFUSED: ExchangeEvents = { onData() {}, onEnd() {}, onDrain() {}, onClose() {} };

export class GrpcApi {
  readonly #options: GrpcOptions;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #connections = new Set<Http2Connection>();
  readonly #open = new Set<GrpcCall>();
  #checks: NodeJS.Timeout | undefined;

  constructor(options: GrpcOptions) {
    this.#options = options;
    this.#methods = new Map(options.methods.map((method) => [`/${method.name}`, method]));
  }

  /** `onBusy` is called when the first call begins, and when the last one has ended. */
  serve(socket: Socket, peer: Peer, onBusy: (isBusy: boolean) => void): void {
    let calls = 0;
    const onClose = (call: GrpcCall): void => {
      this.#open.delete(call);
      if (--calls === 0) onBusy(false);
    };
    const connection = this.#options.engine(socket, (exchange) => {
      const method = this.#methodFor(exchange);
      if (method === undefined) return REFUSED;
      if (calls++ === 0) onBusy(true);
      const call = new GrpcCall(this.#options, { exchange, method, peer }, onClose);
      this.#open.add(call);
      return call;
    });
    this.#connections.add(connection);
    const { stallMs = STALL_MS } = this.#options;
    this.#checks ??= setInterval(() => this.#endStalled(stallMs), stallMs / CHECKS_PER_STALL);
    socket.once("close", () => {
      this.#connections.delete(connection);
      if (this.#connections.size > 0) return;
      clearInterval(this.#checks);
      this.#checks = undefined;
    });
  }

  /** Sends clients elsewhere. Each connection closes after its last call. */
  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  /** Undefined if it has refused the call. */
  #methodFor(exchange: Exchange): Method | undefined {
    const method = this.#methods.get(exchange.path);
    if (method !== undefined && this.#open.size < CALLS_MAX) return method;
    const { inGrpc } =
      method === undefined
        ? new RpcError("unimplemented", `unknown method ${exchange.path.slice(0, 200)}`)
        : new RpcError("resource-exhausted", "etcdserver: too many requests");
    exchange.end(inGrpc.code, inGrpc.text);
    return undefined;
  }

  #endStalled(stallMs: number): void {
    const before = performance.now() - stallMs;
    for (const call of this.#open) {
      if (call.waitsSince === undefined || call.waitsSince > before) continue;
      call.fail(new RpcError("deadline-exceeded", "grpc: the request hasn't arrived in time"));
    }
  }
}
