/** A process of `roles.test.ts`. It opens a handle, and runs the functions that it is sent. */

import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, connect, machine, open, Refused, share } from "holdfast";

const tenant = new AsyncLocalStorage<string>();
const notes: unknown[] = [];

/** It replaces the input with the tenant in whose context it runs. */
const currentTenant = { "~standard": { validate: () => ({ value: tenant.getStore() ?? "none" }) } };

const counter = machine({
  state: () => ({ total: 0, items: [] as string[] }),
  commands: {
    add(state, n: number) {
      if (n < 0) throw new Refused("negative");
      state.total += n;
      return state.total;
    },
    push(state, item: string) {
      state.items.push(item);
      return state.items;
    },
    tenant: (_state, seen) => seen,
  },
  queries: { total: (state) => state.total, items: (state) => state.items },
  inputs: { tenant: currentTenant },
});

/** What a function that is sent here can use. */
export interface Kit {
  readonly cluster: Omit<Awaited<ReturnType<typeof connectTo>>, "status"> & Pick<Cluster, "status">;
  readonly tenant: AsyncLocalStorage<string>;
  /** What the functions of a scenario leave for later ones. */
  // biome-ignore lint/suspicious/noExplicitAny: each scenario keeps other things here.
  readonly kept: Record<string, any>;
  readonly note: (value: unknown) => void;
  readonly notes: unknown[];
  readonly sleep: (ms: number) => Promise<void>;
  readonly aborted: (signal: AbortSignal) => Promise<unknown>;
}

export interface Request {
  readonly id: number;
  readonly source: string;
  readonly input: unknown;
}

const [, , call = "", dir = "", address = ""] = process.argv;
const options = { machine: counter, log: { debug() {}, info() {}, warn() {}, error() {} } };
const connectTo = () => connect({ ...options, members: [address] });
const openers: Record<string, () => Promise<Kit["cluster"]>> = {
  open: () => open({ ...options, dir, listen: address }),
  connect: connectTo,
  share: () => share({ ...options, dir }),
};
const kit: Kit = {
  cluster: await (openers[call] as (typeof openers)[string])(),
  tenant,
  kept: {},
  notes,
  note: (value) => void notes.push(value),
  sleep,
  aborted: (signal) => new Promise((resolve) => signal.addEventListener("abort", resolve)),
};

process.on("message", async ({ id, source, input }: Request) => {
  try {
    process.send?.({ id, value: await new Function(`return ${source}`)()(kit, input) });
  } catch (error) {
    const { name, reason, message } = Object(error);
    process.send?.({ id, error: { name, reason, message } });
  }
});
process.on("disconnect", () => process.exit());
console.log("ready");
