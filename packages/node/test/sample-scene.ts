/**
 * What the samples in the documents and comments may use without saying where it comes from: a
 * cluster, its machine, and the functions of an application.
 */

import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "@holdfast/testkit";
import { connect, machine, NotDone, open, Refused } from "holdfast";
import { simulate } from "holdfast/sim";

const counter = machine({
  state: () => ({ total: 0, balances: new Map([["ann", 100]]) }),
  commands: {
    add: (state, n: number) => (state.total += n),
    deposit({ balances }, { to, euros }: { to: string; euros: number }) {
      balances.set(to, (balances.get(to) ?? 0) + euros);
    },
    pay({ balances }, { from, euros }: { from: string; euros: number }) {
      const left = (balances.get(from) ?? 0) - euros;
      if (left < 0) throw new Refused(`${from} lacks ${-left} euros`);
      balances.set(from, left);
      return left;
    },
  },
  queries: {
    total: (state) => state.total,
    balance: ({ balances }, name: string) => balances.get(name) ?? 0,
  },
});

const holds = machine({
  state: () => new Set<string>(),
  commands: {
    buy: (_held, seat: string, at) => at.cancel(seat),
    free: (held, seat: string) => held.delete(seat),
  },
});

const dir = await mkdtemp(join(tmpdir(), "holdfast-scene-"));
const [port, unused] = await freePorts(2);
/** Stands for all addresses of members in samples. */
const memberAddress = `127.0.0.1:${port}`;
// A sample adds a member, so this cluster of one must list another.
await (await open({ dir, machine: counter })).close();
const members = { 1: memberAddress, 4: `127.0.0.1:${unused}` };
const cluster = await open({ id: 1, dir, members, machine: counter });
const client = await connect({ members: [memberAddress], machine: counter });

let onReached: () => void = () => {};

/** Resolves when a sample has come to a call of the application: some then go on forever. */
function reached(): Promise<void> {
  return new Promise((resolve) => {
    onReached = resolve;
  });
}

/** With this variable, a sample has reached its end only when it polls again after a failure. */
const isPollFailing = process.env["FIRST_POLL_FAILS"] !== undefined;
let polls = 0;

async function poll(..._all: unknown[]): Promise<void> {
  if (isPollFailing && ++polls === 1) throw new TypeError("fetch failed");
  if (isPollFailing) process.stdout.write("It polls again\n");
  onReached();
}

const task = async (..._all: unknown[]): Promise<void> => (isPollFailing ? undefined : onReached());
const console = { log: task, warn: task, error: task };
const [backup, charge, sendReport, show, showNewCheckout] = [task, task, task, task, task];
const database = { query: async (_sql: string, _values: readonly unknown[]) => task() };
const order = { id: 42, euros: 5 };
const error: unknown = new NotDone("no-leader", "There is no leader");

export {
  backup,
  charge,
  client,
  cluster,
  cluster as member,
  console,
  counter as bank,
  counter,
  database,
  error,
  holds,
  memberAddress,
  order,
  poll,
  reached,
  sendReport,
  show,
  showNewCheckout,
  simulate,
};
