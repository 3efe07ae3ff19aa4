/**
 * Runs events on a cluster in network namespaces, and prints a line for each. `program/netns.ts`
 * starts this program as the first process of a namespace for processes: when it ends, the kernel
 * ends all others, and with them their networks.
 */

import { fileURLToPath } from "node:url";
import { printError, printLine } from "@holdfast/cli";
import { grouped } from "../number-text.ts";
import { ApplicationClients } from "./application-clients.ts";
import { applicationEvents } from "./application-events.ts";
import { Clients, type WriteSummary } from "./clients.ts";
import { Cluster, type Release } from "./cluster.ts";
import { ALL, type ClusterEvent, type Load, type Scene, SHORT } from "./events.ts";
import { Network } from "./network.ts";
import { call } from "./store-client.ts";

export interface RunRequest {
  readonly dir: string;
  readonly isShort: boolean;
  /** Clients of `holdfast serve` use the JSON gateway, without watches and leases. */
  readonly isHttp: boolean;
  /** How often the events of an application happen; undefined to run `holdfast serve`. */
  readonly applicationRounds: number | undefined;
  /** Longest time without an acknowledged write that isn't a failure. */
  readonly pauseMsMax: number;
  readonly oldRelease: Release;
  readonly newRelease: Release;
}

async function run(request: RunRequest): Promise<boolean> {
  const network = await Network.open();
  const { cluster, clients, events } = await choose(request, network);
  await cluster.add(1);
  await clients.start(1);
  const { isShort, newRelease } = request;
  const faultMs = isShort ? SHORT_FAULT_MS : FAULT_MS;
  const scene = { cluster, clients, network, newRelease, faultMs };
  printLine(`${"event".padEnd(NAME_WIDTH)} longest pause  writes  unknown  seconds`);
  let isPassed = true;
  for (const event of events) {
    const { pauseMs, unknown } = await report(event, scene);
    const isLong = pauseMs > request.pauseMsMax;
    const isUnclear = event.isPlanned === true && unknown.length > 0;
    if (isLong) printLine(`FAILED: no write for more than ${request.pauseMsMax} ms`);
    if (isUnclear) printLine(`FAILED: unknown outcomes without a fault: ${unknown.join(", ")}`);
    if (isLong || isUnclear) isPassed = false;
  }
  const { ids } = cluster;
  await Promise.all(ids.map((id) => clients.stop(id)));
  const judgment = await clients.judge(ids);
  printLine(`\n${judgment.text}`);
  return isPassed && judgment.isPassed;
}

interface Chosen {
  readonly cluster: Cluster;
  readonly clients: Load;
  readonly events: readonly ClusterEvent[];
}

async function choose(request: RunRequest, network: Network): Promise<Chosen> {
  const { dir, isShort, oldRelease, applicationRounds: rounds } = request;
  if (rounds === undefined) {
    const cluster = new Cluster(network, dir, oldRelease);
    const pauseMs = isShort ? SHORT_PAUSE_MS : undefined;
    // The other kinds of runs start faster without the modules of the server.
    const clients = request.isHttp
      ? new Clients((id, input) => call(cluster.urlOf(id), input), pauseMs)
      : new (await import("./grpc-clients.ts")).GrpcClients((id) => cluster.urlOf(id), pauseMs);
    return { cluster, clients, events: isShort ? SHORT : ALL };
  }
  const flags = isShort ? [`--pause-ms=${SHORT_PAUSE_MS}`] : [];
  const cluster = new Cluster(network, dir, oldRelease, [APPLICATION, ...flags]);
  const clients = new ApplicationClients(cluster, dir);
  return { cluster, clients, events: applicationEvents(clients, { isShort, rounds }) };
}

const APPLICATION = fileURLToPath(new URL("./application.js", import.meta.url));
const NAME_WIDTH = 52;
/** Between the calls of a client. A short run shares the machine with other tests. */
const SHORT_PAUSE_MS = 80;
/** Longer than an election, so that the cluster has to go on with the fault. */
const SHORT_FAULT_MS = 3000;
/** Longer than the time limit of servers for a request, so that some outcomes are unknown. */
const FAULT_MS = 8000;

/** Runs one event, and prints its line. */
async function report({ name, act }: ClusterEvent, scene: Scene): Promise<WriteSummary> {
  const beganAt = performance.now();
  await act(scene);
  const seconds = (performance.now() - beganAt) / 1000;
  const summary = scene.clients.summary(beganAt);
  const columns = [
    name.padEnd(NAME_WIDTH),
    `${grouped(summary.pauseMs)} ms`.padStart(13),
    grouped(summary.acknowledged).padStart(7),
    grouped(summary.unknown.length).padStart(8),
    seconds.toFixed(1).padStart(8),
  ];
  printLine(columns.join(" "));
  return summary;
}

// The program that started this one has been killed.
process.stdin.on("end", () => process.exit()).resume();
try {
  const isPassed = await run(JSON.parse(process.argv[2] ?? "") as RunRequest);
  process.exitCode = isPassed ? 0 : 1;
} catch (error) {
  printError(`FAILED: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
process.stdout.write("", () => process.exit());
