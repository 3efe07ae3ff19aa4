/** Turns the requests of etcd's API into calls on a member's store, and its errors into etcd's. */

import {
  type Command,
  type CommandResponse,
  checkRequest,
  memoryOfResponse,
  type Operation,
  type RangeRequest,
  type ResponseHeader,
  type Store,
  type TxnRequest,
  type WatchRequest,
} from "@holdfast/kv";
import { NotDone } from "@holdfast/library";
import type {
  CallContext,
  MemberStore,
  OpenWatch,
  SizeLimit,
  StreamedRange,
} from "@holdfast/member";
import type { Inspector, RunningNode } from "@holdfast/node";
import { assert } from "@holdfast/raft";
import type { Clock, Signal } from "@holdfast/replica";
import { Backlog } from "../rpc/backlog.ts";
import type { Call } from "../rpc/call.ts";
import type { Host } from "./host.ts";
import { oversized, RpcError, rpcError, storeError } from "./rpc-error.ts";

export interface ServiceLimits {
  /** Time limit for a request. The outcome of a write may then be unknown. */
  readonly requestTimeoutMs: number;
  /** For a write, encoded as protobuf. */
  readonly requestBytesMax: number;
  /** Operations in each list of a transaction. */
  readonly operationsMax: number;
  /** Interval of the notices that quiet watches with `progress_notify` get. */
  readonly progressMs: number;
  /** Reads with larger responses are refused by the gateway. */
  readonly jsonResponseBytesMax: number;
}

/** As in etcd, where it has them. */
export const DEFAULT_LIMITS: ServiceLimits = {
  requestTimeoutMs: 5000,
  requestBytesMax: 1.5 * 2 ** 20,
  operationsMax: 128,
  progressMs: 600_000,
  jsonResponseBytesMax: 256 << 20,
};

/** Smaller responses are bounded well enough by the limits of their transport. */
const SMALL_RESPONSE_BYTES = 128 << 10;

/** What a server reports about its member. */
export type ServedNode = Pick<
  RunningNode<unknown>,
  "status" | "standing" | "term" | "logTimeMs" | "metrics" | "eventLog" | "hasDiscovery"
> & {
  readonly members: Pick<RunningNode<unknown>["members"], "list">;
  readonly replica: Pick<RunningNode<unknown>["replica"], "backup">;
};

export interface KvServiceOptions {
  readonly node: ServedNode;
  readonly store: MemberStore;
  readonly inspector: Inspector;
  readonly limits: ServiceLimits;
  readonly host: Host;
}

type ResponseTo<K extends Command["kind"]> = CommandResponse & { readonly kind: K };
type Headed<T> = T & { readonly header: ResponseHeader };

export class KvService {
  readonly node: ServedNode;
  readonly store: MemberStore;
  readonly inspector: Inspector;
  readonly limits: ServiceLimits;
  readonly host: Host;
  /** The member's. */
  readonly clock: Clock;
  readonly #responses: Backlog;
  /** The cluster's id is 0 until it is known. Then neither changes. */
  #ids = { clusterId: 0, memberId: 0 };

  constructor(options: KvServiceOptions) {
    this.node = options.node;
    this.store = options.store;
    this.inspector = options.inspector;
    this.limits = options.limits;
    this.host = options.host;
    this.clock = options.store.turns.clock;
    this.#responses = new Backlog(options.host.responsesBytesMax);
  }

