/** Prints what each kind of call costs. `PROFILE=1` adds how often each function runs. */

import { handOver, printTable } from "../harness/report.ts";
import { COUNTED, countCalls } from "./count-calls.ts";

const costs = Object.entries(await countCalls());
console.log("Counts per call, of three members and the caller together");
printTable(
  ["call", ...COUNTED],
  costs.map(([call, { counts }]) => [call, ...COUNTED.map((name) => counts[name].toFixed(2))]),
);
for (const [call, { functions }] of process.env["PROFILE"] === "1" ? costs : []) {
  const frequent = Object.entries(functions).filter(([, calls]) => calls >= 0.5);
  console.log("");
  printTable([call, "calls"], frequent.map(([name, calls]) => [name, calls.toFixed(1)]).sort());
}
handOver(costs.map(([call, { counts }]) => ({ call, ...counts })));
