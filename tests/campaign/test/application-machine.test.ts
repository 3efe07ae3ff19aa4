/** Declared machines on simulated clusters with faults. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, Refused, simulated } from "@holdfast/library";
import { simulate } from "@holdfast/sim";

interface Account {
  readonly name: string;
  balance: bigint;
  readonly since: Date;
  /** Accounts are also referenced by their friends, so snapshots must keep references. */
  readonly friends: Set<Account>;
}

const NAMES = ["ann", "bob", "eve", "zoë"];

const bank = machine({
  state: () => ({ accounts: new Map<string, Account>(), refusals: Number.NaN, luck: -0 }),
  commands: {
    open(state, name: string, at) {
      if (state.accounts.has(name)) throw new Refused(`${name} has an account`);
      const since = new Date(at.date);
      const account = { name, balance: 100n, since, friends: new Set(state.accounts.values()) };
      state.accounts.set(name, account);
      return account.friends.size;
    },
    pay({ accounts }, { from, to, euros }: { from: string; to: string; euros: bigint }) {
      const [payer, payee] = [accounts.get(from), accounts.get(to)];
      if (payer === undefined || payee === undefined) throw new Refused("There is no such account");
      if (payer.balance < euros) throw new Refused(`${from} has only ${payer.balance}`);
      payer.balance -= euros;
      payee.balance += euros;
      return payer;
    },
    /** Changes an account through the reference of a friend. */
    gift({ accounts }, name: string) {
      for (const friend of accounts.get(name)?.friends ?? []) friend.balance += 1n;
    },
    draw(state, _, at) {
      state.luck = at.random() - at.random();
    },
    forget: ({ accounts }, name: string) => accounts.delete(name),
  },
});

test("a machine of Maps, Sets, dates and shared objects is the same on all nodes", async () => {
  let [commands, restores] = [0, 0];
  for (const seed of [1, 2, 3, 4]) {
    const report = await simulate({
      machine: bank,
      workload: (random) => {
        const [from = "", to = ""] = [0, 0].map(() => NAMES[random.below(NAMES.length)]);
        const others = [{ open: from }, { gift: from }, { draw: undefined }, { forget: from }];
        const pay = { pay: { from, to, euros: BigInt(random.below(60)) } };
        return others[random.below(10)] ?? pay;
      },
      seed,
      durationMs: 5000,
    });
    commands += report.commands;
    restores += report.restores;
  }
  assert.ok(commands > 200 && restores > 3, `${commands} commands, ${restores} restores`);
});

test("simulate finds a refused command that has changed a state that is not atomic", async () => {
  const shop = machine({
    atomic: false,
    state: () => ({ stock: 3, sold: 0 }),
    commands: {
      buy(state, count: number) {
        state.sold += count;
        if (state.stock < state.sold) throw new Refused("Sold out");
        return state.sold;
      },
    },
  });
  const run = simulate({
    machine: shop,
    workload: (random) => ({ buy: random.below(3) }),
    seed: 1,
    shrinkRuns: 0,
  });
  await assert.rejects(run, /Command "buy" refused, but had changed the state: check first/);
});

test("simulate finds a command that depends on something outside", async () => {
  let calls = 0;
  const counter = machine({
    state: () => ({ total: 0 }),
    commands: { add: (state) => (state.total += ++calls) },
  });
  const run = simulate({
    machine: () => simulated(counter),
    workload: () => ({ add: undefined }),
    seed: 1,
    nodes: 3,
    shrinkRuns: 0,
  });
  await assert.rejects(run, { code: "SIM_FAILED" });
});
