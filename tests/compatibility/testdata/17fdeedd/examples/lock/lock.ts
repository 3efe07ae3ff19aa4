/** A lock whose holders write to a database, which checks their tokens. */

import { fromEnv, open } from "holdfast";
import { update } from "./database.ts";

const cluster = await open(fromEnv());
const pay = async () => {
  await using lock = await cluster.lock("order:42");
  await update({ order: 42, by: fromEnv().id, fence: lock.token });
};
while (true) await pay().catch(console.error);
