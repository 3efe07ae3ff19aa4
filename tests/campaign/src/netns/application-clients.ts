/** The clients of an application, and the judge of what all its processes have seen. */

import {
  type AppendListInput,
  type AppendListOutput,
  appendList,
  check,
  History,
} from "@holdfast/linearizability";
import { connect } from "holdfast";
import { grouped } from "../number-text.ts";
import type { Judgment, WriteSummary } from "./clients.ts";
import type { Cluster } from "./cluster.ts";
import type { Load } from "./events.ts";
import { LISTS, LOCK } from "./lists.ts";
import { type Machine, PEER_PORT } from "./network.ts";
import { nowMs, type Record, readRecords } from "./records.ts";

const LAST_READ_MS = 60_000;

type Calls = History<AppendListInput, AppendListOutput>;
type Lists = ReadonlyMap<string, readonly string[]>;

export class ApplicationClients implements Load {
  readonly #cluster: Cluster;
  readonly #home: string;
  readonly #machines = new Map<number, Machine>();

  constructor(cluster: Cluster, home: string) {
    this.#cluster = cluster;
    this.#home = home;
  }

  get machines(): readonly Machine[] {
    return [...this.#machines.values()];
  }

  /** Starts one client on a machine of its own. It uses all nodes. */
  async start(id: number): Promise<void> {
    this.#machines.set(id, await this.#cluster.startClient(this.#machines.get(id)));
  }

  async stop(id: number): Promise<void> {
    const machine = this.#machines.get(id);
    if (machine !== undefined) await this.#cluster.kill(machine.number);
  }

  /** The number of the machine whose process was the last to hold the lock. */
  lastHolder(): number {
    const last = readRecords(this.#home).findLast(({ kind }) => kind === "held");
    if (last?.kind !== "held") throw new Error("No process has held the lock");
    return Number(/^machine-(\d+)/.exec(last.holder)?.[1]);
  }

  summary(since: number): WriteSummary {
    // Both clocks are steady, but they count from another start.
    const sinceMs = since + nowMs() - performance.now();
    const records = readRecords(this.#home).filter(({ atMs }) => atMs >= sinceMs);
    const done = records.filter((record) => record.kind === "ok" && record.output === null);
    const times = [sinceMs, ...done.map(({ atMs }) => atMs), nowMs()];
    return {
      acknowledged: done.length,
      unknown: records.flatMap((record) => (record.kind === "unknown" ? record.call : [])),
      pauseMs: Math.max(...times.slice(1).map((at, i) => at - (times[i] ?? at))),
    };
  }

  async judge(ids: readonly number[]): Promise<Judgment> {
    const members = this.#cluster.machines(ids).map(({ peerHost }) => `${peerHost}:${PEER_PORT}`);
    const client = await connect({ members, machine: LISTS });
    const calledMs = nowMs();
    const lists = await client.with({ timeoutMs: LAST_READ_MS }).ask.all();
    const last = { lists, calledMs, endedMs: nowMs() };
    await client.close();
    // Nothing may happen between the reading of one file and the next.
    await Promise.all(
      [...this.#cluster.machines(ids), ...this.machines].map(({ number }) =>
        this.#cluster.kill(number),
      ),
    );
    return judge(readRecords(this.#home), last);
  }
}

/** All lists at the end. */
interface LastRead {
  readonly lists: Lists;
  readonly calledMs: number;
  readonly endedMs: number;
}

/** Checks the history of all calls, and that no two processes held the lock at the same time. */
export function judge(records: readonly Record[], last: LastRead): Judgment {
  const model = appendList();
  const history = historyOf(records, last);
  const result = check(model, history);
  const all = [...last.lists.values()];
  const repeated = all.reduce((sum, list) => sum + list.length - new Set(list).size, 0);
  const { holders, overlaps } = judgeLocks(records);
  const late = fallsIn((last.lists.get(LOCK) ?? []).map((value) => Number.parseInt(value, 10)));
  const count = (kind: Record["kind"]) =>
    grouped(records.filter((one) => one.kind === kind).length);
  const text = [
    `${count("ok")} calls answered, ${count("failed")} refused, ${count("unknown")} with an unknown outcome`,
    `${repeated} commands applied twice, the history is ${result.verdict}`,
    `${grouped(holders)} holders of a lock, ${overlaps} times two at once, ${late} late commands applied`,
    ...(result.verdict === "not-linearizable" ? [result.counterexample.text] : []),
  ].join("\n");
  const isPassed = repeated + overlaps + late === 0 && holders > 0;
  return { isPassed: isPassed && result.verdict === "linearizable", text };
}

function historyOf(records: readonly Record[], { lists, calledMs, endedMs }: LastRead): Calls {
  const history = History.of(appendList());
  const ids = new Map<string, number>();
  // A list that is missing at the end may have lost all its commands.
  const keys = new Set(lists.keys());
  for (const record of records) {
    if (record.kind === "held") continue;
    if (record.kind !== "call") {
      settle(history, ids.get(record.call) ?? -1, record);
      continue;
    }
    ids.set(record.call, history.invoke(record.call, record.input, record.atMs));
    keys.add(record.input.key);
  }
  for (const key of keys) {
    const id = history.invoke(`last ${key}`, { kind: "read", key }, calledMs);
    history.ok(id, lists.get(key) ?? [], endedMs);
  }
  return history;
}

function settle(history: Calls, id: number, record: Exclude<Record, { kind: "call" | "held" }>) {
  if (record.kind === "ok") history.ok(id, record.output, record.atMs);
  else if (record.kind === "failed") history.fail(id, record.atMs);
  else history.unknown(id, record.atMs);
}

/**
 * Each time that a holder could still rely on its lease, it writes to a database that accepts only
 * tokens that don't fall. So a write that it refuses was made while two processes held the lock.
 */
function judgeLocks(records: readonly Record[]) {
  const writes = records.filter((record) => record.kind === "held");
  const holderOf = new Map<number, string>();
  let overlaps = fallsIn(writes.map(({ token }) => token));
  for (const { holder, token } of writes) {
    if ((holderOf.get(token) ?? holder) !== holder) overlaps++;
    holderOf.set(token, holder);
  }
  return { holders: holderOf.size, overlaps };
}

/** How many numbers are lower than one before them. */
function fallsIn(numbers: readonly number[]): number {
  let highest = 0;
  let falls = 0;
  for (const number of numbers) {
    if (number < highest) falls++;
    highest = Math.max(highest, number);
  }
  return falls;
}
