/**
 * The operations of the store on one server. Commands go through the log, reads don't, and errors
 * are converted to those of the API.
 */

import {
  type BegunRange,
  beginRange,
  OpenWatch,
  type StreamedRange,
  streamRange,
} from "@holdfast/cluster/internal";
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
import { NotCommittedError, type TermRun } from "@holdfast/replica";
import type { EventLog } from "holdfast/internal";
import { TURNS } from "./loop-turns.ts";
import { NodeHistory } from "./node-history.ts";
import type { ReplicatedNode, ReplicatedStatus } from "./node-port.ts";
import { RpcError, readError, storeError, writeError } from "./rpc-error.ts";
import type { ServedStore } from "./served-store.ts";

/** Operations in each list of a transaction. As in etcd. */
const OPERATIONS_MAX = 128;

export interface KvServiceOptions {
  readonly node: ReplicatedNode<CommandResponse>;
  /** The state machine of `node`. */
  readonly machine: ServedStore;
  readonly id: number;
  /** Time limit for a request. The outcome of a write may then be unknown. */
  readonly requestTimeoutMs: number;
  /** What has happened to `node`. Default: nothing. */
  readonly history?: NodeHistory;
}

type ResponseTo<K extends Command["kind"]> = CommandResponse & { readonly kind: K };

export class KvService {
  readonly history: NodeHistory;
  /** The watches that clients have open on this server, with the addresses of the clients. */
  readonly watchers: Map<OpenWatch, string> = new Map();
  readonly #node: ReplicatedNode<CommandResponse>;
  readonly #machine: ServedStore;
  readonly #id: number;
  readonly #timeoutMs: number;
  /** 0 until it is known. Then it never changes. */
  #clusterId = 0;

  constructor(options: KvServiceOptions) {
    this.#node = options.node;
    this.#machine = options.machine;
    this.#id = options.id;
    this.#timeoutMs = options.requestTimeoutMs;
    this.history = options.history ?? new NodeHistory(options.id);
  }

  /**
   * Resolves once this server has carried out the command. Rejects with `RpcError`, also if the
   * store refuses it.
   */
  async execute<K extends Command["kind"]>(
    command: Extract<Command, { readonly kind: K }>,
    signal?: AbortSignal,
  ): Promise<{ readonly header: ResponseHeader; readonly response: ResponseTo<K> }> {
    if (isOperation(command)) check(command);
    const { result, term } = await this.#propose(command, signal);
    if (result.kind === "refused") throw storeError(result.error);
    if (!isResponseTo(command.kind, result)) {
      throw new RpcError("internal", `internal error: ${command.kind} returned ${result.kind}`);
    }
    return { header: this.#header(result.revision, term), response: result };
  }

  /**
   * Reads keys. A serializable read returns the local state, which may be old; others are
   * linearizable. Rejects with `RpcError`, also if the response would be larger than about
   * `bytesMax`.
   */
  async range(
    request: RangeRequest,
    bytesMax: number,
  ): Promise<StreamedRange & { readonly header: ResponseHeader }> {
    check({ kind: "range", ...request });
    const { store } = this.#machine;
    const begin = (): BegunRange => beginRange(store, request);
    try {
      const begun = request.serializable === true ? this.#peek(begin) : await this.ask(begin);
      const answer = await streamRange(store, begun, bytesMax, TURNS);
      return { header: this.headerAt(answer.revision), ...answer };
    } catch (error) {
      throw readError(error);
    }
  }

  /**
   * Calls `look` once the local store has everything that any server had acknowledged before.
   * Rejects with `RpcError`.
   */
  async ask<T>(look: (store: Store) => T): Promise<T> {
    try {
      const options = { timeoutMs: this.#timeoutMs };
      return await this.#node.ask(() => look(this.#machine.store), options);
    } catch (error) {
      throw readError(error);
    }
  }

  /** Call `closeWatch` at the end. */
  openWatch(request: WatchRequest, client: string): OpenWatch {
    const watch = new OpenWatch(this.store, request, TURNS);
    this.watchers.set(watch, client);
    return watch;
  }

  closeWatch(watch: OpenWatch): void {
    watch.close();
    this.watchers.delete(watch);
  }

  /** The header of an answer that isn't to a command. */
  headerAt(revision: number): ResponseHeader {
    return this.#header(revision, this.#node.status().term);
  }

  /** The local store. Reads from it may be old. */
  get store(): Store {
    return this.#machine.store;
  }

  /** About the log time now, in ms. */
  get logTimeMs(): number {
    return this.#node.logTimeMs;
  }

  status(): ReplicatedStatus {
    return this.#node.status();
  }

  explain(): readonly string[] {
    return this.#node.explain();
  }

  metrics(): string {
    return this.#node.metrics();
  }

  get events(): EventLog {
    return this.#node.eventLog;
  }

  termRuns(): readonly TermRun[] {
    return this.#node.termRuns();
  }

  /** Share of the store that is in the snapshot being taken, from 0 to 1. */
  get snapshotShare(): number {
    return this.#machine.snapshotShare;
  }

  #peek<T>(look: () => T): T {
    try {
      return this.#node.peek(look);
    } catch (cause) {
      const isEarly = cause instanceof NotCommittedError;
      throw isEarly ? new RpcError("unavailable", cause.message, { cause }) : cause;
    }
  }

  async #propose(
    command: Command,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly result: CommandResponse; readonly term: number }> {
    try {
      const options = { timeoutMs: this.#timeoutMs, ...(signal && { signal }) };
      return await this.#node.propose(this.#machine.bytesOf(command), options);
    } catch (error) {
      throw writeError(error);
    }
  }

  #header(revision: number, raftTerm: number): ResponseHeader {
    // Called for every write, and the status takes longer than the rest of a response.
    if (this.#clusterId === 0) this.#clusterId = this.#node.status().clusterId;
    return { clusterId: this.#clusterId, memberId: this.#id, revision, raftTerm };
  }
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
