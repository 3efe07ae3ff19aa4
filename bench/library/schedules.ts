/** What 10,000 schedules cost a cluster of one that has them all, and how long they block it. */

import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { RunningMember } from "@holdfast/node";
import { open } from "holdfast";
import { processorMs } from "../harness/processor-time.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";

const COUNT = 10_000;
const IDLE_MS = 20_000;
/** The member compares its state and compacts its history for a moment after the last write. */
const SETTLE_MS = 5000;

setFlagsFromString("--expose-gc");
const collect: () => void = runInNewContext("gc");
const rows: Row[] = [];

function heldBytes(): number {
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** A turn counts with at most the CPU time of the process, as the machine may be shared. */
async function measure(step: string, work: () => unknown): Promise<void> {
  const look = () => ({ atMs: performance.now(), usedMs: processorMs() });
  const began = look();
  let [last, longestTurnMs] = [began, 0];
  const endTurn = (): void => {
    const now = look();
    longestTurnMs = Math.max(
      longestTurnMs,
      Math.min(now.atMs - last.atMs, now.usedMs - last.usedMs),
    );
    last = now;
  };
  const probe = setInterval(endTurn, 1);
  await work();
  endTurn();
  clearInterval(probe);
  rows.push({ step, ms: last.usedMs - began.usedMs, longestTurnMs });
}

await inScratchDirectory(async (dir) => {
  const member = await open({ dir });
  const names = Array.from({ length: COUNT }, (_, nth) => `tenant ${nth}`);
  const before = heldBytes();
  let runs = 0;
  await measure("call schedule in one loop", () => {
    for (const name of names) member.schedule(name, { everyMs: 3e11 }, () => runs++);
  });
  await measure("store them", async () => {
    while ((await member.schedules.list({ timeoutMs: 60_000 })).length < COUNT) await sleep(100);
  });
  await sleep(SETTLE_MS);
  const megabytes = (heldBytes() - before) / 1e6;
  const usedMs = processorMs();
  await sleep(IDLE_MS);
  const idlePercent = (100 * (processorMs() - usedMs)) / IDLE_MS;
  await measure("list", () => member.schedules.list());
  await measure("metrics", () => member.metrics());
  await measure("live page", () => RunningMember.partsOf(member)?.inspector.store());
  await measure("ask for a run of each, and run", async () => {
    const left = [...names];
    const ask = async (): Promise<void> => {
      for (let name = left.pop(); name; name = left.pop()) await member.schedules.run(name);
    };
    await Promise.all(Array.from({ length: 100 }, ask));
    while (runs < COUNT) await sleep(10);
  });
  await measure("close", () => member.close());
  console.log(`schedules: ${grouped(COUNT)} in a member (target: no turn over 100 ms)`);
  printTable(
    ["step", "CPU time, ms", "longest turn, ms"],
    rows.map(({ step, ms, longestTurnMs }) => [
      String(step),
      grouped(Number(ms)),
      grouped(Number(longestTurnMs)),
    ]),
  );
  const idle = `${idlePercent.toFixed(2)} % of a core and ${megabytes.toFixed(0)} MB`;
  console.log(`idle: ${idle} (target: under 2 % and 50 MB)`);
  handOver([...rows, { step: "idle", idlePercent, megabytes }]);
});
