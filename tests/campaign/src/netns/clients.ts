/** Clients that write and read through every node, and record what they see. */

import { setTimeout as sleep } from "node:timers/promises";
import { check, History } from "@holdfast/linearizability";
import { grouped } from "../number-text.ts";
import type { Outcome } from "./store-client.ts";
import { STORE, type StoreInput } from "./store-model.ts";

const CLIENTS_PER_NODE = 2;
const KEYS = ["a", "b", "c", "d", "e"];
/** Between the requests of a client, to limit the load on the machine. */
const PAUSE_MS = 5;
/** After a refusal. */
const RETRY_MS = 20;

interface Write {
  readonly key: string;
  readonly endedAt: number;
  /** Why the outcome is unknown. Undefined for an acknowledged write. */
  readonly whyUnknown: string | undefined;
}

export interface WriteSummary {
  readonly acknowledged: number;
  /** The reason for each write that may have had an effect, or not. */
  readonly unknown: readonly string[];
  /** Longest time without an acknowledged write. */
  readonly pauseMs: number;
}

export interface Judgment {
  readonly isPassed: boolean;
  readonly text: string;
}

/** Writes or reads through node `id`. */
type Access = (id: number, input: StoreInput) => Promise<Outcome>;

export class Clients {
  readonly #history = History.of(STORE);
  readonly #access: Access;
  readonly #pauseMs: number;
  readonly #working = new Map<number, Promise<unknown>>();
  readonly #stopped = new Set<number>();
  /** All writes that may have an effect. */
  readonly #writes: Write[] = [];

  constructor(access: Access, pauseMs: number = PAUSE_MS) {
    this.#pauseMs = pauseMs;
    this.#access = access;
  }

  /** Starts clients that use only node `id`, even while it doesn't answer. */
  start(id: number): void {
    this.#stopped.delete(id);
    const clients = Array.from({ length: CLIENTS_PER_NODE }, (_, i) => this.#work(id, i));
    this.#working.set(id, Promise.all(clients));
  }

  async stop(id: number): Promise<void> {
    this.#stopped.add(id);
    await this.#working.get(id);
  }

  /** The writes that ended after `since`. */
  summary(since: number): WriteSummary {
    const writes = this.#writes.filter(({ endedAt }) => endedAt >= since);
    const acknowledged = writes.filter(({ whyUnknown }) => whyUnknown === undefined);
    const times = [since, ...acknowledged.map(({ endedAt }) => endedAt), performance.now()];
    const pauses = times.slice(1).map((at, i) => at - (times[i] ?? at));
    return {
      acknowledged: acknowledged.length,
      unknown: writes.flatMap(({ whyUnknown }) => whyUnknown ?? []),
      pauseMs: Math.max(...pauses),
    };
  }

  /** Reads all keys from these nodes, and checks everything that clients have seen. */
  async judge(ids: readonly number[]): Promise<Judgment> {
    let lost = 0;
    let repeated = 0;
    for (const key of KEYS) {
      const versions = await Promise.all(ids.map((id) => this.#call(id, `end-${id}`, key, null)));
      const writes = this.#writes.filter((write) => write.key === key);
      const acknowledged = writes.filter(({ whyUnknown }) => whyUnknown === undefined).length;
      for (const version of versions) {
        if (version === undefined) return { isPassed: false, text: "a node doesn't answer" };
        lost = Math.max(lost, acknowledged - version);
        repeated = Math.max(repeated, version - writes.length);
      }
    }
    const result = check(STORE, this.#history);
    const { acknowledged, unknown } = this.summary(0);
    const reads = this.#history.operations.length - this.#writes.length;
    const text = [
      `${grouped(acknowledged)} writes acknowledged, ${lost} lost, ${repeated} applied twice`,
      `${grouped(unknown.length)} with an unknown outcome, ${grouped(reads)} reads: ${result.verdict}`,
      ...(result.verdict === "not-linearizable" ? [result.counterexample.text] : []),
    ].join("\n");
    return { isPassed: lost + repeated === 0 && result.verdict === "linearizable", text };
  }

  async #work(id: number, client: number): Promise<void> {
    for (let turn = client; !this.#stopped.has(id); turn++) {
      const key = KEYS[turn % KEYS.length] ?? "";
      // The length of the history makes the value unique.
      const value = turn % 3 === 0 ? null : `${id}.${this.#history.operations.length}`;
      const version = await this.#call(id, `${id}.${client}`, key, value);
      await sleep(version === undefined ? RETRY_MS : this.#pauseMs);
    }
  }

  /** Returns how many writes the key had before, or undefined if that isn't known. */
  async #call(
    id: number,
    client: string,
    key: string,
    value: string | null,
  ): Promise<number | undefined> {
    const operation = this.#history.invoke(client, { key, value });
    const outcome = await this.#access(id, { key, value });
    if (outcome.kind === "done") this.#history.ok(operation, outcome.before);
    else if (outcome.kind === "refused") this.#history.fail(operation);
    else this.#history.unknown(operation);
    if (value !== null && outcome.kind !== "refused") {
      const whyUnknown = outcome.kind === "unknown" ? outcome.why : undefined;
      this.#writes.push({ key, endedAt: performance.now(), whyUnknown });
    }
    return outcome.kind === "done" ? outcome.version : undefined;
  }
}
