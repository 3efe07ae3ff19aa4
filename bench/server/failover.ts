/**
 * The time without a write after the leader is killed or frozen: three `holdfast serve` and three
 * etcd with default settings, in turns. The same client of gRPC writes through both other servers.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { GrpcClient, GrpcStatusError, PUT } from "@holdfast/server";
import { CLI } from "@holdfast/testkit";
import { type EtcdServers, etcdVersion, leaderOf, startServers } from "../harness/etcd-servers.ts";
import { grouped, handOver, printTable } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const ROUNDS = Number(process.env["ROUNDS"] ?? 20);
/** The deadline of each put. etcd drops one that it has forwarded to a dead leader. */
const TRY_MS = 50;
/** Between a restart and the next round, and from the first put of a round to the fault. */
const SETTLE_MS = 1000;
const LEAD_IN_MS = 300;
const VALUE = new Uint8Array(256);
/** A frozen process keeps its connections open, like a host that has lost power or its network. */
const FAULTS = ["killed", "frozen"] as const;

type Fault = (typeof FAULTS)[number];

interface Side {
  readonly from: string;
  readonly servers: EtcdServers;
  readonly gapsMs: Readonly<Record<Fault, number[]>>;
  /** Resolves when all three servers have been healthy for a while. */
  settled: Promise<void>;
}

async function start(dir: string, from: string, command?: readonly string[]): Promise<Side> {
  const servers = await startServers(join(dir, from), command);
  return { from, servers, gapsMs: { killed: [], frozen: [] }, settled: sleep(SETTLE_MS) };
}

/** False if it fails, or isn't acknowledged in time. */
async function tryPut(client: GrpcClient, key: Uint8Array): Promise<boolean> {
  const stream = client.open(PUT, { "grpc-timeout": `${TRY_MS}m` });
  const deadline = setTimeout(() => stream.cancel(), TRY_MS);
  stream.end({ kind: "put", key, value: VALUE });
  try {
    return (await stream.next()) !== undefined && (await stream.next()) === undefined;
  } catch (error) {
    if (!(error instanceof GrpcStatusError)) throw error;
    return false;
  } finally {
    clearTimeout(deadline);
  }
}

async function freeze(pid: number): Promise<void> {
  process.kill(pid, "SIGSTOP");
  // The signal arrives asynchronously, and Node has no event for a child that has stopped.
  await sleep(TRY_MS);
}

/**
 * Returns the longest time between two acknowledged puts, from the last one before the fault until
 * each client has one that it began afterwards.
 */
async function measureGap(servers: EtcdServers, leader: number, fault: Fault): Promise<number> {
  let [isSignalled, isDown] = [false, false];
  let lastAt = performance.now();
  let gapMs = 0;
  const write = async (address: string): Promise<void> => {
    const client = new GrpcClient(`http://${address}`);
    for (let isDone = false; !isDone; ) {
      const isAfter = isDown;
      if (!(await tryPut(client, Buffer.from(address)))) continue;
      const now = performance.now();
      if (isSignalled) gapMs = Math.max(gapMs, now - lastAt);
      lastAt = now;
      isDone = isAfter;
    }
    client.close();
  };
  const writers = Promise.all(servers.addresses.filter((_, at) => at !== leader).map(write));
  await sleep(LEAD_IN_MS);
  isSignalled = true;
  await (fault === "killed" ? servers.kill(leader) : freeze(Number(servers.pids()[leader])));
  isDown = true;
  await writers;
  return gapMs;
}

async function run(dir: string): Promise<readonly Side[]> {
  const sides = await Promise.all([
    start(dir, "etcd"),
    start(dir, "holdfast", [process.execPath, CLI, "serve"]),
  ]);
  try {
    for (const fault of FAULTS.flatMap((one) => new Array<Fault>(ROUNDS).fill(one))) {
      for (const side of sides) {
        const { servers } = side;
        await side.settled;
        const leader = await leaderOf(servers.addresses);
        side.gapsMs[fault].push(await measureGap(servers, leader, fault));
        if (fault === "frozen") await servers.kill(leader);
        await servers.restart(leader);
        side.settled = sleep(SETTLE_MS);
      }
    }
    return sides;
  } finally {
    for (const { servers } of sides) await servers.end();
  }
}

if (!Number.isInteger(ROUNDS) || ROUNDS < 1) throw new Error("ROUNDS must be 1 or more");
const version = await etcdVersion();
const sides = await inScratchDirectory(run);
const rows = FAULTS.flatMap((fault) =>
  sides.map(({ from, gapsMs }) => ({
    fault,
    from,
    bestMs: Math.min(...gapsMs[fault]),
    medianMs: median(gapsMs[fault]),
    worstMs: Math.max(...gapsMs[fault]),
    ratio: median(gapsMs[fault]) / median(sides[0]?.gapsMs[fault] ?? []),
  })),
);
console.log(`failover: time without a write in ${ROUNDS} rounds of each fault, beside ${version}`);
printTable(
  ["leader", "servers", "best, ms", "median", "worst", "median of etcd's"],
  rows.map(({ fault, from, bestMs, medianMs, worstMs, ratio }) => [
    fault,
    from,
    ...[bestMs, medianMs, worstMs].map(grouped),
    ratio.toFixed(2),
  ]),
);
handOver(rows);
