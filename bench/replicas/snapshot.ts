/**
 * The longest time without an applied write, while a snapshot of a million keys is taken: with a
 * copy-on-write state machine, and with one whose commands wait until its state has been read.
 * Then the bytes that a large state makes a member write. `ONLY=pauses` or `ONLY=writes` runs one.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeAddresses } from "@holdfast/testkit";
import { type HoldfastNode, openNode } from "holdfast/replica";
import { processorMs } from "../harness/processor-time.ts";
import { grouped, handOver, machineLine, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import { KEYS, PagedStore, write, writeAll } from "./paged-store.ts";
import { stateWrites } from "./state-writes.ts";

const ROUNDS = 10;
const CLIENTS = 16;
/** Clients write keys that are this far apart, so that nearly every write copies a page. */
const STRIDE = 7919;
const VALUE = new Uint8Array(64).fill(0x5a);
const TARGET_MS = 50;
/** How long the writes are watched without a snapshot. */
const QUIET_MS = 500;
const COMMAND_BYTES = [100, 1000, 1_000_000];

type Node = HoldfastNode<void>;

/** The longest gap between two applied writes, and the most processor time in any gap. */
interface Gaps {
  tookMs: number;
  longestMs: number;
  cpuMs: number;
}

async function gapsDuring(machine: PagedStore, work: () => Promise<unknown>): Promise<Gaps> {
  const gaps: Gaps = { tookMs: 0, longestMs: 0, cpuMs: 0 };
  const startedAt = performance.now();
  let last = startedAt;
  let cpu = processorMs();
  machine.applied = () => {
    const now = performance.now();
    const cpuNow = processorMs();
    gaps.longestMs = Math.max(gaps.longestMs, now - last);
    gaps.cpuMs = Math.max(gaps.cpuMs, cpuNow - cpu);
    last = now;
    cpu = cpuNow;
  };
  await work();
  machine.applied = () => {};
  return { ...gaps, tookMs: performance.now() - startedAt };
}

/** Writes until the signal is aborted. */
async function runClient(node: Node, client: number, signal: AbortSignal): Promise<void> {
  for (let key = client; !signal.aborted; key += STRIDE) {
    await node.propose(write(key % KEYS, VALUE), { timeoutMs: 60_000 });
  }
}

async function measure(node: Node, machine: PagedStore): Promise<ReadonlyMap<string, Gaps[]>> {
  const sides = new Map<string, Gaps[]>();
  const add = async (side: string, work: () => Promise<unknown>): Promise<void> => {
    sides.set(side, [...(sides.get(side) ?? []), await gapsDuring(machine, work)]);
  };
  for (let round = 0; round < ROUNDS; round++) {
    await add("no snapshot", () => sleep(QUIET_MS));
    machine.isFrozen = true;
    await add("copy-on-write", () => node.snapshot());
    machine.isFrozen = false;
    await add("commands wait", () => node.snapshot());
  }
  return sides;
}

async function run(dir: string): Promise<ReadonlyMap<string, Gaps[]>> {
  const [listen = ""] = await freeAddresses(1);
  const machine = new PagedStore();
  const home = join(dir, "node");
  // No automatic ones, which would also fall into the time without a snapshot.
  const snapshot = { everyEntries: 0, everyBytes: 0 };
  const node = await openNode({
    id: 1,
    dir: home,
    listen,
    peers: { 1: listen },
    machine,
    snapshot,
  });
  const end = new AbortController();
  try {
    for (const command of writeAll()) await node.propose(command, { timeoutMs: 60_000 });
    const clients = Array.from({ length: CLIENTS }, (_, nth) => runClient(node, nth, end.signal));
    const sides = await measure(node, machine);
    end.abort();
    await Promise.all(clients);
    return sides;
  } finally {
    await node.close();
  }
}

function rowOf([side, rounds]: readonly [string, readonly Gaps[]]): Row {
  const longest = rounds.map(({ longestMs }) => longestMs);
  return {
    side,
    tookMs: median(rounds.map(({ tookMs }) => tookMs)),
    medianMs: median(longest),
    longestMs: Math.max(...longest),
    cpuMs: Math.max(...rounds.map(({ cpuMs }) => cpuMs)),
  };
}

async function pauses(): Promise<readonly Row[]> {
  console.log(`snapshot: ${grouped(KEYS)} keys, ${CLIENTS} clients write; ${machineLine()}`);
  const rows = [...(await inScratchDirectory(run))].map(rowOf);
  printTable(
    ["longest time without a write", "snapshot ms", "median ms", "longest ms", "CPU ms"],
    rows.map(({ side, tookMs, medianMs, longestMs, cpuMs }) => [
      String(side),
      grouped(Number(tookMs)),
      Number(medianMs).toFixed(1),
      Number(longestMs).toFixed(1),
      Number(cpuMs).toFixed(1),
    ]),
  );
  console.log(`target with copy-on-write: ${TARGET_MS} ms; on a busy machine compare the CPU time`);
  return rows;
}

async function writes(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const bytes of COMMAND_BYTES)
    rows.push(await inScratchDirectory((dir) => stateWrites(dir, bytes)));
  printTable(
    ["state of 1 GB: bytes of a command", "commands", "bytes written per byte", "resident MB"],
    rows.map(({ commandBytes, commands, perByte, residentBytes }) => [
      grouped(Number(commandBytes)),
      grouped(Number(commands)),
      Number(perByte).toFixed(2),
      grouped(Number(residentBytes) / 1e6),
    ]),
  );
  return rows;
}

const parts = (process.env["ONLY"] || "pauses,writes").split(",");
handOver([
  ...(parts.includes("pauses") ? await pauses() : []),
  ...(parts.includes("writes") ? await writes() : []),
]);
