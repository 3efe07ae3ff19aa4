/** Answers the requests of the page over peer ports, for members without an HTTP port. */

import { type CommandResponse, RANGE_REQUEST, repliesOf } from "@holdfast/kv";
import type { OperatorRequest, StorePort } from "@holdfast/library";
import {
  type Access,
  CallError,
  type Client,
  type Credentials,
  callAt,
  connect,
  type Look,
  NotDone,
  Refused,
  storeOf,
} from "@holdfast/node";
import { rangeBody, replyBody } from "../etcd/kv-json.ts";
import { actOnJob, isJobPath } from "../http/job-actions.ts";
import { readKeysRequest, readWrite } from "../http/keys-request.ts";
import { readScheduleQuery } from "../http/page-request.ts";
import { readJson } from "../http/request-json.ts";
import { partsOf } from "../http/response-json.ts";
import {
  backlogFor,
  DISMISS_ALL_PATH,
  dismissBacklog,
  FAILURES_PATH,
  RETRY_ALL_PATH,
  retryLines,
} from "../http/retry-all.ts";
import { oversized, RpcError, rpcError, storeError } from "../service/rpc-error.ts";

const ANSWER_MS = 2000;
const NO_STORE = "it has no store";
/** The page shows by itself which members don't answer. */
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

export class PeerPorts {
  readonly #access: Access;
  readonly #credentials: () => Credentials;
  /** For keys. It is opened when the first one is needed, and goes on to any member. */
  #client: Promise<Client<object, object>> | undefined;
  #isClosed = false;

  /** By default the page doesn't know who asks, and lends them no secret or certificate. */
  constructor(access: Access, credentials = (): Credentials => ({ isRelayed: true })) {
    this.#credentials = credentials;
    this.#access = access;
  }

  /** The status, and the events after one. Rejects with an error that says why there is none. */
  async look(address: string, after: string | undefined, timeoutMs: number): Promise<Look> {
    try {
      return (await this.#call(address, { call: "look", after }, timeoutMs)) as Look;
    } catch (cause) {
      const isUnknown = cause instanceof CallError && cause.reason === "unknown-call";
      throw isUnknown ? new Error(NO_STORE, { cause }) : cause;
    }
  }

  /** What a server would respond at this path. Rejects if the member doesn't answer. */
  async request(
    address: string,
    path: string,
    body: string,
    signal: AbortSignal,
  ): Promise<Response> {
    try {
      if (path === RETRY_ALL_PATH) return await this.#retryAll(address, body, signal);
      return new Response([...partsOf(await this.#answer(address, path, body, signal))].join(""));
    } catch (error) {
      if (error instanceof CallError && error.code === "NOT_REACHED") throw error;
      const isRefusal = error instanceof CallError;
      const failure = isRefusal
        ? new RpcError("permission-denied", error.message)
        : rpcError(error);
      return Response.json(failure.body(), { status: failure.httpStatus });
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#client?.then(
      (client) => client.close(),
      () => {},
    );
  }

  #call(address: string, request: OperatorRequest, timeoutMs = ANSWER_MS): Promise<object> {
    const signed = { ...request, ...this.#credentials() };
    return callAt(address, signed, this.#access, timeoutMs) as Promise<object>;
  }

  async #answer(address: string, path: string, body: string, signal: AbortSignal): Promise<object> {
    const call = path.slice(1);
    if (call === "store" || call === "machine") return await this.#call(address, { call });
    if (call === "history" || call === "keys") {
      return await this.#call(address, { call, ...readKeysRequest(body) });
    }
    if (call === "schedules")
      return await this.#call(address, { call, ...readScheduleQuery(body) });
    const store = await this.#store(address);
    if (path === FAILURES_PATH) return (await backlogFor(store, body, { signal })).summary;
    if (path === DISMISS_ALL_PATH) return await dismissBacklog(store, body, { signal });
    if (isJobPath(path)) return actOnJob(store, path, body, { signal });
    if (path === "/v3/kv/range") {
      const answer = await store.range(readJson(RANGE_REQUEST, body), { signal }).catch(failedRead);
      return rangeBody({ ...answer, bytes: answer.kvs.length });
    }
    return writeBody(await store.execute(readWrite(path, body), { signal }));
  }

  async #retryAll(address: string, body: string, signal: AbortSignal): Promise<Response> {
    const store = await this.#store(address);
    const lines = retryLines(store, await backlogFor(store, body, { signal }), { signal });
    return new Response(ReadableStream.from(lines).pipeThrough(new TextEncoderStream()));
  }

  async #store(address: string): Promise<StorePort> {
    const access = this.#access;
    // With auth, this is refused. The client's calls would pass by its secret or certificate.
    await this.#call(address, { call: "status" });
    const before = this.#client;
    const client = await before;
    if (this.#isClosed) throw new RpcError("unavailable", "the page is closed");
    // A client that has never reached a member knows only its first address.
    const status = client?.status();
    const isStuck = status?.member === undefined && status?.members.includes(address) !== true;
    if (this.#client === undefined || (isStuck && this.#client === before)) {
      void client?.close();
      this.#client = connect({ members: [address], log: QUIET, ...access });
    }
    return storeOf(await this.#client);
  }
}

/** The answer to a write in etcd's JSON. Throws `RpcError` if the store has refused the write. */
function writeBody(response: CommandResponse): object {
  if (response.kind === "refused") throw storeError(response.error);
  if (response.kind === "oversized") throw oversized(response);
  if (response.kind === "put" || response.kind === "delete-range") return replyBody(response);
  if (response.kind !== "txn") return {};
  const { kind, succeeded, revision } = response;
  const header = { clusterId: 0, memberId: 0, revision, raftTerm: 0 };
  return replyBody({ kind, header, succeeded, responses: repliesOf(response, revision) });
}

function failedRead(cause: unknown): never {
  if (cause instanceof Refused) throw new RpcError("out-of-range", cause.message, { cause });
  if (!(cause instanceof NotDone) || cause.reason === "too-large") throw cause;
  throw new RpcError("unavailable", "over peer ports, keys can be read only with a leader", {
    cause,
  });
}
