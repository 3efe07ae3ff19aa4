/** Sends requests of the key-value API to whichever server answers. */

import type { JobPath } from "../http/job-actions.ts";
import type { DISMISS_ALL_PATH, FAILURES_PATH, RETRY_ALL_PATH } from "../http/retry-all.ts";
import { RpcError } from "../service/rpc-error.ts";
import { codeOf } from "./fetch-status.ts";
import type { WatchedServer } from "./watched-server.ts";
import type { WatchedServers } from "./watched-servers.ts";

/** Reads can be sent to another server if one doesn't answer. */
const READ_PATHS = ["/v3/kv/range", "/history", "/keys", "/schedules", "/jobs/history"] as const;
export type ReadPath = (typeof READ_PATHS)[number];

export type KvPath =
  | ReadPath
  | JobPath
  | typeof FAILURES_PATH
  | typeof DISMISS_ALL_PATH
  | typeof RETRY_ALL_PATH
  | "/v3/kv/put"
  | "/v3/kv/deleterange"
  | "/v3/kv/txn";

export interface SendOptions {
  /** Time limit for each server to begin its answer. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Healthy servers take turns, one per number. By default the leader comes first. */
  readonly turn?: number;
}

export class ClusterClient {
  readonly #servers: WatchedServers;

  constructor(servers: WatchedServers) {
    this.#servers = servers;
  }

  /**
   * Resolves with the first answer. Tries another server only if that can't apply a write twice.
   * Rejects with `RpcError` if no server answers, or if the outcome of a write is unknown.
   */
  async send(path: KvPath, body: string, options: SendOptions): Promise<Response> {
    let refused: Response | undefined;
    for (const server of await this.#order(options.turn)) {
      const response = await this.#ask(server, path, body, options);
      if (response === undefined) continue;
      await refused?.body?.cancel();
      if (!isRefusal(response)) return response;
      refused = response;
    }
    if (refused !== undefined) return refused;
    throw new RpcError("unavailable", "no member answers: try again");
  }

  async #order(turn: number | undefined): Promise<readonly WatchedServer[]> {
    // Over HTTP, keys can be read without a leader, and history from any machine.
    const isDirect = ({ kind, isDown }: WatchedServer): number =>
      Number(kind === "http" && !isDown);
    const order = (await this.#servers.inOrder()).toSorted((a, b) => isDirect(b) - isDirect(a));
    if (turn === undefined) return order;
    const healthy = order.filter(({ isDown, status }) => !isDown && status?.trouble === undefined);
    const first = healthy[turn % Math.max(1, healthy.length)];
    return first === undefined ? order : [first, ...order.filter((server) => server !== first)];
  }

  /** Resolves with undefined if the request may be sent to another server. */
  async #ask(
    server: WatchedServer,
    path: KvPath,
    body: string,
    { timeoutMs, signal }: SendOptions,
  ): Promise<Response | undefined> {
    const limit = new AbortController();
    const late = setTimeout(() => limit.abort(), timeoutMs);
    try {
      return await server.request(path, body, AbortSignal.any([signal, limit.signal]));
    } catch (cause) {
      if (!signal.aborted) server.isDown = true;
      const isUnsent = codeOf(cause) === "ECONNREFUSED";
      if (!signal.aborted && (isRead(path) || isUnsent)) return undefined;
      throw unknownOutcome(server, cause);
    } finally {
      clearTimeout(late);
    }
  }
}

export function isRead(path: KvPath): path is ReadPath {
  return READ_PATHS.some((one) => one === path);
}

function unknownOutcome({ address }: WatchedServer, cause: unknown): RpcError {
  const message = `${address} didn't answer: the write may or may not be applied`;
  return new RpcError("deadline-exceeded", message, { cause });
}

/** The server has certainly not applied the request. */
function isRefusal({ status }: Response): boolean {
  return status === 503 || status === 429;
}
