/**
 * What a million idempotency keys cost a single member: memory, the CPU time of a call, the pause
 * of a snapshot, and a start. The peer is a member that gets the same calls without keys.
 */

import { join } from "node:path";
import { setImmediate as yieldLoop } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { streamAt } from "@holdfast/node";
import { machine, open } from "holdfast";
import { processorMs } from "../harness/processor-time.ts";
import { grouped, handOver, machineLine, printTable, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const KEYS = scaled(1_000_000);
const CALLERS = 256;
const ROUNDS = 5;
const PATIENT = { timeoutMs: 60_000 };

const credits = machine({
  state: () => ({ left: 1e12 }),
  commands: { spend: (state, { amount }: { amount: number }) => (state.left -= amount) },
  queries: { left: ({ left }) => left },
});

const start = (dir: string) => open({ dir, machine: credits, listen: "127.0.0.1:0" });
type Member = Awaited<ReturnType<typeof start>>;

interface Pause {
  readonly snapshotMs: number;
  readonly slowestMs: number;
}

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

async function memoryBytes(): Promise<number> {
  // Buffers are freed a moment after the collection that has found them.
  for (let nth = 0; nth < 3; nth++) await yieldLoop(collectGarbage());
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function spend(member: Member, key: string | undefined): Promise<number> {
  const idempotency = { key, scope: "ann", rememberMs: 86_400_000 };
  return member.with({ ...PATIENT, idempotency }).do.spend({ amount: 1 });
}

/** Returns the CPU time of a call, in µs. */
async function fill(member: Member, hasKeys: boolean): Promise<number> {
  const before = processorMs();
  let next = 0;
  const call = async (): Promise<void> => {
    while (next++ < KEYS) await spend(member, hasKeys ? `request-${next}` : undefined);
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  return (1000 * (processorMs() - before)) / KEYS;
}

/** Takes a snapshot and reads it, as `holdfast snapshot save` does. */
async function save(member: Member): Promise<void> {
  for await (const _chunk of streamAt(`${member.status().address}`, { call: "snapshot" }));
}

/** The time of a snapshot, and that of the slowest call meanwhile. */
async function snapshot(member: Member): Promise<Pause> {
  await spend(member, undefined);
  const began = performance.now();
  let snapshotMs: number | undefined;
  let slowestMs = 0;
  const taken = save(member).then(() => {
    snapshotMs = performance.now() - began;
  });
  while (snapshotMs === undefined) {
    const calledAt = performance.now();
    await spend(member, undefined);
    slowestMs = Math.max(slowestMs, performance.now() - calledAt);
  }
  await taken;
  return { snapshotMs, slowestMs };
}

async function startMs(dir: string): Promise<number> {
  const began = performance.now();
  await using member = await start(dir);
  await member.with(PATIENT).ask.left();
  return performance.now() - began;
}

async function measure(dir: string, hasKeys: boolean): Promise<Row> {
  const member = await start(dir);
  const callUs = await fill(member, hasKeys);
  const snapshots: Pause[] = [];
  for (let round = 0; round < ROUNDS; round++) snapshots.push(await snapshot(member));
  const memoryMb = (await memoryBytes()) / 1e6;
  await member.close();
  const starts: number[] = [];
  for (let round = 0; round < ROUNDS; round++) starts.push(await startMs(dir));
  return {
    calls: hasKeys ? "with keys" : "without keys",
    memoryMb,
    callUs,
    snapshotMs: median(snapshots.map(({ snapshotMs }) => snapshotMs)),
    slowestMs: median(snapshots.map(({ slowestMs }) => slowestMs)),
    startMs: median(starts),
  };
}

console.log(`idempotency: ${grouped(KEYS)} calls from ${CALLERS} callers; ${machineLine()}`);
const rows = await inScratchDirectory(async (dir) => [
  await measure(join(dir, "plain"), false),
  await measure(join(dir, "keyed"), true),
]);
printTable(
  ["calls", "memory MB", "CPU µs a call", "snapshot ms", "slowest call in it, ms", "start ms"],
  rows.map(({ calls, ...figures }) => [
    String(calls),
    ...Object.values(figures).map((figure) => grouped(Number(figure))),
  ]),
);
handOver(rows);
