/**
 * A process that uses a cluster through the public API, as a member or as a client, and calls it in
 * closed loops. Ends with its parent process.
 */

import { type Cluster, connect, machine, open } from "holdfast";
import { runLoops } from "../replicas/closed-loops.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";
import { measureOverload, type OverloadRequest, warmUp } from "./overload-loads.ts";

export interface CallLoad {
  readonly call: "do" | "record" | "ask" | "put" | "get";
  readonly clients: number;
  readonly durationMs: number;
}

const VALUE = "v".repeat(256);
/** With these, `signUp` stores a record of ten fields. */
const PERSON = { name: "Ann", email: "ann@example.com" };
const ADDRESS = { street: "Storgata 1", zip: "0150", city: "Oslo", country: "NO" };
const ACCOUNTS = 1000;

const counter = machine({
  state: () => ({ total: 0, accounts: new Map<number, object>() }),
  commands: {
    add: (state, by: number) => (state.total += by),
    signUp(state, { name, email }: typeof PERSON) {
      const id = ++state.total % ACCOUNTS;
      const account = { id, name, email, euros: 0, plan: "basic", isActive: true };
      state.accounts.set(id, Object.assign(account, ADDRESS));
    },
  },
  queries: { total: (state) => state.total },
});

type Counter = Cluster<typeof counter.commands, NonNullable<typeof counter.queries>>;

interface User {
  readonly cluster: Counter;
  readonly role: () => string;
}

async function join([id = "", dir = "", ...addresses]: readonly string[]): Promise<User> {
  if (id === "client") {
    return { cluster: await connect({ members: addresses, machine: counter }), role: () => id };
  }
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const cluster = await open({ id: Number(id), dir, members, machine: counter });
  return { cluster, role: () => cluster.status().role };
}

const { cluster, role } = await join(process.argv.slice(2));
process.on("message", (request: CallLoad | OverloadRequest | "cpu") => {
  if (request === "cpu") {
    const { user, system } = process.cpuUsage();
    process.send?.(user + system);
    return;
  }
  if ("overload" in request) {
    const run = request.isWarmUp ? warmUp : measureOverload;
    void run(cluster, request.overload).then((answer) => process.send?.(answer ?? "warm"));
    return;
  }
  const { call, ...load } = request;
  const calls = {
    do: () => cluster.do.add(1),
    record: () => cluster.do.signUp(PERSON),
    ask: () => cluster.ask.total(),
    put: () => cluster.kv.put("key", VALUE),
    get: () => cluster.kv.get("key"),
  };
  void runLoops(calls[call], load).then((answer: LoadAnswer) => process.send?.(answer));
});
process.on("disconnect", () => void cluster.close().finally(() => process.exit(0)));
await cluster.with({ timeoutMs: 30_000 }).ask.total();
await cluster.kv.put("key", VALUE);
process.send?.(role());
