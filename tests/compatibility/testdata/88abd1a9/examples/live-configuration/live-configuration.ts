/** Flags that every member sees at once. */

import { setTimeout as sleep } from "node:timers/promises";
import { fromEnv, open } from "holdfast";

const cluster = await open(fromEnv());
// Without a majority, `map` would reject and end this member, whose vote the others need.
while (cluster.status().trouble !== undefined) await sleep(100);
const flags = await cluster.map<string>("flags");
setInterval(() => flags.set(`from-${fromEnv().id}`, Date()).catch(console.error), 1000);
for await (const { key, value } of flags.changes()) console.log(key, value);
