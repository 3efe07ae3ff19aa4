/** The loads of the benchmark `grpc`. Callers take turns among one connection to each server. */

import { PUT, RANGE, TXN, WATCH } from "@holdfast/server";
import type { LoadClient } from "@holdfast/testkit";
import { jsonPuts, jsonRanges } from "./json-loads.ts";

export interface LoadOptions {
  readonly clients: readonly LoadClient[];
  /** Of the same servers, as `host:port`. */
  readonly addresses: readonly string[];
  readonly callers: number;
  readonly durationMs: number;
}

export interface Loaded {
  /** Of each call, or of each event since its put began. */
  readonly latenciesMs: readonly number[];
  readonly tookMs: number;
}

export interface Load {
  /** A row for each. */
  readonly callers: readonly number[];
  readonly run: (options: LoadOptions) => Promise<Loaded>;
}

const VALUE = new Uint8Array(256);
const NO_BYTES = new Uint8Array(0);

export const LOADS: Readonly<Record<string, Load>> = {
  put: calling((client, key) => () => client.call(PUT, { kind: "put", key, value: VALUE })),
  range: calling((client, key) => () => client.call(RANGE, { kind: "range", key })),
  "compare-and-put": calling(compareAndPut),
  "watch fan-out": { callers: [1, 64, 256, 1000], run: (options) => fanOut(options, 1) },
  "watch of 16 writers": { callers: [1000], run: (options) => fanOut(options, 16) },
  "JSON put": { callers: [64, 256], run: jsonPuts },
  "JSON range": { callers: [64, 256], run: jsonRanges },
};

type CallOf = (client: LoadClient, key: Uint8Array, revision: number) => () => Promise<unknown>;

function calling(callOf: CallOf): Load {
  return { callers: [1, 64, 256], run: (options) => inLoops(options, callOf) };
}

/** Each caller has a key of its own, and makes its next call when the last one has returned. */
async function inLoops(
  { clients, callers, durationMs }: LoadOptions,
  callOf: CallOf,
): Promise<Loaded> {
  const calls = await Promise.all(
    Array.from({ length: callers }, async (_, at) => {
      const key = Buffer.from(`/registry/things/${at}`);
      const client = turn(clients, at);
      const { header } = await client.call(PUT, { kind: "put", key, value: VALUE });
      return callOf(client, key, header?.revision ?? 0);
    }),
  );
  const latenciesMs: number[] = [];
  const began = performance.now();
  await Promise.all(
    calls.map(async (call) => {
      for (let now = performance.now(); now < began + durationMs; ) {
        const before = now;
        await call();
        now = performance.now();
        latenciesMs.push(now - before);
      }
    }),
  );
  return { latenciesMs, tookMs: performance.now() - began };
}

/** An update of Kubernetes. */
function compareAndPut(client: LoadClient, key: Uint8Array, first: number): () => Promise<void> {
  let operand = first;
  return async () => {
    const { header, succeeded } = await client.call(TXN, {
      kind: "txn",
      compare: [{ key, target: "mod", result: "equal", operand }],
      success: [{ kind: "put", key, value: VALUE }],
      failure: [{ kind: "range", key }],
    });
    if (!succeeded) throw new Error("A comparison has failed");
    operand = header?.revision ?? 0;
  };
}

/** What watchers must report, and have yet to. */
class Expected {
  since = 0;
  #missing = 0;
  #onAll = (): void => {};

  from(watchers: number): Promise<void> {
    this.since = performance.now();
    this.#missing = watchers;
    return new Promise((resolve) => {
      this.#onAll = resolve;
    });
  }

  count(): void {
    if (--this.#missing === 0) this.#onAll();
  }
}

/**
 * Each caller watches one key on a stream of its own. A writer puts again when all have its last
 * event. The first byte of a value names the writer.
 */
async function fanOut(
  { clients, callers, durationMs }: LoadOptions,
  writers: number,
): Promise<Loaded> {
  const key = Buffer.from("/watched");
  const { header } = await turn(clients, 0).call(PUT, { kind: "put", key, value: VALUE });
  const startRevision = (header?.revision ?? 0) + 1;
  const rest = {
    rangeEnd: NO_BYTES,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
  };
  const latenciesMs: number[] = [];
  const created = new Expected();
  const puts = Array.from({ length: writers }, () => new Expected());
  const cancels = Array.from({ length: callers }, (_, at) =>
    turn(clients, at).open(WATCH, { create: { key, startRevision, ...rest } }, (response) => {
      if (response === undefined || response.canceled) throw new Error("A watch has ended");
      if (response.created) created.count();
      const now = performance.now();
      for (const { kv } of response.events ?? []) {
        const put = puts[kv?.value[0] ?? writers] as Expected;
        latenciesMs.push(now - put.since);
        put.count();
      }
    }),
  );
  await created.from(callers);
  const began = performance.now();
  await Promise.all(
    puts.map(async (put, at) => {
      const request = { kind: "put", key, value: VALUE.with(0, at) } as const;
      while (performance.now() < began + durationMs) {
        await Promise.all([put.from(callers), turn(clients, at).call(PUT, request)]);
      }
    }),
  );
  const tookMs = performance.now() - began;
  for (const cancel of cancels) cancel();
  return { latenciesMs, tookMs };
}

function turn(clients: readonly LoadClient[], at: number): LoadClient {
  return clients[at % clients.length] as LoadClient;
}
