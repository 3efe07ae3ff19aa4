/**
 * Compares two clusters of three processes, one with an option of `openNode` and one without it.
 * They take turns under load, so that disturbances affect both equally.
 */

import { join } from "node:path";
import type { NodeId } from "@holdfast/raft";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { grouped, perSecond, printTable, type Row } from "../harness/report.ts";
import { median, quantile } from "../harness/statistics.ts";
import type { NodeMember } from "./node-member.ts";
import { type Cluster, cpuUs, electedAmong, expect, load, type Server } from "./servers.ts";

const IDS: readonly NodeId[] = [1, 2, 3];
const CLIENTS: readonly number[] = [1, 64, 256];
export const ROUNDS = 12;
const ROUND_MS = 400;
const WARM_UP_MS = 1500;

/** Starts three nodes with these options, and adds their processes to `all`. */
export async function startNodes(
  dir: string,
  all: Server[],
  options: (id: NodeId) => Partial<NodeMember> = () => ({}),
): Promise<Cluster> {
  const addresses = await freeAddresses(IDS.length);
  const peers = Object.fromEntries(IDS.map((id, at) => [id, addresses[at] ?? ""]));
  const servers = new Map<NodeId, Server>();
  for (const id of IDS) {
    const member: NodeMember = { id, dir: join(dir, `${id}`), peers, ...options(id) };
    const server: Server = new Child("./node-member.js", [JSON.stringify(member)], import.meta.url);
    servers.set(id, server);
    all.push(server);
  }
  for (const server of servers.values()) expect(await server.next(), "listening");
  const cluster = await electedAmong(servers);
  await load(cluster.leader, 64, WARM_UP_MS);
  await load(cluster.follower, 64, WARM_UP_MS);
  return cluster;
}

type Place = "leader" | "follower";

/** One number per round, except for the latencies. */
interface Rounds {
  readonly rates: number[];
  /** Processor time per proposal. */
  readonly cpuUs: number[];
  readonly latencies: number[];
}

async function round(cluster: Cluster, at: Place, clients: number, to: Rounds): Promise<void> {
  const before = await cpuUs(cluster);
  const { latenciesMs, tookMs } = await load(cluster[at], clients, ROUND_MS);
  to.cpuUs.push(((await cpuUs(cluster)) - before) / latenciesMs.length);
  to.rates.push(perSecond(latenciesMs.length, tookMs));
  for (const one of latenciesMs) to.latencies.push(one);
}

function quartiles(name: string, other: readonly number[], plain: readonly number[]): Row {
  const ratios = other.map((value, turn) => value / (plain[turn] ?? Number.NaN));
  return {
    [name]: median(ratios),
    [`${name}Low`]: quantile(ratios, 0.25),
    [`${name}High`]: quantile(ratios, 0.75),
  };
}

async function compareAt(
  without: Cluster,
  using: Cluster,
  at: Place,
  clients: number,
): Promise<Row> {
  const plain: Rounds = { rates: [], cpuUs: [], latencies: [] };
  const other: Rounds = { rates: [], cpuUs: [], latencies: [] };
  for (let turn = 0; turn < ROUNDS; turn++) {
    await round(without, at, clients, plain);
    await round(using, at, clients, other);
  }
  return {
    at,
    clients,
    plainPerSecond: median(plain.rates),
    perSecond: median(other.rates),
    plainP50Ms: median(plain.latencies),
    p50Ms: median(other.latencies),
    plainCpuUs: median(plain.cpuUs),
    cpuUs: median(other.cpuUs),
    proposals: other.latencies.length,
    ...quartiles("cpuRatio", other.cpuUs, plain.cpuUs),
    ...quartiles("ratio", other.rates, plain.rates),
  };
}

/** `measure` is called around each row, and adds to it. */
export async function compare(
  without: Cluster,
  using: Cluster,
  measure: (row: () => Promise<Row>) => Promise<Row> = (row) => row(),
): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const clients of CLIENTS) {
    for (const at of ["leader", "follower"] as const) {
      rows.push(await measure(() => compareAt(without, using, at, clients)));
    }
  }
  return rows;
}

/** Prints the rows. `using` names the option, `more` is the title and field of another column. */
export function printComparison(
  using: string,
  rows: readonly Row[],
  more?: readonly [string, string],
): void {
  const fixed = (row: Row, name: string, digits: number): string =>
    Number(row[name]).toFixed(digits);
  const ratio = (row: Row, name: string): readonly string[] => [
    fixed(row, name, 2),
    `${fixed(row, `${name}Low`, 2)}-${fixed(row, `${name}High`, 2)}`,
  ];
  const head = ["proposed at", "p50 ms", using, "CPU us", using, "ratio", "quartiles"];
  printTable(
    [...head, ...(more === undefined ? [] : [more[0]]), "plain/s", using, "ratio", "quartiles"],
    rows.map((row) => [
      `${row["at"]}, ${row["clients"]} ${row["clients"] === 1 ? "client" : "clients"}`,
      fixed(row, "plainP50Ms", 3),
      fixed(row, "p50Ms", 3),
      fixed(row, "plainCpuUs", 1),
      fixed(row, "cpuUs", 1),
      ...ratio(row, "cpuRatio"),
      ...(more === undefined ? [] : [grouped(Number(row[more[1]]))]),
      grouped(Number(row["plainPerSecond"])),
      grouped(Number(row["perSecond"])),
      ...ratio(row, "ratio"),
    ]),
  );
}
