/**
 * A process for `writes.ts`, which writes keys in closed loops. Workers must have the same
 * arguments, so the setup comes as a message. Ends with its parent process.
 */

import { subscribe } from "node:diagnostics_channel";
import { type Cluster, connect, open, share } from "holdfast";
import { runLoops } from "../replicas/closed-loops.ts";

export interface Setup {
  readonly way: "open" | "share" | "connect";
  readonly dir: string;
  readonly address: string;
}

export interface WriteLoad {
  readonly write: "txn" | "delete-one-prefix" | "delete-many-prefixes" | "put";
  readonly clients: number;
  readonly durationMs: number;
}

/** All count from the start of the process. */
export interface Usage {
  readonly calls: number;
  readonly cpuUs: number;
  readonly syncs: number;
}

const VALUE = "v".repeat(256);

let [calls, syncs] = [0, 0];
let cluster: Cluster | undefined;

function writesOn({ kv }: Cluster): Record<WriteLoad["write"], () => Promise<unknown>> {
  let nth = 0;
  return {
    txn: () =>
      kv.txn({
        if: [{ key: "shared", value: "on" }],
        do: [{ put: `items/${nth++ % 1000}`, value: VALUE }],
      }),
    "delete-one-prefix": () => kv.delete({ prefix: "carts/" }),
    "delete-many-prefixes": () => kv.delete({ prefix: `carts/${nth++ % 1000}/` }),
    put: () => kv.put(`items/${nth++ % 1000}`, VALUE),
  };
}

async function begin({ way, dir, address }: Setup): Promise<void> {
  const ways = {
    open: () => open({ id: 1, dir, members: { 1: address } }),
    share: () => share({ dir }),
    connect: () => connect({ members: [address] }),
  };
  cluster = await ways[way]();
  await cluster.kv.put("shared", "on", { timeoutMs: 30_000 });
}

subscribe("holdfast:sync", () => syncs++);
process.on("message", async (request: Setup | WriteLoad | "usage") => {
  if (request !== "usage" && "way" in request) await begin(request);
  else if (request !== "usage" && cluster !== undefined) {
    const { latenciesMs, failures } = await runLoops(writesOn(cluster)[request.write], request);
    if (failures > 0) throw new Error("A write has failed");
    calls += latenciesMs.length;
  }
  const { user, system } = process.cpuUsage();
  process.send?.({ calls, cpuUs: user + system, syncs } satisfies Usage);
});
process.on("disconnect", () => process.exit());