  /**
   * Resolves once this server has carried out the command. Rejects with `RpcError`, also if the
   * store refuses it. `encoded` is the command's request, if the client has sent just that.
   */
  async execute<K extends Command["kind"]>(
    command: Extract<Command, { readonly kind: K }>,
    call: Call,
    encoded?: Uint8Array,
    limits: Pick<ServiceLimits, "requestBytesMax" | "operationsMax"> = this.limits,
  ): Promise<Headed<ResponseTo<K>>> {
    if (isOperation(command)) this.#check(command, limits.operationsMax);
    // Only for keys does the store notice a session that has ended without this member knowing.
    else if (call.caller !== undefined) await this.ask(() => {});
    const options = { bytesMax: limits.requestBytesMax, encoded };
    const written = this.store.write(command, this.#contextOf(call, call.signal), options);
    return this.#accepted(command.kind, await written.catch(reject), call);
  }

  /** Like `execute`, but one that only reads needs no entry in the log. */
  async transact(
    txn: Extract<Command, { readonly kind: "txn" }>,
    call: Call,
    encoded?: Uint8Array,
  ): Promise<Headed<ResponseTo<"txn">>> {
    const ranges = rangesOf(txn);
    if (ranges === undefined) return await this.execute(txn, call, encoded);
    this.#check(txn);
    // Unlike in etcd, conditions alone are linearizable: nothing has asked for less.
    const isLocal = ranges.length > 0 && ranges.every(({ serializable }) => serializable);
    const context = this.store.contextOf({ timeoutMs: this.limits.requestTimeoutMs }, call);
    const answer = this.store.reads.query(txn, context, isLocal, call.signal);
    return this.#accepted("txn", await answer.catch(isLocal ? rejectLocal : reject), call);
  }

  /** Rejects with `RpcError`, also if the response would exceed the limit. */
  async range(request: RangeRequest, call: Call, limit: SizeLimit): Promise<Headed<StreamedRange>> {
    const { key, sortOrder, sortTarget } = request;
    // No spreads here and below: they take a noticeable share of the time of a call.
    this.#check({ kind: "range", key, sortOrder, sortTarget });
    try {
      const answer = await this.store.reads.stream(
        request,
        this.#contextOf(call),
        limit,
        call.signal,
      );
      const { revision, kvs, encoded, bytes, heldBytes, more, count } = answer;
      this.hold(call, heldBytes);
      const header = this.headerAt(revision);
      return { header, revision, kvs, encoded, bytes, heldBytes, more, count };
    } catch (error) {
      return request.serializable === true ? rejectLocal(error) : reject(error);
    }
  }

  /**
   * Notes the memory that the call holds for its response, until the call is over. If all responses
   * exceed their share of the memory, the oldest ones are broken off (cache-11).
   */
  hold(call: Call, bytes: number): void {
    const { transport, signal } = call;
    const isLarge = bytes > SMALL_RESPONSE_BYTES && !signal.aborted;
    if (isLarge && call.debtor === undefined && transport !== undefined) {
      const debtor = { evict: () => transport.evict() };
      call.debtor = debtor;
      signal.addEventListener("abort", () => this.#responses.set(debtor, 0));
    }
    if (call.debtor !== undefined) this.#responses.set(call.debtor, isLarge ? bytes : 0);
  }

  /** A linearizable read of anything in the store. Rejects with `RpcError`. */
  ask<T>(look: (store: Store) => T): Promise<T> {
    return this.store.reads.look(look, { timeoutMs: this.limits.requestTimeoutMs }).catch(reject);
  }

  /** A read of the local copy, which may be old. Throws `RpcError`. */
  peek<T>(look: (store: Store) => T): T {
    try {
      return this.store.reads.peek(look);
    } catch (error) {
      return rejectLocal(error);
    }
  }

  /** Throws like `peek`. */
  checkState(): undefined {
    try {
      this.store.reads.checkState();
    } catch (error) {
      rejectLocal(error);
    }
  }

  /** Call `closeWatch` at the end. */
  openWatch(request: WatchRequest, call: Call): OpenWatch {
    const watch = this.store.reads.openWatch(request, call);
    this.inspector.watchers.set(watch, call.peer.address);
    return watch;
  }

  closeWatch(watch: OpenWatch): void {
    watch.close();
    const wasOpen = this.inspector.watchers.delete(watch);
    assert(wasOpen, "service: a watch is closed twice");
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

  #contextOf(call: Call, signal?: Signal): CallContext {
    const { requestTimeoutMs } = this.limits;
    const timeoutMs = Math.min(requestTimeoutMs, call.deadline?.timeoutMs ?? requestTimeoutMs);
    return this.store.contextOf({ signal, timeoutMs }, call);
  }

  #check(request: Operation, operationsMax = this.limits.operationsMax): void {
    const error = checkRequest(request, operationsMax);
    if (error !== undefined) throw storeError(error);
  }

  #accepted<K extends Command["kind"]>(
    kind: K,
    response: CommandResponse,
    call: Call,
  ): Headed<ResponseTo<K>> {
    if (response.kind === "refused") throw storeError(response.error);
    if (response.kind === "oversized") throw oversized(response);
    if (!isResponseTo(kind, response)) {
      throw new RpcError("internal", `internal error: ${kind} returned ${response.kind}`);
    }
    this.hold(call, memoryOfResponse(response));
    return { header: this.headerAt(response.revision), ...response };
  }
}

function reject(error: unknown): never {
  throw rpcError(error);
}

/** A local read needs no leader, and the member says what it lacks instead. */
function rejectLocal(cause: unknown): never {
  if (cause instanceof NotDone) throw new RpcError("unavailable", cause.message, { cause });
  throw rpcError(cause);
}

/** The reads of both branches. Undefined if there are other operations. */
function rangesOf({ success = [], failure = [] }: TxnRequest): RangeRequest[] | undefined {
  const ranges: RangeRequest[] = [];
  for (const operation of [...success, ...failure]) {
    const inner = operation.kind === "txn" ? rangesOf(operation) : undefined;
    if (operation.kind === "range") ranges.push(operation);
    else if (inner === undefined) return undefined;
    else for (const range of inner) ranges.push(range);
  }
  return ranges;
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
