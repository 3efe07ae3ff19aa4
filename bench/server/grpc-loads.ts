/** The loads of the benchmark `grpc`. Callers take turns among one connection to each server. */

import { type GrpcClient, PUT, RANGE, TXN, WATCH } from "@holdfast/server/internal";

export interface LoadOptions {
  readonly clients: readonly GrpcClient[];
  readonly callers: number;
  readonly durationMs: number;
}

export interface Loaded {
  /** Of each call, or of each event since its put began. */
  readonly latenciesMs: readonly number[];
  readonly tookMs: number;
}

type Load = (options: LoadOptions) => Promise<Loaded>;

const VALUE = new Uint8Array(256);
const NO_BYTES = new Uint8Array(0);

export const LOADS: Readonly<Record<string, Load>> = {
  put: (options) =>
    inLoops(options, (client, key) => () => client.call(PUT, { kind: "put", key, value: VALUE })),
  range: (options) =>
    inLoops(options, (client, key) => () => client.call(RANGE, { kind: "range", key })),
  "compare-and-put": (options) => inLoops(options, compareAndPut),
  "watch fan-out": fanOut,
};

/** Each caller has a key of its own, and makes its next call when the last one has returned. */
async function inLoops(
  { clients, callers, durationMs }: LoadOptions,
  callOf: (client: GrpcClient, key: Uint8Array, revision: number) => () => Promise<unknown>,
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
function compareAndPut(client: GrpcClient, key: Uint8Array, first: number): () => Promise<void> {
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

/** Each caller watches one key on a stream of its own. A put follows when all have the last one. */
async function fanOut({ clients, callers, durationMs }: LoadOptions): Promise<Loaded> {
  const key = Buffer.from("/watched");
  const writer = turn(clients, 0);
  const { header } = await writer.call(PUT, { kind: "put", key, value: VALUE });
  const startRevision = (header?.revision ?? 0) + 1;
  const rest = {
    rangeEnd: NO_BYTES,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
  };
  const streams = Array.from({ length: callers }, (_, at) => turn(clients, at).open(WATCH));
  for (const stream of streams) stream.send({ create: { key, startRevision, ...rest } });
  await Promise.all(streams.map((stream) => stream.next()));
  const latenciesMs: number[] = [];
  const began = performance.now();
  for (let before = began; before < began + durationMs; before = performance.now()) {
    const events = streams.map(async (stream) => {
      if ((await stream.next())?.events?.length !== 1) throw new Error("An event is missing");
      latenciesMs.push(performance.now() - before);
    });
    await Promise.all([writer.call(PUT, { kind: "put", key, value: VALUE }), ...events]);
  }
  const tookMs = performance.now() - began;
  for (const stream of streams) stream.cancel();
  return { latenciesMs, tookMs };
}

function turn(clients: readonly GrpcClient[], at: number): GrpcClient {
  return clients[at % clients.length] as GrpcClient;
}
