/** An etcd and a server of ours that get the same requests by gRPC. */

import { isDeepStrictEqual } from "node:util";
import { storeErrorText } from "@holdfast/kv";
import type { WatchId, WatchResponse, WatchStreamRequest } from "@holdfast/kv/internal";
import type { GrpcClient } from "@holdfast/server/internal";
import type { Answers } from "../comparison.ts";
import { KEY_ERRORS } from "../draw-request.ts";
import type { CreateWatch, GrpcRequest, UnaryRequest } from "./grpc-request.ts";
import { callUnary } from "./unary-calls.ts";
import { WatchLog } from "./watch-log.ts";

/** Ours first. */
type Both<T> = readonly [T, T];

type Compared = Answers<GrpcRequest>;

const ERRORS = new Map(KEY_ERRORS.map((error) => [storeErrorText(error), error]));

/** Writing it moves the revision on. */
const ANY_KEY = Uint8Array.of(0);

export class GrpcPair {
  revision = 1;
  compactedRevision = 0;
  /** The ids of the watches that a compaction has canceled. */
  readonly compacted: Set<WatchId> = new Set();
  readonly #clients: Both<GrpcClient>;
  #logs: Both<WatchLog> | undefined;
  /** The open watches. */
  readonly #watches = new Map<WatchId, CreateWatch>();
  /** Those that began in the past, and that etcd may not have looked at yet. */
  readonly #late = new Map<WatchId, CreateWatch>();

  constructor(server: GrpcClient, etcd: GrpcClient) {
    this.#clients = [server, etcd];
  }

  get watchIds(): readonly WatchId[] {
    return [...this.#watches.keys()];
  }

  async ask(request: GrpcRequest): Promise<Compared> {
    const early = needsEvents(request) ? await this.#catchUp(request) : undefined;
    if (early !== undefined) return early;
    switch (request.kind) {
      case "watch":
        return await this.#create(request);
      case "watch-cancel":
        this.#watches.delete(request.watchId);
        return await this.#send(request, { cancel: request });
      case "watch-progress":
        if (request.isEarly === true) return await this.#send(request, { progress: {} });
        return await this.#compareEvents(request);
      case "watch-deletion":
        await this.#until((log) => log.of(0).some(hasDeletion));
        return this.#compareLogs(request);
      case "watch-close":
        return this.#close(request);
      default:
        return await this.#call(request);
    }
  }

  async #call(request: UnaryRequest): Promise<Compared> {
    const calls = this.#clients.map((client) => callUnary(client, request.kind, request));
    const [store, etcd] = await Promise.all(calls);
    this.revision = store?.header?.revision ?? this.revision;
    if (request.kind === "compact" && store?.header) this.compactedRevision = request.revision;
    return { ...compared(request, store, etcd), error: ERRORS.get(store?.message ?? "") };
  }

  async #create(request: CreateWatch): Promise<Compared> {
    const logs = this.#openLogs();
    await Promise.all(logs.map((log) => log.send({ create: request })));
    const [store, etcd] = logs.map(({ created }) => created);
    if (store?.watchId !== undefined && store.canceled !== true) {
      this.#watches.set(store.watchId, request);
      const isLate = request.startRevision !== 0 && request.startRevision <= this.revision;
      if (isLate) this.#late.set(store.watchId, request);
    }
    return compared(request, store, etcd);
  }

  async #send(request: GrpcRequest, message: WatchStreamRequest): Promise<Compared> {
    await Promise.all(this.#openLogs().map((log) => log.send(message)));
    return this.#compareLogs(request);
  }

  /** Asks for progress, and compares all that the watches have reported since the last time. */
  async #compareEvents(request: GrpcRequest): Promise<Compared> {
    const [ours, theirs] = this.#openLogs();
    await Promise.all([ours.awaitProgress(), theirs.awaitProgress()]);
    // Ours reports progress after all events, so only etcd can be behind.
    await theirs.until(() => theirs.covers(ours));
    return this.#compareLogs(request);
  }

  /**
   * Lets all watches begin and report their events, so that what follows doesn't depend on how fast
   * they are. Returns the first difference.
   */
  async #catchUp(request: GrpcRequest): Promise<Compared | undefined> {
    if (this.#watches.size === 0) return undefined;
    const starts = [...this.#watches.values()].map(({ startRevision }) => startRevision - 1);
    const keys = [...this.#late.values()].map(({ key }) => key);
    for (let at = this.revision; at < Math.max(...starts); at++) keys.push(ANY_KEY);
    const before = this.revision;
    for (const key of keys) {
      for (const kind of ["put", "delete-range"] as const) {
        const answers = await this.#call({ kind, key });
        if (!answers.isEqual) return answers;
      }
    }
    for (const id of this.#late.keys()) await this.#awaitLate(id, before);
    if (request.kind === "watch-progress") return undefined;
    const answers = await this.#compareEvents(request);
    return answers.isEqual ? undefined : answers;
  }

  /** etcd reads the history only every 100 ms. It has done so once a later event arrives. */
  async #awaitLate(id: WatchId, revision: number): Promise<void> {
    const isCompacted = ({ compactRevision = 0 }: WatchResponse): boolean => compactRevision !== 0;
    const isLater = ({ events = [] }: WatchResponse): boolean =>
      (events[0]?.kv?.modRevision ?? 0) > revision;
    await this.#until((log) => log.of(id).some((entry) => isCompacted(entry) || isLater(entry)));
    this.#late.delete(id);
    if (this.#logs?.[0].of(id).some(isCompacted) !== true) return;
    this.#watches.delete(id);
    this.compacted.add(id);
  }

  async #until(isDone: (log: WatchLog) => boolean): Promise<void> {
    await Promise.all(this.#openLogs().map((log) => log.until(() => isDone(log))));
  }

  /** What is equal is forgotten. */
  #compareLogs(request: GrpcRequest): Compared {
    const logs = this.#openLogs();
    const [store, etcd] = logs.map(({ entries }) => Object.fromEntries(entries));
    for (const log of logs) log.entries.clear();
    return compared(request, store, etcd);
  }

  #openLogs(): Both<WatchLog> {
    this.#logs ??= [new WatchLog(this.#clients[0]), new WatchLog(this.#clients[1])];
    return this.#logs;
  }

  #close(request: GrpcRequest): Compared {
    for (const log of this.#logs ?? []) log.close();
    this.#logs = undefined;
    for (const ids of [this.#watches, this.#late, this.compacted]) ids.clear();
    return compared(request, undefined, undefined);
  }
}

/** A compaction or a cancellation would overtake events. */
function needsEvents(request: GrpcRequest): boolean {
  if (request.kind === "watch-progress") return request.isEarly !== true;
  return request.kind === "compact" || request.kind === "watch-cancel";
}

function hasDeletion({ events = [] }: WatchResponse): boolean {
  return events.some(({ type }) => type === "delete");
}

function compared(request: GrpcRequest, store: unknown, etcd: unknown): Compared {
  return { request, store, etcd, isEqual: isDeepStrictEqual(store, etcd), error: undefined };
}
