/**
 * What one ill server of three costs the callers on the other two, compared with stopping it.
 * The ill server has a core to itself, as it would have a machine, so stopping it gives the others
 * no CPU time. Linux only, with taskset, unshare and strace.
 */

import { execFileSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { PUT } from "@holdfast/server";
import { CLI, eventually, LoadClient, missing } from "@holdfast/testkit";
import { ETCD, etcdVersion, leaderOf, startServers } from "../harness/etcd-servers.ts";
import { grouped, handOver, perSecond, printTable } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import { runLoops } from "../replicas/closed-loops.ts";
import { ILLNESSES, type Illness } from "./illnesses.ts";

const COMMANDS = { holdfast: [process.execPath, CLI, "serve"], etcd: [ETCD] };
const SETTLING_MS = 20_000;
/** For the election that follows if the stopped server has led. */
const FAILOVER_MS = 3000;
const CALLERS = 32;
const WINDOWS = 5;
const LONE_MS = 200;
const LOAD_MS = 500;
const VALUE = new Uint8Array(256);
const LAST_CORE = availableParallelism() - 1;

interface Case {
  readonly server: keyof typeof COMMANDS;
  readonly illness: Illness;
  readonly role: "follower" | "leader";
}

interface Figures {
  /** The median of a lone caller on each healthy server, the faster one first. */
  readonly latenciesMs: readonly number[];
  readonly putsPerSecond: number;
  readonly failures: number;
}

function put(clients: readonly LoadClient[], callers: number, durationMs: number) {
  let count = 0;
  const call = (): Promise<unknown> => {
    const client = clients[++count % clients.length] as LoadClient;
    return client.call(PUT, { kind: "put", key: Buffer.from(`key/${count % 1000}`), value: VALUE });
  };
  return runLoops(call, { clients: callers, durationMs });
}

async function measure(clients: readonly LoadClient[]): Promise<Figures> {
  const latencies = clients.map((): number[] => []);
  const rates: number[] = [];
  let failures = 0;
  while (rates.length < WINDOWS) {
    for (const [at, client] of clients.entries()) {
      const lone = await put([client], 1, LONE_MS);
      latencies[at]?.push(...lone.latenciesMs);
      failures += lone.failures;
    }
    const load = await put(clients, CALLERS, LOAD_MS);
    rates.push(perSecond(load.latenciesMs.length, load.tookMs));
    failures += load.failures;
  }
  const latenciesMs = latencies.map(median).sort((a, b) => a - b);
  return { latenciesMs, putsPerSecond: median(rates), failures };
}

async function moveLeader(addresses: readonly string[], to: number): Promise<void> {
  const post = async (at: number, path: string, body: object): Promise<unknown> => {
    const request = { method: "POST", body: JSON.stringify(body) };
    return await (await fetch(`http://${addresses[at]}/v3/maintenance/${path}`, request)).json();
  };
  const targetID: unknown = Object(await post(to, "status", {})).header.member_id;
  await eventually("the chosen server leads", async () => {
    const leader = await leaderOf(addresses).catch(() => undefined);
    if (leader !== undefined && leader !== to)
      await post(leader, "transfer-leadership", { targetID });
    return leader === to;
  });
}

/** The first server falls ill. Resolves with the figures then, and once it is stopped. */
async function run(home: string, { server, illness, role }: Case): Promise<[Figures, Figures]> {
  const dir = join(home, "server-1");
  const wrapper = ["taskset", "-c", `${LAST_CORE}`, ...(illness.wrapper?.(dir) ?? [])];
  const servers = await startServers(home, COMMANDS[server], wrapper);
  const clients = servers.addresses.slice(1).map((address) => new LoadClient(address));
  const [pid = Number.NaN] = servers.pids();
  const cure = new AbortController();
  try {
    await moveLeader(servers.addresses, role === "leader" ? 0 : 1);
    const illnessEnded = illness.run?.({ pid, dir, signal: cure.signal });
    for (const end = performance.now() + SETTLING_MS; performance.now() < end; )
      await put(clients, CALLERS, LOAD_MS);
    const ill = await measure(clients);
    cure.abort();
    await illnessEnded;
    await servers.kill(0);
    await sleep(FAILOVER_MS);
    return [ill, await measure(clients)];
  } finally {
    cure.abort();
    for (const client of clients) client.close();
    await servers.end();
  }
}

function titleOf({ server, illness, role }: Case): string {
  return `${illness.name}, ${role}, ${server}`;
}

/** The latency is that of the healthy server which loses more. */
function rowOf(title: string, ill: Figures, stopped: Figures) {
  const ratios = ill.latenciesMs.map((ms, at) => ms / Number(stopped.latenciesMs[at]));
  const latencyRatio = Math.max(...ratios);
  const latencyMs = Number(ill.latenciesMs[ratios.indexOf(latencyRatio)]);
  const { putsPerSecond, failures } = ill;
  const throughputRatio = putsPerSecond / stopped.putsPerSecond;
  return { title, latencyMs, latencyRatio, putsPerSecond, throughputRatio, failures };
}

const words = (process.env["ONLY"] ?? "").split(",");
const cases = ILLNESSES.flatMap((illness) =>
  (["follower", "leader"] as const).flatMap((role): Case[] => [
    { illness, role, server: "holdfast" },
    ...(illness.isOfNode ? [] : [{ illness, role, server: "etcd" } as const]),
  ]),
).filter((one) => words.every((word) => titleOf(one).includes(word)));
const obstacle =
  missing("taskset") ||
  missing("unshare") ||
  missing("strace") ||
  (LAST_CORE === 0 && "it needs two cores") ||
  (cases.length === 0 && "no row has all words of --only");
if (obstacle) {
  console.error(`Can't run the benchmark minority: ${obstacle}`);
  process.exit(1);
}
if (cases.some(({ server }) => server === "etcd")) console.log(await etcdVersion());
console.log(`minority: puts through two healthy servers; ${cases.length} rows of about 40 s each`);
// The healthy servers inherit these cores.
execFileSync("taskset", ["-apc", `0-${LAST_CORE - 1}`, `${process.pid}`]);
const rows: ReturnType<typeof rowOf>[] = [];
for (const one of cases)
  rows.push(rowOf(titleOf(one), ...(await inScratchDirectory((home) => run(home, one)))));
printTable(
  ["ill server", "latency, ms", "ratio to stopped", "puts/s", "ratio to stopped", "failed"],
  rows.map((row) => [
    row.title,
    ...[row.latencyMs.toFixed(2), row.latencyRatio.toFixed(2)],
    ...[grouped(row.putsPerSecond), row.throughputRatio.toFixed(2), `${row.failures}`],
  ]),
);
handOver(rows);
