/** Watches all keys through one node, and resumes after interruptions as clients of etcd do. */

import { setTimeout as sleep } from "node:timers/promises";
import type { WatchResponse } from "@holdfast/kv";
import { WATCH } from "@holdfast/server";
import { type GrpcConnection, statusOf } from "./grpc-connection.ts";
import type { Change, Watched } from "./watch-check.ts";

const RETRY_MS = 50;
/** For the last events. Generous, as the machine may be busy. */
const WAIT_MS_MAX = 15_000;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export class Watcher {
  readonly #connection: GrpcConnection;
  readonly #onChange: (change: Change) => void;
  readonly #changes: Change[] = [];
  readonly #running: Promise<void>;
  /** The server has said that everything up to here was reported. */
  #revision = 0;
  #isStopped = false;

  constructor(connection: GrpcConnection, onChange: (change: Change) => void) {
    this.#connection = connection;
    this.#onChange = onChange;
    this.#running = this.#run();
  }

  /** Waits for the events up to `dueRevision`, and closes the connection. */
  async stop(dueRevision: number): Promise<Watched> {
    const giveUpAt = performance.now() + WAIT_MS_MAX;
    while (this.#revision < dueRevision && performance.now() < giveUpAt) await sleep(RETRY_MS);
    this.#isStopped = true;
    this.#connection.close();
    await this.#running;
    return { changes: this.#changes, dueRevision };
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#watch().catch(statusOf);
      await sleep(RETRY_MS);
    }
  }

  async #watch(): Promise<void> {
    // With this, a node that is cut off ends the stream.
    const stream = (await this.#connection.client()).open(WATCH, { hasleader: "true" });
    const flags = { progressNotify: false, filters: [], prevKv: false, watchId: 0 };
    stream.send({ create: { ...ALL, startRevision: this.#revision + 1, ...flags } });
    let responses = 0;
    for await (const response of stream) {
      this.#note(response);
      // Progress that is reported too early loses events when the watch resumes.
      if (responses++ % 10 === 0) stream.send({ progress: {} });
    }
  }

  #note({ header, watchId, events = [] }: WatchResponse): void {
    if (watchId === -1) this.#revision = Math.max(this.#revision, header?.revision ?? 0);
    for (const { type, kv } of events) {
      const revision = kv?.modRevision ?? 0;
      const value = type === "delete" ? null : Buffer.from(kv?.value ?? []).toString();
      const change = { revision, key: Buffer.from(kv?.key ?? []).toString(), value };
      this.#changes.push(change);
      this.#revision = revision;
      this.#onChange(change);
    }
  }
}
