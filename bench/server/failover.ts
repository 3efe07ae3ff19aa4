/**
 * The time without a write after `kill -9` of the leader: three `holdfast serve` and three etcd
 * with default settings, in turns. The same client of gRPC writes through both other servers.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { GrpcClient, GrpcStatusError, PUT } from "@holdfast/server/internal";
import { CLI } from "@holdfast/testkit";
import { type EtcdServers, etcdVersion, leaderOf, startServers } from "../harness/etcd-servers.ts";
import { grouped, handOver, printTable } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const ROUNDS = Number(process.env["ROUNDS"] ?? 20);
/** The deadline of each put. etcd drops one that it has forwarded to a dead leader. */
const TRY_MS = 50;
/** Between a restart and the next round, and from the first put of a round to the kill. */
const SETTLE_MS = 1000;
const LEAD_IN_MS = 300;
const VALUE = new Uint8Array(256);

interface Side {
  readonly from: string;
  readonly servers: EtcdServers;
  readonly gapsMs: number[];
  /** Resolves when all three servers have been healthy for a while. */
  settled: Promise<void>;
}

async function start(dir: string, from: string, command?: readonly string[]): Promise<Side> {
  const servers = await startServers(join(dir, from), command);
  return { from, servers, gapsMs: [], settled: sleep(SETTLE_MS) };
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

/**
 * Kills the leader, and returns the longest time between two acknowledged puts, from the last one
 * before the kill until each client has one that it began after the leader's end.
 */
async function measureGap(servers: EtcdServers, leader: number): Promise<number> {
  let [isKilled, isDead] = [false, false];
  let lastAt = performance.now();
  let gapMs = 0;
  const write = async (address: string): Promise<void> => {
    const client = new GrpcClient(`http://${address}`);
    for (let isDone = false; !isDone; ) {
      const isAfter = isDead;
      if (!(await tryPut(client, Buffer.from(address)))) continue;
      const now = performance.now();
      if (isKilled) gapMs = Math.max(gapMs, now - lastAt);
      lastAt = now;
      isDone = isAfter;
    }
    client.close();
  };
  const writers = Promise.all(servers.addresses.filter((_, at) => at !== leader).map(write));
  await sleep(LEAD_IN_MS);
  isKilled = true;
  await servers.kill(leader);
  isDead = true;
  await writers;
  return gapMs;
}

async function run(dir: string): Promise<readonly Side[]> {
  const sides = await Promise.all([
    start(dir, "etcd"),
    start(dir, "holdfast", [process.execPath, CLI, "serve"]),
  ]);
  try {
    for (let round = 0; round < ROUNDS; round++) {
      for (const side of sides) {
        const { servers } = side;
        await side.settled;
        const leader = await leaderOf(servers.addresses);
        side.gapsMs.push(await measureGap(servers, leader));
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
const rows = (await inScratchDirectory(run)).map(({ from, gapsMs }) => ({
  from,
  bestMs: Math.min(...gapsMs),
  medianMs: median(gapsMs),
  worstMs: Math.max(...gapsMs),
}));
console.log(
  `failover: time without a write after ${ROUNDS} kills of the leader, beside ${version}`,
);
printTable(
  ["servers", "best, ms", "median", "worst", "median of etcd's"],
  rows.map(({ from, bestMs, medianMs, worstMs }) => [
    from,
    ...[bestMs, medianMs, worstMs].map(grouped),
    (medianMs / (rows[0]?.medianMs ?? Number.NaN)).toFixed(2),
  ]),
);
handOver(rows);
