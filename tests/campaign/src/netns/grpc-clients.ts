/** Clients of gRPC. Besides writing and reading, they watch all keys and hold leases. */

import { setTimeout as sleep } from "node:timers/promises";
import { LEASE_GRANT_REQUEST, LEASE_GRANT_RESPONSE } from "@holdfast/kv";
import { KEEP_ALIVE, PUT } from "@holdfast/server";
import { Clients, type Judgment, type WriteSummary } from "./clients.ts";
import type { Load } from "./events.ts";
import { GrpcConnection, statusOf } from "./grpc-connection.ts";
import { judgeLeases, type LeaseLife } from "./lease-check.ts";
import type { Outcome } from "./store-client.ts";
import type { StoreInput } from "./store-model.ts";
import { type Change, judgeWatches, type Watched } from "./watch-check.ts";
import { Watcher } from "./watcher.ts";

const GRANT = ["etcdserverpb.Lease/LeaseGrant", LEASE_GRANT_REQUEST, LEASE_GRANT_RESPONSE] as const;
/** In s. The lowest, so that many leases end during faults. */
const TTL = 2;
const RENEWAL_MS = 400;
/** A holder abandons its lease after fewer renewals than this, and takes a new one. */
const RENEWALS_MAX = 8;
const NOT_FOUND = 5;

interface NodeClients {
  readonly watcher: Watcher;
  readonly stopped: AbortController;
  readonly holding: Promise<void>;
}

export class GrpcClients implements Load {
  readonly #urlOf: (id: number) => string;
  readonly #clients: Clients;
  readonly #connections = new Map<number, GrpcConnection>();
  readonly #nodes = new Map<number, NodeClients>();
  readonly #watched: Watched[] = [];
  readonly #acknowledged: Change[] = [];
  readonly #values = new Set<string>();
  /** By the key that is attached to them. */
  readonly #leases = new Map<string, LeaseLife>();

  constructor(urlOf: (id: number) => string, pauseMs?: number) {
    this.#urlOf = urlOf;
    this.#clients = new Clients((id, input) => this.#access(id, input), pauseMs);
  }

  start(id: number): void {
    this.#clients.start(id);
    const watcher = new Watcher(new GrpcConnection(() => this.#urlOf(id)), ({ key, value }) => {
      if (value === null) noteEnd(this.#leases.get(key));
    });
    const stopped = new AbortController();
    this.#nodes.set(id, { watcher, stopped, holding: this.#holdLeases(id, stopped.signal) });
  }

  async stop(id: number): Promise<void> {
    const node = this.#nodes.get(id);
    if (node === undefined) return;
    node.stopped.abort();
    await Promise.all([this.#clients.stop(id), node.holding]);
    const due = this.#acknowledged.reduce((max, { revision }) => Math.max(max, revision), 0);
    this.#watched.push(await node.watcher.stop(due));
  }

  summary(since: number): WriteSummary {
    return this.#clients.summary(since);
  }

  async judge(ids: readonly number[]): Promise<Judgment> {
    const judgments = [
      await this.#clients.judge(ids),
      judgeWatches(this.#watched, { acknowledged: this.#acknowledged, values: this.#values }),
      judgeLeases([...this.#leases.values()]),
    ];
    return {
      isPassed: judgments.every(({ isPassed }) => isPassed),
      text: judgments.map(({ text }) => text).join("\n"),
    };
  }

  #connectionTo(id: number): GrpcConnection {
    const connection = this.#connections.get(id) ?? new GrpcConnection(() => this.#urlOf(id));
    this.#connections.set(id, connection);
    return connection;
  }

  async #access(id: number, { key, value }: StoreInput): Promise<Outcome> {
    const outcome = await this.#connectionTo(id).access({ key, value });
    if (value === null || outcome.kind === "refused") return outcome;
    this.#values.add(value);
    if (outcome.kind === "done")
      this.#acknowledged.push({ revision: outcome.revision, key, value });
    return outcome;
  }

  async #holdLeases(id: number, signal: AbortSignal): Promise<void> {
    for (let turn = id; !signal.aborted; turn++) {
      await this.#hold(this.#connectionTo(id), turn % RENEWALS_MAX, signal).catch(statusOf);
      await pause(signal);
    }
  }

  /** Rejects with `GrpcStatusError` if it gets no lease. */
  async #hold(connection: GrpcConnection, renewals: number, signal: AbortSignal): Promise<void> {
    const promise = (): number => performance.now() + TTL * 1000;
    const lease: LeaseLife = { promisedUntilMs: promise(), endedAtMs: undefined };
    const { id } = await connection.call(GRANT, { kind: "lease-grant", id: 0n, ttl: TTL });
    const key = `lease/${id}`;
    this.#leases.set(key, lease);
    this.#values.add(key);
    const put = { kind: "put", key: Buffer.from(key), value: Buffer.from(key), lease: id } as const;
    await connection.call(PUT, put).catch((error: unknown) => {
      if (statusOf(error).status === NOT_FOUND) noteEnd(lease);
    });
    for (let left = renewals; left > 0 && !signal.aborted; left--) {
      await pause(signal);
      const untilMs = promise();
      const reply = await connection
        .call(KEEP_ALIVE, { kind: "lease-keep-alive", id })
        .catch(statusOf);
      if (reply instanceof Error) continue;
      if (reply.ttl <= 0) return noteEnd(lease);
      lease.promisedUntilMs = untilMs;
    }
  }
}

function noteEnd(lease: LeaseLife | undefined): void {
  if (lease !== undefined) lease.endedAtMs ??= performance.now();
}

async function pause(signal: AbortSignal): Promise<void> {
  await sleep(RENEWAL_MS, undefined, { signal }).catch(() => {});
}
