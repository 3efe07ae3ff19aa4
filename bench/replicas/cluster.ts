/**
 * Measures three servers in three processes, with a real disk and TCP: the latency of a proposal
 * compared with one sync and one round trip, and the throughput.
 */

import type { NodeId } from "@holdfast/raft";
import { probe } from "../harness/probe.ts";
import {
  grouped,
  handOver,
  machineLine,
  perSecond,
  printTable,
  type Row,
} from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median, quantile } from "../harness/statistics.ts";
import { BareLog } from "../parts/bare-log.ts";
import { COMMAND_BYTES } from "./cluster-talk.ts";
import { RoundTrip } from "./round-trip.ts";
import { type Cluster, cpuUs, expect, load, type Server, startCluster } from "./servers.ts";

/** Many short rounds, so that disturbances affect all parts equally. */
const LATENCY_ROUNDS = 30;
const LATENCY_MS = 100;
const PROBE_MS = 40;
const THROUGHPUT_CLIENTS: readonly number[] = [64, 256];
const THROUGHPUT_ROUNDS = 5;
const THROUGHPUT_MS = 500;
const WARM_UP_MS = 1500;
const TRIP_BYTES = 300;
const BARE_BYTES = 16 << 20;
const TARGET = 3;

interface LatencyRound {
  /** Syncs of one process, and of all three at the same time, as for a proposal. */
  readonly sync: readonly number[];
  readonly syncTogether: readonly number[];
  readonly trip: readonly number[];
  readonly leader: readonly number[];
  readonly follower: readonly number[];
}

/** Measures one client. */
async function measureLatency(cluster: Cluster, dir: string): Promise<readonly LatencyRound[]> {
  const bare = new BareLog(dir, BARE_BYTES);
  const trip = await RoundTrip.open();
  const command = new Uint8Array(COMMAND_BYTES).fill(0xa5);
  const packet = new Uint8Array(TRIP_BYTES).fill(0xa5);
  const rounds: LatencyRound[] = [];
  try {
    for (let at = 0; at < LATENCY_ROUNDS; at++) {
      rounds.push({
        sync: await probe(PROBE_MS, () => bare.append(command)),
        leader: (await load(cluster.leader, 1, LATENCY_MS)).latenciesMs,
        trip: await probe(PROBE_MS, () => trip.measure(packet)),
        follower: (await load(cluster.follower, 1, LATENCY_MS)).latenciesMs,
        syncTogether: await probeTogether(cluster),
      });
    }
  } finally {
    await trip.close();
    bare.close();
  }
  return rounds;
}

async function probeTogether(cluster: Cluster): Promise<readonly number[]> {
  const answers = cluster.servers.map((server) =>
    server.ask({ kind: "sync", durationMs: PROBE_MS }),
  );
  return (await Promise.all(answers)).flatMap((reply) => expect(reply, "synced").tookMs);
}

function latencyRow(rounds: readonly LatencyRound[], side: "leader" | "follower"): Row {
  const all = rounds.flatMap((round) => round[side]);
  const syncs = rounds.flatMap((round) => round.sync);
  const trips = rounds.flatMap((round) => round.trip);
  const ratios = rounds.map(
    (round) => median(round[side]) / (median(round.sync) + median(round.trip)),
  );
  return {
    at: side,
    clients: 1,
    p50Ms: median(all),
    p99Ms: quantile(all, 0.99),
    proposalsPerSecond: 1000 / (all.reduce((sum, one) => sum + one, 0) / all.length),
    ratio: median(all) / (median(syncs) + median(trips)),
    ratioLow: quantile(ratios, 0.25),
    ratioHigh: quantile(ratios, 0.75),
    syncP50Ms: median(syncs),
    tripP50Ms: median(trips),
    syncTogetherP50Ms: median(rounds.flatMap((round) => round.syncTogether)),
    target: TARGET,
  };
}

async function throughputRow(
  cluster: Cluster,
  side: "leader" | "follower",
  clients: number,
): Promise<Row> {
  const rates: number[] = [];
  const latencies: number[] = [];
  const usedBefore = await cpuUs(cluster);
  for (let round = 0; round < THROUGHPUT_ROUNDS; round++) {
    const { latenciesMs, tookMs } = await load(cluster[side], clients, THROUGHPUT_MS);
    rates.push(perSecond(latenciesMs.length, tookMs));
    for (const one of latenciesMs) latencies.push(one);
  }
  return {
    at: side,
    clients,
    p50Ms: median(latencies),
    p99Ms: quantile(latencies, 0.99),
    proposalsPerSecond: median(rates),
    cpuUsPerProposal: ((await cpuUs(cluster)) - usedBefore) / latencies.length,
  };
}

async function run(dir: string): Promise<readonly Row[]> {
  const servers = new Map<NodeId, Server>();
  try {
    const cluster = await startCluster(servers, dir);
    await load(cluster.leader, 64, WARM_UP_MS);
    await load(cluster.follower, 64, WARM_UP_MS);
    const rounds = await measureLatency(cluster, dir);
    const rows = [latencyRow(rounds, "leader"), latencyRow(rounds, "follower")];
    for (const clients of THROUGHPUT_CLIENTS) {
      rows.push(await throughputRow(cluster, "leader", clients));
      rows.push(await throughputRow(cluster, "follower", clients));
    }
    return rows;
  } finally {
    await Promise.all(Array.from(servers.values(), (server) => server.stop()));
  }
}

function lineOf(row: Row): readonly string[] {
  const ms = (name: string) => Number(row[name]).toFixed(3);
  const ratio = (name: string) => Number(row[name]).toFixed(2);
  const line = [
    `${row["at"]}, ${row["clients"]} ${row["clients"] === 1 ? "client" : "clients"}`,
    ms("p50Ms"),
    ms("p99Ms"),
    grouped(Number(row["proposalsPerSecond"])),
  ];
  const cpu = row["cpuUsPerProposal"];
  if (cpu !== undefined) return [...line, Number(cpu).toFixed(1)];
  return [...line, "", ratio("ratio"), `${ratio("ratioLow")}-${ratio("ratioHigh")}`];
}

console.log(`cluster: 3 processes, proposals of ${COMMAND_BYTES} bytes; ${machineLine()}`);
const rows = await inScratchDirectory(run);
printTable(
  ["proposed at", "p50 ms", "p99 ms", "proposals/s", "CPU us", "ratio", "quartiles"],
  rows.map(lineOf),
);
console.log("CPU us: processor time per proposal, of all three servers");
const baseline = (name: string) => Number(rows[0]?.[name]).toFixed(3);
console.log(
  `ratio: p50 divided by the sum of fdatasync (p50 ${baseline("syncP50Ms")} ms) and TCP round trip ` +
    `(p50 ${baseline("tripP50Ms")} ms); target for the leader: at most ${TARGET}; ` +
    `quartiles of ${LATENCY_ROUNDS} rounds`,
);
console.log(`fdatasync in three processes at once: p50 ${baseline("syncTogetherP50Ms")} ms`);
handOver(rows);
