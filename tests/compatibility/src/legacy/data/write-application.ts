/**
 * Writes two clusters, one with only logs and one with snapshots, with traces, and two plans. In
 * each, node 3 is closed early, node 2 at the end, and node 1 never.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { drawPlan, planToJson } from "@holdfast/sim";
import { openNodes } from "./application.ts";
import { freeAddresses, PATIENT } from "./surroundings.ts";

async function write(name: string, everyEntries: number, trace?: string): Promise<void> {
  const nodes = await openNodes(name, await freeAddresses(3), everyEntries, trace);
  for (let n = 0; n < 24; n++) {
    if (n === 10) await nodes.pop()?.close();
    await nodes[n % nodes.length]?.propose({ item: `item ${n % 5}`, count: n }, PATIENT);
  }
  await nodes.pop()?.close();
}

mkdirSync("application");
for (const kind of ["crash-loop", "slow-link"] as const) {
  const plans = Array.from({ length: 50 }, (_, seed) =>
    drawPlan(seed, { nodes: 3, safetyMs: 3000, faults: [kind] }),
  );
  const plan = plans.find(({ faults }) => faults.some((fault) => fault.kind === kind));
  writeFileSync(`application/${kind}.json`, plan === undefined ? "" : planToJson(plan));
}
await write("log", 0, "application/trace");
await write("snapshots", 3);
process.exit(0);
