/**
 * A process of an application, started on a machine of `npm run netns -- --application`: a member
 * if it has an id, otherwise a client. It appends to lists, reads them, and takes a lock that all
 * processes want. Takes the flags of `holdfast serve`, and `--pause-ms` for the mean time between
 * the calls of a caller.
 */

import { createServer } from "node:http";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { AppendListInput, AppendListOutput } from "@holdfast/linearizability";
import { Random } from "@holdfast/virtual";
import { type CallOptions, type Cluster, connect, NotDone, open, Refused, Unknown } from "holdfast";
import { LISTS, type ListCommands, type ListQueries, LOCK } from "./lists.ts";
import { nowMs, RecordFile } from "./records.ts";

const CALLERS = 2;
const PAUSE_MS = 20;
/** Calls use a list for this time. Short lists are quick to check. */
const LIST_MS = 500;
/** Longer than any fault, so that few outcomes stay unknown. */
const OUTCOME_MS = 30_000;

type Lists = Cluster<ListCommands, ListQueries>;

class User {
  readonly #cluster: Lists;
  readonly #records: RecordFile;
  readonly #random: Random;
  /** Unique, also after a restart. */
  readonly #name: string;
  readonly #pauseMs: number;
  #calls = 0;

  constructor(cluster: Lists, dir: string, pauseMs: number) {
    this.#pauseMs = pauseMs;
    this.#cluster = cluster;
    this.#records = new RecordFile(dir);
    this.#name = `${basename(dir)}.${process.pid}`;
    this.#random = new Random(this.#name);
  }

  async callForever(): Promise<void> {
    const random = this.#random;
    for (;;) {
      const key = `list ${Math.floor(nowMs() / LIST_MS) - random.below(2)}`;
      const value = `${this.#name}.${this.#calls}`;
      const input = random.chance(1, 3) ? { kind: "read", key } : { kind: "append", key, value };
      const timeoutMs = random.chance(1, 4) ? 1 + random.below(200) : 5000;
      await this.#call(input as AppendListInput, { timeoutMs });
      await sleep(random.below(2 * this.#pauseMs));
    }
  }

  async lockForever(): Promise<void> {
    for (;;) {
      const patience = new AbortController();
      const timer = setTimeout(() => patience.abort(), 100 + this.#random.below(20_000));
      try {
        const lease = await this.#cluster.lock(LOCK, { ttlMs: 5000, signal: patience.signal });
        clearTimeout(timer);
        await this.#hold(lease);
        await lease[Symbol.asyncDispose]();
      } catch (error) {
        if (!(error instanceof NotDone)) throw error;
      }
      await sleep(this.#random.below(200));
    }
  }

  async #hold(lease: Awaited<ReturnType<Lists["lock"]>>): Promise<void> {
    const { token } = lease;
    const holder = `${this.#name}.${this.#calls}`;
    for (let steps = 1 + this.#random.below(20); steps > 0; steps--) {
      // Before the look at the signal: the process may be stopped at any point.
      const atMs = nowMs();
      if (lease.signal.aborted) return;
      this.#records.add({ kind: "held", holder, token, atMs });
      const value = `${token}.${this.#calls}`;
      await this.#call({ kind: "append", key: LOCK, value }, { lease });
      await sleep(this.#random.below(2 * PAUSE_MS));
    }
  }

  async #call(input: AppendListInput, options: CallOptions): Promise<void> {
    const call = `${this.#name}.${this.#calls++}`;
    this.#records.add({ kind: "call", call, input, atMs: nowMs() });
    try {
      const output = await this.#outcomeOf(input, options);
      this.#records.add({ kind: "ok", call, output, atMs: nowMs() });
    } catch (error) {
      const isFailed = error instanceof NotDone || error instanceof Refused;
      if (!isFailed && !(error instanceof Unknown)) throw error;
      this.#records.add({ kind: isFailed ? "failed" : "unknown", call, atMs: nowMs() });
    }
  }

  async #outcomeOf(input: AppendListInput, options: CallOptions): Promise<AppendListOutput> {
    const calls = this.#cluster.with(options);
    if (input.kind === "read") return await calls.ask.read(input.key);
    try {
      return await calls.do.append({ key: input.key, value: String(input.value) });
    } catch (error) {
      if (!(error instanceof Unknown)) throw error;
      await error.outcome(AbortSignal.timeout(OUTCOME_MS));
      return null;
    }
  }
}

async function join(flags: Readonly<{ [name: string]: string | undefined }>): Promise<Lists> {
  const { id, dir = "", peers = "", listen = "", client = "" } = flags;
  const members = Object.fromEntries(peers.split(",").map((peer) => peer.split("=")));
  if (id === undefined) return await connect({ members: Object.values(members), machine: LISTS });
  const snapshot = { everyEntries: Number(flags["snapshot-entries"]) };
  const member = await open({ id: Number(id), dir, members, listen, machine: LISTS, snapshot });
  const { hostname: host, port } = new URL(client);
  const status = createServer((_, response) => {
    const { role, term, trouble } = member.status();
    response.end(JSON.stringify({ id: Number(id), role, term, trouble }));
  });
  status.listen(Number(port), host);
  return member;
}

const text = { type: "string" } as const;
const { values } = parseArgs({
  options: {
    id: text,
    dir: text,
    peers: text,
    listen: text,
    client: text,
    "snapshot-entries": text,
    "pause-ms": text,
  },
});
const user = new User(await join(values), values.dir ?? "", Number(values["pause-ms"] ?? PAUSE_MS));
await Promise.all([
  ...Array.from({ length: CALLERS }, () => user.callForever()),
  user.lockForever(),
]);
