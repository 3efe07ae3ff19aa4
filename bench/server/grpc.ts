/**
 * Compares `holdfast serve` with etcd: three servers each that sync to disk, the same client of
 * gRPC for both, measured in turns.
 */

import { join } from "node:path";
import { CLI, LoadClient } from "@holdfast/testkit";
import { type EtcdServers, etcdVersion, startServers } from "../harness/etcd-servers.ts";
import { installPacked, SERVERS, serverCommand } from "../harness/packed.ts";
import { processorMs } from "../harness/processor-time.ts";
import { PROFILE_FLAGS, profile, removeMaps } from "../harness/profile.ts";
import { grouped, handOver, perSecond, printTable } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median, quantile } from "../harness/statistics.ts";
import { LOADS, type Load, type Loaded } from "./grpc-loads.ts";

/** With one caller, as many rounds for each server: where the leader is makes a difference. */
const ROUNDS = 6;
const DURATION_MS = 700;
/** V8 needs thousands of calls, alone and in batches, before a server has its lasting speed. */
const WARM_UP_MS = { etcd: 500, holdfast: 6000 };
/** Names of loads, separated by commas. Default: all. */
const PARTS = process.env["PARTS"]?.split(",") ?? Object.keys(LOADS);
/** For our servers, separated by spaces. */
const FLAGS = process.env["FLAGS"]?.split(" ") ?? [];
/** Also prints where our servers spend their time. Sampling slows them down. */
const IS_PROFILED = process.env["PROFILE"] === "1";

interface Side {
  readonly from: string;
  readonly servers: EtcdServers;
  readonly clients: readonly LoadClient[];
}

interface Round extends Loaded {
  readonly serversUs: number;
  readonly clientUs: number;
}

type Figures = ReturnType<typeof figuresOf>;

async function start(dir: string, from: Side["from"], command?: readonly string[]): Promise<Side> {
  const servers = await startServers(join(dir, from), command);
  return { from, servers, clients: servers.addresses.map((address) => new LoadClient(address)) };
}

function loadOf(call: string): Load {
  const load = LOADS[call];
  if (load === undefined) throw new Error(`PARTS has only ${Object.keys(LOADS).join()}`);
  return load;
}

async function runRound(
  side: Side,
  call: string,
  callers: number,
  round: number,
  durationMs = DURATION_MS,
): Promise<Round> {
  const { servers } = side;
  const first = round % side.clients.length;
  const clients = [...side.clients.slice(first), ...side.clients.slice(0, first)];
  const [serversBefore, clientBefore] = [servers.cpuUs(), processorMs()];
  const { addresses } = servers;
  const loaded = await loadOf(call).run({ clients, addresses, callers, durationMs });
  const clientUs = 1000 * (processorMs() - clientBefore);
  return { ...loaded, serversUs: servers.cpuUs() - serversBefore, clientUs };
}

function figuresOf({ from }: Side, call: string, callers: number, rounds: readonly Round[]) {
  const latenciesMs = rounds.flatMap((round) => round.latenciesMs);
  // Sums, since a median would leave out the rounds in which a server saves a snapshot.
  const total = (of: "serversUs" | "clientUs" | "tookMs"): number =>
    rounds.reduce((sum, round) => sum + round[of], 0);
  return {
    call,
    callers,
    from,
    perSecond: perSecond(latenciesMs.length, total("tookMs")),
    p50Ms: median(latenciesMs),
    p99Ms: quantile(latenciesMs, 0.99),
    serversUs: total("serversUs") / latenciesMs.length,
    clientCores: total("clientUs") / (1000 * total("tookMs")),
  };
}

async function warmUp(sides: readonly Side[], call: string): Promise<void> {
  for (const callers of [256, 64, 3]) {
    for (const side of sides) {
      await runRound(
        side,
        call,
        callers,
        0,
        WARM_UP_MS[side.from === "etcd" ? "etcd" : "holdfast"],
      );
    }
  }
}

/** Short rounds, so that disturbances affect both sides equally. */
async function inTurns(sides: readonly Side[], call: string, callers: number): Promise<Figures[]> {
  const rounds = sides.map((): Round[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, side] of sides.entries())
      rounds[at]?.push(await runRound(side, call, callers, round));
  }
  return sides.map((side, at) => figuresOf(side, call, callers, rounds[at] ?? []));
}

async function run(dir: string): Promise<Figures[]> {
  const flags = IS_PROFILED ? PROFILE_FLAGS : [];
  // A profile sorts functions by their files, which the packed package joins.
  const command = IS_PROFILED ? [process.execPath, CLI] : installPacked(join(dir, "installed"));
  const [node = "", ...holdfast] = command;
  const [, , release = ""] = SERVERS;
  const released = release === "" ? undefined : await serverCommand(release, dir);
  const sides = await Promise.all([
    start(dir, "etcd"),
    start(dir, "holdfast", [node, ...flags, ...holdfast, "serve", ...FLAGS]),
    ...(released === undefined ? [] : [start(dir, release, released)]),
  ]);
  const pids = sides[1].servers.pids();
  const rows: Figures[] = [];
  try {
    for (const call of PARTS) {
      await warmUp(sides, call);
      for (const callers of loadOf(call).callers) {
        const measure = async () => void rows.push(...(await inTurns(sides, call, callers)));
        if (IS_PROFILED) printProfile(`${call}, ${callers}`, await profile(pids, dir, measure));
        else await measure();
      }
    }
    return rows;
  } finally {
    for (const client of sides.flatMap(({ clients }) => clients)) client.close();
    for (const { servers } of sides) await servers.end();
    if (IS_PROFILED) removeMaps(pids);
  }
}

function printProfile(row: string, shares: ReadonlyMap<string, number>): void {
  const parts = [...shares].sort(([, a], [, b]) => b - a);
  const texts = parts.map(([part, share]) => `${part} ${(100 * share).toFixed(0)} %`);
  console.log(`${row}: ${texts.join(", ")}`);
}

function lineOf(row: Figures, etcd: Figures): string[] {
  return [
    `${row.call}, ${row.callers}`,
    row.from,
    grouped(row.perSecond),
    (row.perSecond / etcd.perSecond).toFixed(2),
    row.p50Ms.toFixed(2),
    row.p99Ms.toFixed(1),
    row.serversUs.toFixed(row.serversUs < 20 ? 1 : 0),
    (row.serversUs / etcd.serversUs).toFixed(2),
    row.clientCores.toFixed(2),
  ];
}

const version = await etcdVersion();
const rows = await inScratchDirectory(run);
console.log(`grpc: three servers, compared with ${version}; CPU time is per call or event`);
printTable(
  [
    "call, callers",
    "servers",
    "per second",
    "of etcd",
    "p50, ms",
    "p99, ms",
    "servers' CPU, µs",
    "of etcd",
    "client's cores",
  ],
  rows.map((row, at) =>
    lineOf(row, rows.findLast(({ from }, other) => from === "etcd" && other <= at) ?? row),
  ),
);
handOver(rows);
