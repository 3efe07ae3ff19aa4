/** A lock whose holders write to a database, which checks their tokens. */

import { setTimeout as sleep } from "node:timers/promises";
import { fromEnv, type Lease, share } from "holdfast";
import { update } from "./database.ts";

const cluster = await share(fromEnv());
const pay = ({ token }: Lease) => update({ order: 42, by: fromEnv().id, fence: token });
const logAndPause = (error: unknown) => sleep(1000, console.error(error));
while (true) await cluster.lock("order:42", pay).catch(logAndPause);
