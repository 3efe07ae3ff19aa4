/** An etcd and a server of ours that get the same requests by gRPC. */

import { isDeepStrictEqual } from "node:util";
import type { WatchId, WatchResponse } from "@holdfast/kv";
import { type Operation, type StoreErrorCode, storeErrorText } from "@holdfast/kv";
import { GrpcClient } from "@holdfast/server";
import { AUTH_ERRORS } from "./draw-auth.ts";
import { KEY_ERRORS } from "./draw-request.ts";
import type { CreateWatch, Request, UnaryRequest } from "./request.ts";
import { callUnary } from "./unary-calls.ts";
import { WatchLog } from "./watch-log.ts";

/** The answers to one request. */
export interface Answers {
  readonly request: Request;
  readonly holdfast: unknown;
  readonly etcd: unknown;
  readonly isEqual: boolean;
  /** Why our store refused the request, if it did. */
  readonly error: StoreErrorCode | undefined;
}

/** Ours first. */
type Both<T> = readonly [T, T];

const ERRORS = new Map([...KEY_ERRORS, ...AUTH_ERRORS].map((one) => [storeErrorText(one), one]));

/** Writing it moves the revision on. */
const ANY_KEY = Uint8Array.of(0);

export class Pair {
  revision = 1;
  compactedRevision = 0;
  /** See `Setup.isOld`. */
  readonly isOld: boolean;
  readonly #clients: Both<GrpcClient>;
  /** The last tokens of each user. */
  readonly #tokens = new Map<string | undefined, Both<string | undefined>>();
  #isAuthEnabled = false;
  #logs: Both<WatchLog> | undefined;
  /** The open watches. */
  readonly #watches = new Map<WatchId, CreateWatch>();
  /** Those that began in the past, and that etcd may not have looked at yet. */
  readonly #late = new Map<WatchId, CreateWatch>();

  constructor(holdfastUrl: string, etcdUrl: string, isOld: boolean) {
    this.#clients = [new GrpcClient(holdfastUrl), new GrpcClient(etcdUrl)];
    this.isOld = isOld;
  }

