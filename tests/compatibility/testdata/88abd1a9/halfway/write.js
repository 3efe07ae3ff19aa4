/**
 * Writes the directory `stored`, if it runs with release 0.10, and prints the state. It ends with
 * SIGKILL, so the next start replays all commands. `stored.zip` has it without the locks.
 */

import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { open } from "holdfast";
import { shop } from "./shop.js";

const member = await open({ dir: "stored", machine: shop });
await member.do.drawCode();
for (const euros of [5, 10, 20]) await member.do.book(euros).catch(() => {});
await sleep(100);
writeFileSync(1, `${JSON.stringify(await member.ask.all())}\n`);
process.kill(process.pid, "SIGKILL");
