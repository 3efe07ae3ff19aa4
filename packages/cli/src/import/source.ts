/** Reads the source of an import: all keys at one revision, and then their changes. */

import { setTimeout as sleep } from "node:timers/promises";
import { Backoff } from "@holdfast/replica";
import {
  type GrpcClient,
  GrpcStatusError,
  type GrpcStream,
  type KeyValue,
  RANGE,
  WATCH,
  type WatchResponse,
} from "@holdfast/server";
import { CliError } from "../program/cli-error.ts";
import type { Endpoint } from "./endpoint.ts";

/** A key with the version 0 is deleted. */
export type Change = KeyValue;

const ZERO = Uint8Array.of(0);
export const ALL_KEYS: {
  readonly kind: "range";
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
} = { kind: "range", key: ZERO, rangeEnd: ZERO };

const PAGE_BYTES = 4 << 20;
/** Even of the largest values, these fit into a response. */
const PAGE_KEYS_MAX = 1000;
const FIRST_PAGE_KEYS = 16;
/** The library can write keys that are too long for a request. */
const START_BYTES_MAX = 2 ** 21 - 1024;
/** No more is read until these are taken. */
const WAITING_BYTES_MAX = 16 << 20;
const RETRY_MS = 100;
const RETRY_MS_MAX = 2000;

const PERMISSION_DENIED = 7;
const UNAUTHENTICATED = 16;
const COMPACTED = "required revision has been compacted";

export function isCompacted(error: unknown): boolean {
  return error instanceof Error && error.message.includes(COMPACTED);
}

export function sizeOf(changes: readonly Change[]): number {
  return changes.reduce((sum, { key, value }) => sum + key.length + value.length + 32, 0);
}

/** The current revision, by a linearizable read. */
export async function revisionOf(endpoint: Endpoint): Promise<number> {
  const { header } = await endpoint.call(RANGE, { kind: "range", key: ZERO, countOnly: true });
  return header?.revision ?? 0;
}

export async function countOf(endpoint: Endpoint, revision = 0): Promise<number> {
  return (await endpoint.call(RANGE, { ...ALL_KEYS, revision, countOnly: true })).count;
}

/** All keys that pass the filter, in their order. */
export async function* pagesOf(
  endpoint: Endpoint,
  filter:
    | { readonly revision: number }
    | { readonly minModRevision: number; readonly keysOnly: true }
    | { readonly maxModRevision: number; readonly keysOnly: true },
): AsyncGenerator<readonly KeyValue[], void> {
  for (let start = ZERO, limit = FIRST_PAGE_KEYS; ; ) {
    const key = start.subarray(0, START_BYTES_MAX);
    const { kvs, more } = await endpoint.call(RANGE, { ...ALL_KEYS, ...filter, key, limit });
    // From a shortened start, keys of earlier pages come again.
    const page = kvs.filter((kv) => Buffer.compare(kv.key, start) >= 0);
    const last = page.at(-1);
    if (last !== undefined) yield page;
    if (!more || kvs.length === 0) return;
    const fitting = Math.ceil((PAGE_BYTES * kvs.length) / sizeOf(kvs));
    limit = last === undefined ? 2 * limit : Math.min(fitting, 4 * limit, PAGE_KEYS_MAX);
    if (last !== undefined) start = Buffer.concat([last.key, ZERO]);
  }
}

/** The changes after a revision. It reads ahead, and goes on after a broken connection. */
export class Changes {
  readonly #source: Endpoint;
  /** All changes up to here have been received. */
  #revision: number;
  #waiting: Change[][] = [];
  #waitingBytes = 0;
  #stream: GrpcStream<object, WatchResponse> | undefined;
  #failure: { readonly error: unknown } | undefined;
  #isClosed = false;
  #onChange: () => void = () => {};
  #onSpace: () => void = () => {};

  constructor(source: Endpoint, after: number) {
    this.#source = source;
    this.#revision = after;
    this.#follow().catch((error: unknown) => {
      this.#failure = { error };
      this.#onChange();
    });
  }

  /** Whole revisions; none after `ms` or a `wake`. Rejects if the next ones are compacted. */
  async take(ms: number): Promise<readonly (readonly Change[])[]> {
    if (this.#waiting.length === 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, ms);
        this.#onChange = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    if (this.#waiting.length === 0 && this.#failure !== undefined) throw this.#failure.error;
    const revisions = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#onSpace();
    return revisions;
  }

  wake(): void {
    this.#onChange();
  }

  close(): void {
    this.#isClosed = true;
    this.#stream?.cancel();
    this.#onSpace();
  }

  async #follow(): Promise<void> {
    const backoff = new Backoff(performance, RETRY_MS, RETRY_MS_MAX);
    while (!this.#isClosed) {
      const stream = await this.#source.attempt((client) => this.#open(client));
      const openedAt = performance.now();
      // If the failure doesn't pass, the next attempt meets it, too.
      await this.#read(stream).catch((error: unknown) => {
        if (!(error instanceof GrpcStatusError)) throw error;
      });
      stream.cancel();
      if (performance.now() > openedAt + RETRY_MS_MAX) backoff.reset();
      await sleep(backoff.next());
    }
  }

  async #open(client: GrpcClient): Promise<GrpcStream<object, WatchResponse>> {
    // A member that is cut off ends the stream then.
    const stream = client.open(WATCH, { hasleader: "true" });
    this.#stream = stream;
    const revision = this.#revision;
    const options = { progressNotify: false, filters: [], prevKv: false, watchId: 0 };
    stream.send({ create: { ...ALL_KEYS, ...options, startRevision: revision + 1 } });
    const { cancelReason = "" } = (await stream.next()) ?? {};
    if (cancelReason !== "") {
      const code = /auth token/.test(cancelReason) ? UNAUTHENTICATED : PERMISSION_DENIED;
      throw new GrpcStatusError(code, cancelReason);
    }
    // An etcd before 3.4.34 omits the deletions in the revision that it is compacted to.
    await client.call(RANGE, { kind: "range", key: ZERO, revision, countOnly: true });
    return stream;
  }

  async #read(stream: GrpcStream<object, WatchResponse>): Promise<void> {
    while (!this.#isClosed) {
      const response = await stream.next();
      if ((response?.compactRevision ?? 0) > 0) throw new CliError(`The source's ${COMPACTED}`);
      if (response === undefined || response.canceled === true) return;
      for (const { kv } of response.events ?? []) if (kv !== undefined) this.#add(kv);
      this.#onChange();
      if (this.#waitingBytes < WAITING_BYTES_MAX) continue;
      await new Promise<void>((resolve) => {
        this.#onSpace = resolve;
      });
    }
  }

  #add(change: Change): void {
    if (change.modRevision > this.#revision) this.#waiting.push([]);
    this.#waiting.at(-1)?.push(change);
    this.#waitingBytes += sizeOf([change]);
    this.#revision = change.modRevision;
  }
}
