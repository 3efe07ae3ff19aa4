/** Turns the requests of etcd's API into calls on a member's store, and its errors into etcd's. */

import { NotDone } from "@holdfast/cluster";
import type { MemberStore, OpenWatch, StreamedRange } from "@holdfast/cluster/internal";
import {
  type Command,
  type CommandResponse,
  checkRequest,
  type Operation,
  type RangeRequest,
  type Store,
  type WatchRequest,
} from "@holdfast/kv";
import type { ResponseHeader } from "@holdfast/kv/internal";
import type { Inspector } from "holdfast/internal";
import type { HoldfastNode } from "holdfast/replica";
import { RpcError, rpcError, storeError } from "./rpc-error.ts";

/** Operations in each list of a transaction. As in etcd. */
const OPERATIONS_MAX = 128;

/** What a server reports about its member. */
export type ServedNode = Pick<
  HoldfastNode<unknown>,
  "status" | "term" | "logTimeMs" | "metrics" | "eventLog"
>;

export interface KvServiceOptions {
  readonly node: ServedNode;
  readonly store: MemberStore;
  readonly inspector: Inspector;
  /** Time limit for a request. The outcome of a write may then be unknown. */
  readonly requestTimeoutMs: number;
}

type ResponseTo<K extends Command["kind"]> = CommandResponse & { readonly kind: K };

export class KvService {
  readonly node: ServedNode;
  readonly store: MemberStore;
  readonly inspector: Inspector;
  readonly #timeoutMs: number;
  /** The cluster's id is 0 until it is known. Then neither changes. */
  #ids = { clusterId: 0, memberId: 0 };

  constructor(options: KvServiceOptions) {
    this.node = options.node;
    this.store = options.store;
    this.inspector = options.inspector;
    this.#timeoutMs = options.requestTimeoutMs;
  }

  /**
   * Resolves once this server has carried out the command. Rejects with `RpcError`, also if the
   * store refuses it.
   */
  async execute<K extends Command["kind"]>(
    command: Extract<Command, { readonly kind: K }>,
    signal: AbortSignal,
  ): Promise<{ readonly header: ResponseHeader; readonly response: ResponseTo<K> }> {
    if (isOperation(command)) check(command);
    const options = { timeoutMs: this.#timeoutMs, signal };
    const response = await this.store.execute(command, options).catch(reject);
    if (response.kind === "refused") throw storeError(response.error);
    if (!isResponseTo(command.kind, response)) {
      throw new RpcError("internal", `internal error: ${command.kind} returned ${response.kind}`);
    }
    return { header: this.headerAt(response.revision), response };
  }

  /** Rejects with `RpcError`, also if the response would be larger than about `bytesMax`. */
  async range(
    request: RangeRequest,
    bytesMax: number,
  ): Promise<StreamedRange & { readonly header: ResponseHeader }> {
    check({ kind: "range", ...request });
    const options = { timeoutMs: this.#timeoutMs, bytesMax };
    const answer = await this.store.stream(request, options).catch((cause: unknown) => {
      // A local read needs no leader, and the member says what it lacks instead.
      const isEarly = request.serializable === true && cause instanceof NotDone;
      throw isEarly ? new RpcError("unavailable", cause.message, { cause }) : rpcError(cause);
    });
    return { header: this.headerAt(answer.revision), ...answer };
  }

  /** A linearizable read of anything in the store. Rejects with `RpcError`. */
  ask<T>(look: (store: Store) => T): Promise<T> {
    return this.store.look(look, { timeoutMs: this.#timeoutMs }).catch(reject);
  }

  /** Call `closeWatch` at the end. */
  openWatch(request: WatchRequest, client: string): OpenWatch {
    const watch = this.store.openWatch(request);
    this.inspector.watchers.set(watch, client);
    return watch;
  }

  closeWatch(watch: OpenWatch): void {
    watch.close();
    this.inspector.watchers.delete(watch);
  }

  headerAt(revision: number): ResponseHeader {
    // Called for every request, and the status takes longer than the rest of a response.
    if (this.#ids.clusterId === 0) {
      const { clusterId, id } = this.node.status();
      this.#ids = { clusterId, memberId: id };
    }
    const { clusterId, memberId } = this.#ids;
    return { clusterId, memberId, revision, raftTerm: this.node.term };
  }
}

function reject(error: unknown): never {
  throw rpcError(error);
}

function isOperation(command: Command): command is Extract<Command, Operation> {
  return command.kind === "put" || command.kind === "delete-range" || command.kind === "txn";
}

function isResponseTo<K extends Command["kind"]>(
  kind: K,
  response: CommandResponse,
): response is ResponseTo<K> {
  return response.kind === kind;
}

/** Throws `RpcError`. */
function check(request: Operation): void {
  const error = checkRequest(request, OPERATIONS_MAX);
  if (error !== undefined) throw storeError(error);
}
