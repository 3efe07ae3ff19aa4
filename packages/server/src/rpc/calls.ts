/** Runs the calls of methods, and ends those that would wait in vain on this member. */

import type { KvService } from "../service/kv-service.ts";
import { noLeader, RpcError, rpcError, stopped } from "../service/rpc-error.ts";
import type { Call } from "./call.ts";
import type { Streaming, Unary } from "./method.ts";

/** Calls that demand a leader end after this many election timeouts without one. As in etcd. */
const LEADERLESS_TIMEOUTS = 3;

/** Each takes some kB. Kubernetes has about 60 for each API server. */
const LASTING_MAX = 20_000;

export class Calls {
  readonly #service: KvService;
  /** Streams, and calls that wait for other clients. */
  readonly #lasting = new Set<Call>();
  #checks: NodeJS.Timeout | undefined;
  /** Checks in a row that have found no leader. */
  #leaderless = 0;
  #isClosed = false;

  constructor(service: KvService) {
    this.#service = service;
  }

  /** Rejects with `RpcError`. */
  async answer<Q extends object, R>(method: Unary<Q, R>, request: Q, call: Call): Promise<R> {
    try {
      this.#admit(call);
      if (method.isEndless === true) this.#keep(call);
      return await method.answer(request, call);
    } catch (error) {
      throw call.failure ?? rpcError(error);
    }
  }

  /** Throws `RpcError`. The method is stopped when the call is over, even if it isn't read. */
  async *stream<Q extends object, R>(
    method: Streaming<Q, R>,
    requests: AsyncIterable<Q>,
    call: Call,
  ): AsyncGenerator<R, void> {
    try {
      this.#admit(call);
      this.#keep(call);
      const responses = method.answer(requests, call)[Symbol.asyncIterator]();
      call.signal.addEventListener("abort", () => void responses.return?.().catch(() => {}));
      while (!call.signal.aborted) {
        const next = await responses.next();
        if (next.done === true) break;
        yield next.value;
      }
    } catch (error) {
      throw call.failure ?? rpcError(error);
    }
    if (call.failure !== undefined) throw call.failure;
  }

  /** Ends the calls that would not end by themselves, and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#lasting) call.fail(stopped());
  }

  #admit(call: Call): void {
    if (needsLeader(call) && !this.#service.node.standing.hasLeader) throw noLeader();
  }

  #keep(call: Call): void {
    const { isOutside, electionTimeoutMs } = this.#service.node.standing;
    if (this.#isClosed || call.signal.aborted) throw stopped();
    if (isOutside) throw outside();
    if (this.#lasting.size >= LASTING_MAX) {
      const advice = "try again later, or another server";
      throw new RpcError("resource-exhausted", `${LASTING_MAX} streams are open: ${advice}`);
    }
    this.#lasting.add(call);
    this.#checks ??= setInterval(() => this.#check(), electionTimeoutMs);
    call.signal.addEventListener("abort", () => {
      this.#lasting.delete(call);
      if (this.#lasting.size > 0) return;
      clearInterval(this.#checks);
      this.#checks = undefined;
      this.#leaderless = 0;
    });
  }

  /** Otherwise a member that is cut off would keep the caches of its clients stale. */
  #check(): void {
    const { hasLeader, isOutside } = this.#service.node.standing;
    this.#leaderless = hasLeader ? 0 : this.#leaderless + 1;
    if (!isOutside && this.#leaderless < LEADERLESS_TIMEOUTS) return;
    for (const call of this.#lasting) {
      if (isOutside) call.fail(outside());
      else if (needsLeader(call)) call.fail(noLeader());
    }
  }
}

function needsLeader(call: Call): boolean {
  return call.metadata("hasleader") === "true";
}

function outside(): RpcError {
  const message = "etcdserver: this server isn't a member of the cluster: use another one";
  return new RpcError("unavailable", message);
}
