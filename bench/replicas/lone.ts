/**
 * What one write of a lone client costs a cluster of three processes: time, processor time and
 * messages, against one flush and one round trip in the same run. With `AGAINST=DIR` another built
 * checkout runs beside this one, both in turn, and the last lines compare the two.
 */

import { join, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import type { NodeId } from "@holdfast/raft";
import { probe } from "../harness/probe.ts";
import { handOver, machineLine, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median, quantile } from "../harness/statistics.ts";
import { BareLog } from "../parts/bare-log.ts";
import { COMMAND_BYTES } from "./cluster-talk.ts";
import { RoundTrip } from "./round-trip.ts";
import { type Cluster, cpuUs, load, type Server, sentPackets, startCluster } from "./servers.ts";

/** Two runs of one program may differ by a fifth: so each cluster is started several times. */
const STARTS = 5;
/** Short rounds and many of them: disturbances then hit all parts alike. */
const ROUNDS = 10;
const ROUND_MS = 100;
const GROUND_MS = 50;
/** Long enough for V8 to optimize the code: first with many clients, then with one. */
const WARM_UP_MS = 2000;
const WARM_UP_CLIENTS = 64;
const TRIP_BYTES = 300;
const BARE_BYTES = 16 << 20;
const PLACES = ["leader", "follower"] as const;

/** One round of one thing: the middle time, and the processor time of all processes, each time. */
interface Cost {
  readonly ms: number;
  readonly cpuUs: number;
  readonly messages: number;
}

async function costOf(cluster: Cluster, place: (typeof PLACES)[number]): Promise<Cost> {
  const [cpuBefore, sentBefore] = [await cpuUs(cluster), await sentPackets(cluster)];
  const { latenciesMs } = await load(cluster[place], 1, ROUND_MS);
  const [cpuAfter, sentAfter] = [await cpuUs(cluster), await sentPackets(cluster)];
  return {
    ms: median(latenciesMs),
    cpuUs: (cpuAfter - cpuBefore) / latenciesMs.length,
    messages: (sentAfter - sentBefore) / latenciesMs.length,
  };
}

/**
 * The least that a write needs: a flush and a round trip, one after the other. Processor time is
 * that of three flushes and two round trips, whose ends take the same.
 */
async function groundCost(bare: BareLog, trip: RoundTrip): Promise<Cost> {
  const command = new Uint8Array(COMMAND_BYTES).fill(0xa5);
  const packet = new Uint8Array(TRIP_BYTES).fill(0xa5);
  const flush = await timed(() => bare.append(command));
  const there = await timed(() => trip.measure(packet));
  return { ms: flush.ms + there.ms, cpuUs: 3 * flush.cpuUs + 4 * there.cpuUs, messages: 4 };
}

async function timed(once: () => Promise<void>): Promise<Pick<Cost, "ms" | "cpuUs">> {
  const before = process.cpuUsage();
  const took = await probe(GROUND_MS, once);
  const { user, system } = process.cpuUsage(before);
  return { ms: median(took), cpuUs: (user + system) / took.length };
}

/** By side and place, one cost for each round; `ground` is a side of its own. */
type Costs = Map<string, Cost[]>;

async function measure(
  costs: Costs,
  clusters: ReadonlyMap<string, Cluster>,
  dir: string,
): Promise<void> {
  const add = (name: string, cost: Cost): void => {
    costs.set(name, [...(costs.get(name) ?? []), cost]);
  };
  const bare = new BareLog(dir, BARE_BYTES);
  const trip = await RoundTrip.open();
  try {
    for (let round = 0; round < ROUNDS; round++) {
      add("ground", await groundCost(bare, trip));
      // Who goes first changes, so that neither side always follows the other.
      const sides = round % 2 === 0 ? [...clusters] : [...clusters].reverse();
      for (const place of PLACES) {
        for (const [side, cluster] of sides) add(`${side} ${place}`, await costOf(cluster, place));
      }
    }
  } finally {
    await trip.close();
    bare.close();
  }
}

/** Where the programs of the sides are. */
function foldersOfSides(): ReadonlyMap<string, string | undefined> {
  const folders = new Map<string, string | undefined>([["here", undefined]]);
  const other = process.env["AGAINST"];
  if (other !== undefined) {
    folders.set("there", pathToFileURL(join(resolve(other), "bench/dist/replicas/lone.js")).href);
  }
  return folders;
}

async function run(dir: string): Promise<Costs> {
  const costs: Costs = new Map();
  for (let start = 0; start < STARTS; start++) await runOnce(costs, join(dir, `${start}`));
  return costs;
}

async function runOnce(costs: Costs, dir: string): Promise<void> {
  const servers: Server[] = [];
  try {
    const clusters = new Map<string, Cluster>();
    for (const [side, folder] of foldersOfSides()) {
      const ofSide = new Map<NodeId, Server>();
      try {
        clusters.set(side, await startCluster(ofSide, join(dir, side), folder));
      } finally {
        servers.push(...ofSide.values());
      }
    }
    for (const cluster of clusters.values()) {
      await load(cluster.follower, WARM_UP_CLIENTS, WARM_UP_MS);
      for (const place of PLACES) await load(cluster[place], 1, WARM_UP_MS);
    }
    await measure(costs, clusters, dir);
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

/** The ratio of two costs in each round: its middle and its quartiles. */
function ratio(costs: Costs, name: string, to: string, of: keyof Cost): readonly number[] {
  const ground = costs.get(to) ?? [];
  const ratios = (costs.get(name) ?? []).map((cost, at) => cost[of] / (ground[at]?.[of] ?? 1));
  return [median(ratios), quantile(ratios, 0.25), quantile(ratios, 0.75)];
}

function rowOf(costs: Costs, name: string): Row {
  const middle = (of: keyof Cost) => median((costs.get(name) ?? []).map((cost) => cost[of]));
  const [timeRatio = 0] = ratio(costs, name, "ground", "ms");
  const [cpuRatio = 0] = ratio(costs, name, "ground", "cpuUs");
  const cost = { p50Ms: middle("ms"), cpuUs: middle("cpuUs"), messages: middle("messages") };
  return { at: name, ...cost, timeRatio, cpuRatio };
}

function compare(costs: Costs): void {
  for (const place of PLACES) {
    for (const [what, of] of [
      ["time", "ms"],
      ["processor time", "cpuUs"],
      ["messages", "messages"],
    ] as const) {
      const [middle, low, high] = ratio(costs, `here ${place}`, `there ${place}`, of);
      const range = `${low?.toFixed(2)}-${high?.toFixed(2)}`;
      console.log(`${place}: ${what} here / there ${middle?.toFixed(2)} (quartiles ${range})`);
    }
  }
}

console.log(`lone: one client, ${COMMAND_BYTES} bytes, three processes; ${machineLine()}`);
const costs = await inScratchDirectory(run);
const rows = [...costs.keys()].map((name) => rowOf(costs, name));
printTable(
  ["one write at", "p50 ms", "CPU us", "messages", "time ratio", "CPU ratio"],
  rows.map((row) => [
    String(row["at"]),
    Number(row["p50Ms"]).toFixed(3),
    Number(row["cpuUs"]).toFixed(0),
    Number(row["messages"]).toFixed(1),
    Number(row["timeRatio"]).toFixed(2),
    Number(row["cpuRatio"]).toFixed(2),
  ]),
);
console.log("ground: an fdatasync and a TCP round trip; processor time of three and two of them");
if (costs.has("there leader")) compare(costs);
handOver(rows);
