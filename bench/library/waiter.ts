/** A member or a client with many calls that wait for one lock. Ends with its parent process. */

import { connect, type Lease, open } from "holdfast";

export type Order =
  | { readonly kind: "hold" | "release" | "results" | "index" }
  /** After this many grants, the other calls give up. */
  | { readonly kind: "limit"; readonly grants: number }
  | { readonly kind: "wait"; readonly calls: number };

export interface Results {
  readonly failures: readonly string[];
  /** When each call got the lock, in ms of the machine's monotonic clock. */
  readonly grantsMs: readonly number[];
}

const NAME = "contended";

const [id = "", dir = "", ...addresses] = process.argv.slice(2);
const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
const member = id === "client" ? undefined : await open({ id: Number(id), dir, members });
const cluster = member ?? (await connect({ members: addresses }));

let held: Lease | undefined;
let grantsMax = 0;
const waiting = new Set<AbortController>();
const calls: Promise<unknown>[] = [];
const failures: string[] = [];
const grantsMs: number[] = [];

function wait(): void {
  const patience = new AbortController();
  const { signal } = patience;
  const task = (): void => {
    waiting.delete(patience);
    if (grantsMs.push(Number(process.hrtime.bigint()) / 1e6) !== grantsMax) return;
    for (const other of waiting) other.abort();
    waiting.clear();
  };
  waiting.add(patience);
  const call = cluster.lock(NAME, task, { signal });
  calls.push(call.catch((error: unknown) => signal.aborted || failures.push(String(error))));
}

async function carryOut(order: Order): Promise<Results | number> {
  switch (order.kind) {
    case "hold":
      held = await cluster.lock(NAME);
      return 0;
    case "limit":
      grantsMax = order.grants;
      return 0;
    case "wait":
      for (let call = 0; call < order.calls; call++) wait();
      // Calls enter their queues in order, so all are there when this one is through.
      return await cluster.lock(`last-${process.pid}`, () => 0).catch(() => 0);
    case "index":
      return member?.status().commit ?? 0;
    case "release":
      await held?.release();
      return 0;
    case "results":
      await Promise.all(calls.splice(0));
      return { failures: failures.splice(0), grantsMs: grantsMs.splice(0) };
  }
}

process.on("message", (order: Order) => void carryOut(order).then((one) => process.send?.(one)));
process.on("disconnect", () => void cluster.close().finally(() => process.exit(0)));
await cluster.holder(NAME);
process.send?.(member?.status().role ?? id);
