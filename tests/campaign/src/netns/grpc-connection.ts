/** Calls a server by gRPC, and says what is certain about the outcome. */

import { GrpcClient, GrpcStatusError, PUT, RANGE, type Remote } from "@holdfast/server";
import { type Outcome, TIMEOUT_MS } from "./store-client.ts";
import type { StoreInput } from "./store-model.ts";

/** The server has certainly not applied the request, or it has not seen it. */
const REFUSALS =
  /^etcdserver: (no leader|too many requests|server stopped)$|^not connected$|REFUSED_STREAM/;
const UNAVAILABLE = 14;

/** Connects again when the server has gone, or has sent its clients away. */
export class GrpcConnection {
  readonly #url: () => string;
  #client: GrpcClient | undefined;

  constructor(url: () => string) {
    this.#url = url;
  }

  /** Rejects with `GrpcStatusError`. */
  async client(): Promise<GrpcClient> {
    this.#client ??= new GrpcClient(this.#url());
    const client = this.#client;
    if (await client.isOpen()) return client;
    if (this.#client === client) this.#client = undefined;
    throw new GrpcStatusError(UNAVAILABLE, "not connected");
  }

  /** Rejects with `GrpcStatusError`. */
  async call<Q extends object, R extends object>(
    remote: Remote<Q, R>,
    request: NoInfer<Q>,
  ): Promise<R> {
    // A server that hangs, or whose machine is gone, closes nothing.
    const timer = setTimeout(() => this.close(), TIMEOUT_MS);
    try {
      return await (await this.client()).call(remote, request);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Writes a value and returns the one before, or only reads. */
  async access(input: StoreInput): Promise<Outcome> {
    const key = Buffer.from(input.key);
    try {
      const response =
        input.value === null
          ? await this.call(RANGE, { kind: "range", key })
          : await this.call(PUT, {
              kind: "put",
              key,
              value: Buffer.from(input.value),
              prevKv: true,
            });
      const pair = response.kind === "range" ? response.kvs[0] : response.prevKv;
      const before = pair === undefined ? null : Buffer.from(pair.value).toString();
      return {
        kind: "done",
        before,
        version: pair?.version ?? 0,
        revision: response.header?.revision ?? 0,
      };
    } catch (error) {
      const why = statusOf(error).message;
      return REFUSALS.test(why) ? { kind: "refused" } : { kind: "unknown", why };
    }
  }

  /** Fails the calls that are running. */
  close(): void {
    this.#client?.close();
    this.#client = undefined;
  }
}

/** Throws any other error, which is a bug. */
export function statusOf(error: unknown): GrpcStatusError {
  if (error instanceof GrpcStatusError) return error;
  throw error;
}
