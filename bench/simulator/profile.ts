/** Profiles the simulator: the share of each part of the code in the time of whole runs. */

import { Session } from "node:inspector/promises";
import type { Plan } from "@holdfast/sim";
import { runPlan } from "@holdfast/sim/internal";
import { hostPump } from "@holdfast/virtual";
import { handOver, machineLine, printTable, type Row } from "../harness/report.ts";
import { type Case, cases } from "./sim-plans.ts";

const LOADS: readonly string[] = [
  "5 nodes, 150-300 ms, 130/s, no faults",
  "5 nodes, 150-300 ms, 130/s, all faults",
  "random plans, seeds 1 to 60",
];
const SAMPLE_US = 500;
/** Minimum time for each load. */
const LOAD_MS = 4000;
const TOP = 5;

/** The parts of the code by compiled module, without `dist/src`. The first match counts. */
const PARTS: readonly (readonly [string, RegExp])[] = [
  ["protocol core", /^raft\//],
  ["write-ahead log, checksums", /^replica\/(store\/(wal\/|disk-queue)|bytes\/crc32)/],
  ["wire format, snapshots", /^replica\/(bytes|wire|store)\//],
  ["driver, proposals", /^replica\//],
  ["checks", /^(linearizability\/|sim\/(checks\/|world\/(ballots|watch|server-watch)\.))/],
  ["clients, state machine", /^sim\/(clients|key-value)\//],
  ["plans, faults, world", /^sim\//],
  ["simulated disk", /^virtual\/disk\//],
  ["simulated network", /^virtual\/network\//],
  ["scheduler, clocks, hash", /^virtual\//],
  ["promises and timers of Node", /^(node:|\(program\))/],
  ["garbage collection", /^\(garbage collector\)/],
];
const REST = "other";

interface Shares {
  readonly parts: ReadonlyMap<string, number>;
  /** The functions with the largest shares. */
  readonly functions: readonly (readonly [string, number])[];
}

async function runFor(plans: readonly Plan[], ms: number): Promise<void> {
  const startedAt = performance.now();
  while (performance.now() - startedAt < ms) {
    for (const plan of plans) {
      const { failure } = await runPlan(plan, { pump: hostPump });
      if (failure !== undefined) throw new Error(`Seed ${plan.seed} fails: ${failure.message}`);
    }
  }
}

/** Our modules as `sim/world/run.js`; work of the engine by the name that V8 gives it. */
function placeOf(url: string, name: string): string {
  const ours = /packages\/(?<home>[^/]+)\/dist\/src\/(?<path>.+)$/.exec(url)?.groups;
  if (ours !== undefined) return `${ours["home"]}/${ours["path"]}`;
  return url === "" ? name : url;
}

function add(sums: Map<string, number>, key: string, share: number): void {
  sums.set(key, (sums.get(key) ?? 0) + share);
}

async function profile({ plans }: Case): Promise<Shares> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.setSamplingInterval", { interval: SAMPLE_US });
  await session.post("Profiler.start");
  await runFor(plans, LOAD_MS);
  const { nodes } = (await session.post("Profiler.stop")).profile;
  session.disconnect();
  const samples = nodes.reduce((sum, { hitCount = 0 }) => sum + hitCount, 0);
  if (samples === 0) throw new Error("The profiler has no samples");
  const parts = new Map<string, number>();
  const functions = new Map<string, number>();
  for (const { callFrame, hitCount = 0 } of nodes) {
    const place = placeOf(callFrame.url, callFrame.functionName);
    const part = PARTS.find(([, pattern]) => pattern.test(place))?.[0] ?? REST;
    add(parts, part, hitCount / samples);
    if (callFrame.url !== "")
      add(functions, `${callFrame.functionName} in ${place}`, hitCount / samples);
  }
  return { parts, functions: [...functions].sort(([, a], [, b]) => b - a).slice(0, TOP) };
}

function percent(share: number): string {
  return (100 * share).toFixed(1);
}

const loads = cases().filter(({ name }) => LOADS.includes(name));
if (loads.length !== LOADS.length) throw new Error("sim-plans.ts lacks one of the loads");
console.log(`profile: percent of the time of whole runs; ${machineLine()}`);
const shares: Shares[] = [];
for (const load of loads) {
  // Warm up.
  await runFor(load.plans, LOAD_MS / 2);
  shares.push(await profile(load));
}
const parts = [...new Set([...PARTS.map(([part]) => part), REST])];
const rows: Row[] = parts.map((part) => ({
  part,
  ...Object.fromEntries(shares.map((of, at) => [LOADS[at] ?? "", of.parts.get(part) ?? 0])),
}));
printTable(
  ["part", ...LOADS],
  parts.map((part) => [part, ...shares.map((of) => percent(of.parts.get(part) ?? 0))]),
);
for (const [at, { functions }] of shares.entries()) {
  console.log(`\nTop functions, ${LOADS[at]}`);
  printTable(
    ["function", "%"],
    functions.map(([name, share]) => [name, percent(share)]),
  );
}
handOver(rows);
