/** Opens what `write-application` has stored, prints all of it, and goes on working with it. */

import { readFileSync } from "node:fs";
import { planFromJson, planToJson } from "@holdfast/sim";
import { openNodes } from "./application.ts";
import { freeAddresses, PATIENT, until } from "./surroundings.ts";

for (const name of ["log", "snapshots"]) {
  for (const start of ["first", "second"]) {
    const nodes = await openNodes(name, await freeAddresses(3), name === "log" ? 0 : 3);
    const { index = 0 } = (await nodes[2]?.propose({ item: start, count: 1 }, PATIENT)) ?? {};
    await until(() => nodes.every((node) => node.status().applied >= index));
    for (const node of nodes) console.log(name, start, await node.read(JSON.stringify));
    await Promise.all(nodes.map((node) => node.close()));
  }
}

for (const kind of ["crash-loop", "slow-link"]) {
  const { faults } = JSON.parse(planToJson(planFromJson(textOf(`${kind}.json`))));
  console.log(kind, JSON.stringify(faults));
}

// Release fc882c7 had it in another package.
const { readTrace } = await import("@holdfast/trace").catch(() => import(`${"@holdfast/replica"}`));
for (const id of [1, 2, 3]) {
  const lines = textOf(`trace-${id}.jsonl`).trim().split("\n");
  const [{ events }] = readTrace(lines);
  const isWhole = lines.slice(1).every((line, at) => includes(events[at], JSON.parse(line)));
  console.log(`trace ${id}: ${events.length} events, with all their fields: ${isWhole}`);
}

function textOf(name: string): string {
  return readFileSync(`application/${name}`, "utf8");
}

function includes(whole: unknown, part: unknown): boolean {
  if (typeof part !== "object" || part === null) return whole === part;
  return Object.entries(part).every(([name, value]) => includes(Object(whole)[name], value));
}
