/** Tables whose key type is inferred from a reason, a code or a kind have only some of the keys. */

import { NotDone, open } from "holdfast";

const lookUp = <K extends string>(key: K, table: Record<K, number>): number => table[key] ?? 0;

const member = await open({ dir: "tables" });
const events = member.events();
await member.close();

const error: unknown = await member.kv.get("key").catch((thrown: unknown) => thrown);
if (error instanceof NotDone) {
  const statuses: Record<typeof error.reason, number> = { closed: 410 };
  console.log("status", statuses[error.reason]);
}
const { conditions = [] } = member.status();
console.log("severity", Math.max(...conditions.map(({ code }) => lookUp(code, { closed: 3 }))));
let pages = 0;
for await (const { kind } of events) pages += lookUp(kind, { failed: 1 });
console.log("pages", pages);
