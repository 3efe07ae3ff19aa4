/** Flags that every member sees at once. */

import { fromEnv, open } from "holdfast";

const cluster = await open(fromEnv());
const flags = await cluster.map<string>("flags");
setInterval(() => flags.set(`from-${fromEnv().id}`, Date()).catch(console.error), 1000);
for await (const { key, value } of flags.changes()) console.log(key, value);