  get watchIds(): readonly WatchId[] {
    return [...this.#watches.keys()];
  }

  async ask(request: Request): Promise<Answers> {
    // It can't be made to begin, so it is canceled before the others catch up.
    if (request.kind === "watch-cancel" && this.#isDistant(request.watchId)) {
      this.#watches.delete(request.watchId);
      await Promise.all(this.#openLogs().map((log) => log.send({ cancel: request })));
    }
    const early = needsEvents(request) ? await this.#catchUp(request) : undefined;
    if (early !== undefined) return early;
    switch (request.kind) {
      case "watch":
        return await this.#create(request);
      case "watch-cancel":
        this.#watches.delete(request.watchId);
        await Promise.all(this.#openLogs().map((log) => log.send({ cancel: request })));
        return this.#compareLogs(request);
      case "watch-progress":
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

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #isDistant(id: WatchId): boolean {
    return (this.#watches.get(id)?.startRevision ?? 0) >= 2 ** 32;
  }

  async #call(request: UnaryRequest): Promise<Answers> {
    // An old etcd refuses an invalid token even where it needs none.
    const needsToken = this.#isAuthEnabled && request.kind !== "authenticate";
    const tokens = needsToken || !this.isOld ? this.#tokens.get(request.caller) : undefined;
    const isTranslated = request.kind === "txn" && request.isVerbatim !== true;
    const forEtcd = isTranslated ? withCurrentRevisions(request) : request;
    const [{ token: ourToken, ...ours }, { token, ...etcd }] = await Promise.all([
      callUnary(this.#clients[0], request.kind, request, tokens?.[0]),
      callUnary(this.#clients[1], request.kind, forEtcd, tokens?.[1]),
    ]);
    if (request.kind === "authenticate" && token) this.#tokens.set(request.name, [ourToken, token]);
    if (ours.header !== undefined) this.#follow(request, ours.header.revision);
    // An old etcd has no header here.
    if (this.isOld && request.kind === "alarm" && ours.header) etcd.header = ours.header;
    return { ...compared(request, ours, etcd), error: ERRORS.get(ours.message ?? "") };
  }

  /** Notes what a request that has succeeded has changed. */
  #follow(request: UnaryRequest, revision: number): void {
    this.revision = revision;
    if (request.kind === "compact") this.compactedRevision = request.revision;
    if (request.kind === "auth-enable") this.#isAuthEnabled = true;
    if (request.kind === "auth-disable") this.#isAuthEnabled = false;
  }

  async #create(request: CreateWatch): Promise<Answers> {
    const logs = this.#openLogs();
    await Promise.all(logs.map((log) => log.send({ create: request })));
    const [holdfast, etcd] = logs.map(({ created }) => created);
    if (holdfast?.watchId !== undefined && holdfast.canceled !== true) {
      this.#watches.set(holdfast.watchId, request);
      const isLate = request.startRevision > 0 && request.startRevision <= this.revision;
      if (isLate) this.#late.set(holdfast.watchId, request);
    }
    return compared(request, holdfast, etcd);
  }

  /** Asks for progress, and compares all that the watches have reported since the last time. */
  async #compareEvents(request: Request): Promise<Answers> {
    const [ours, theirs] = this.#openLogs();
    // Without a watch, only ours would answer.
    if (this.#watches.size > 0) await Promise.all([ours.awaitProgress(), theirs.awaitProgress()]);
    // Ours reports progress after all events, so only etcd can be behind.
    await theirs.until(() => theirs.covers(ours));
    return this.#compareLogs(request);
  }

  /**
   * Lets all watches begin and report their events, so that what follows doesn't depend on how fast
   * they are. Returns the first difference.
   */
  async #catchUp(request: Request): Promise<Answers | undefined> {
    if (this.#watches.size === 0) return undefined;
    const starts = [...this.#watches.values()].map(({ startRevision }) => startRevision);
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
    const [ours, theirs] = this.#openLogs();
    if (!ours.of(id).some(isCompacted)) return;
    this.#watches.delete(id);
    // Only etcd keeps such a watch, and reports no progress until the client cancels it too.
    await theirs.send({ cancel: { watchId: id } });
    theirs.entries.get(id)?.pop();
  }

  async #until(isDone: (log: WatchLog) => boolean): Promise<void> {
    await Promise.all(this.#openLogs().map((log) => log.until(() => isDone(log))));
  }

  /** What is equal is forgotten. */
  #compareLogs(request: Request): Answers {
    const logs = this.#openLogs();
    const [holdfast, etcd] = logs.map(({ entries }) => Object.fromEntries(entries));
    for (const log of logs) log.entries.clear();
    return compared(request, holdfast, etcd);
  }

  #openLogs(): Both<WatchLog> {
    this.#logs ??= [new WatchLog(this.#clients[0]), new WatchLog(this.#clients[1])];
    return this.#logs;
  }

  #close(request: Request): Answers {
    for (const log of this.#logs ?? []) log.close();
    this.#logs = undefined;
    this.#watches.clear();
    this.#late.clear();
    return compared(request, undefined, undefined);
  }
}

/** A compaction or a cancellation would overtake events. */
function needsEvents({ kind }: Request): boolean {
  return kind === "watch-progress" || kind === "compact" || kind === "watch-cancel";
}

/** Asks etcd for what a negative revision means to it in a lone range: see the known difference. */
function withCurrentRevisions<T extends Operation>(operation: T): T {
  const one: Operation = operation;
  if (one.kind === "range") return { ...operation, revision: Math.max(0, one.revision ?? 0) };
  if (one.kind !== "txn") return operation;
  const [success, failure] = [one.success, one.failure].map((all) =>
    all?.map(withCurrentRevisions),
  );
  return { ...operation, success, failure };
}

function hasDeletion({ events = [] }: WatchResponse): boolean {
  return events.some(({ type }) => type === "delete");
}

function compared(request: Request, holdfast: unknown, etcd: unknown): Answers {
  return { request, holdfast, etcd, isEqual: isDeepStrictEqual(holdfast, etcd), error: undefined };
}
