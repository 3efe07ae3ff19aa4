/** A lock whose holders write to a database, which checks their tokens. */

import { fromEnv, type Lease, open } from "holdfast";
import { update } from "./database.ts";

const cluster = await open(fromEnv());
const pay = ({ token }: Lease) => update({ order: 42, by: fromEnv().id, fence: token });
while (true) await cluster.lock("order:42", pay).catch(console.error);
