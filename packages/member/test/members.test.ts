/** The handle on a cluster, as members use it: production replicas in virtual time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { HeldLease } from "@holdfast/library";
import { machine, NotDone, Refused } from "@holdfast/library";
import { withMembers } from "./member-scene.ts";

const bank = machine({
  state: () => ({ balances: new Map([["ann", 10]]) }),
  commands: {
    pay({ balances }, { from, euros }: { from: string; euros: number }) {
      const left = (balances.get(from) ?? 0) - euros;
      if (left < 0) throw new Refused(`${from} lacks ${-left} euros`);
      balances.set(from, left);
      return left;
    },
  },
  queries: {
    balance: ({ balances }, name: string) => balances.get(name) ?? 0,
    all: ({ balances }) => balances,
  },
});

test("every member runs commands and answers from the newest state", () =>
  withMembers(async (stage) => {
    const [one, two, three] = (await stage.startAll(bank)).map(({ cluster }) => cluster);

    assert.equal(await one?.do.pay({ from: "ann", euros: 3 }), 7);
    assert.equal(await two?.ask.balance("ann"), 7);
    const all = await three?.ask.all();
    all?.clear();
    assert.equal(await three?.ask.balance("ann"), 7, "callers get copies");

    const refused = { name: "Refused", message: "ann lacks 1 euros", statusCode: 409 };
    await assert.rejects(async () => await two?.do.pay({ from: "ann", euros: 8 }), refused);
  }));

test("a watch yields the answer, and again when it has changed, also after a crash", () =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll(bank);
    const seen: number[] = [];
    const watching = (async () => {
      for await (const balance of one.cluster.watch.balance("ann")) seen.push(balance);
    })();
    await two.cluster.do.pay({ from: "ann", euros: 4 });
    await two.cluster.do.pay({ from: "bob", euros: 0 });
    await stage.crash(3);
    await two.cluster.do.pay({ from: "ann", euros: 1 });
    await stage.clock.sleep(2000);
    assert.equal(seen.at(-1), 5);
    assert.equal(new Set(seen).size, seen.length, "only changes are reported");

    await one.cluster.close();
    await watching;
  }));

test("application-6 a command with a lease is refused once another can hold it", () =>
  withMembers(async (stage) => {
    const [{ cluster: one }, { cluster: two }] = await stage.startAll(bank);

    const lease = await one.lock("till", { ttlMs: 5000 });
    assert.equal(await one.with({ lease }).do.pay({ from: "ann", euros: 1 }), 9);
    // An operator frees the name. The holder hasn't noticed yet.
    const freed = one.kv.delete((lease as HeldLease).key);
    const late = one.with({ lease }).do.pay({ from: "ann", euros: 1 });
    assert.equal(lease.signal.aborted, false);
    await assert.rejects(late, { name: "Refused", message: /not held any more/ });
    assert.equal(await freed, 1);
    await assert.rejects(one.with({ lease }).ask.balance("ann"), { name: "Refused" });
    assert.equal(await two.ask.balance("ann"), 9);

    const next = await one.lock("till");
    await next[Symbol.asyncDispose]();
    const released = one.with({ lease: next }).do.pay({ from: "ann", euros: 1 });
    await assert.rejects(released, { name: "Refused" });
  }));

test("application-3 a new command waits until every member knows it", () =>
  withMembers(async (stage) => {
    const later = machine({
      ...bank,
      version: 2,
      commands: { ...bank.commands, close: ({ balances }, name: string) => balances.delete(name) },
    });
    for (const id of [1, 2]) await stage.start(id, bank);
    const { cluster } = await stage.start(3, later);
    await cluster.do.pay({ from: "ann", euros: 1 });

    const early = {
      name: "NotDone",
      reason: "old-members",
      message: /"close": update members 1 and 2/,
    };
    await assert.rejects(cluster.with({ timeoutMs: 500 }).do.close("ann"), early);

    const waiting = cluster.with({ timeoutMs: 60_000 }).do.close("ann");
    for (const id of [1, 2]) {
      await stage.crash(id);
      const { failures } = await stage.start(id, later);
      await stage.clock.sleep(3000);
      assert.deepEqual(failures, []);
    }
    assert.equal(await waiting, true);
  }));

test("an application is upgraded member by member under load, and taken back", () =>
  withMembers(async (stage) => {
    const cautious = machine({
      ...bank,
      version: 2,
      commands: {
        pay(state, input: { from: string; euros: number }, at) {
          // Members that still run version 1 don't know this rule.
          if (at.version >= 2 && input.euros > 100) throw new Refused("too much");
          return bank.commands.pay(state, input);
        },
      },
    }) as unknown as typeof bank;
    const members = [...(await stage.startAll(bank))];
    let calls = 0;
    let isOver = false;
    const load = async (at: number): Promise<void> => {
      while (!isOver) {
        await members[at]?.cluster.do.pay({ from: "ann", euros: 0 });
        calls++;
        await stage.clock.sleep(20);
      }
    };
    const loads = [load(1), load(2)];
    const change = async (id: number, to: typeof bank): Promise<void> => {
      const before = members[id - 1];
      const after = before?.cluster.close().then(() => stage.start(id, to));
      assert(after !== undefined);
      members[id - 1] = await after;
      await stage.clock.sleep(2000);
    };
    const payMuch = () => members[0]?.cluster.do.pay({ from: "ann", euros: 101 });

    await change(1, cautious);
    await assert.rejects(async () => await payMuch(), { message: "ann lacks 91 euros" });
    await change(1, bank);
    isOver = true;
    await Promise.all(loads);
    assert.ok(calls > 100, `${calls} calls`);
    for (const id of [1, 2, 3]) await change(id, cautious);
    await assert.rejects(async () => await payMuch(), { message: "too much" });
    for (const { failures } of members) assert.deepEqual(failures, []);
  }));

test("a machine can be added to a cluster that had none", () =>
  withMembers(async (stage) => {
    const [, , last] = await stage.startAll();
    await last.cluster.kv.put("color", "red");
    await last.replica.snapshot();
    for (const id of [1, 2, 3]) await stage.crash(id);
    const [, , { cluster }] = await stage.startAll(bank);
    assert.equal(await cluster.ask.balance("ann"), 10);
    assert.equal((await cluster.kv.get("color"))?.value, "red");
  }));

test("people may start the members one after the other: calls wait for them", () =>
  withMembers(async (stage) => {
    const { cluster } = await stage.start(1, bank);
    const early = cluster.do.pay({ from: "ann", euros: 1 });
    const lock = cluster.lock("till");
    await stage.clock.sleep(30_000);
    for (const id of [2, 3]) await stage.start(id, bank);
    assert.equal(await early, 9);
    assert.equal((await lock).signal.aborted, false);
  }));

test("without a majority, a member that holds a lock closes within seconds", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(bank);
    await one.cluster.lock("till");
    for (const id of [2, 3]) await stage.crash(id);
    const started = stage.clock.now();
    await one.cluster.close();
    assert.ok(stage.clock.now() - started < 10_000);
  }));

test("without a majority, calls end in time and say that nothing was done", () =>
  withMembers(async (stage) => {
    const { cluster } = await stage.start(1, bank);
    const started = stage.clock.now();
    const call = cluster.with({ timeoutMs: 700 }).do.pay({ from: "ann", euros: 1 });
    await assert.rejects(
      call,
      (error) => error instanceof NotDone && /^this member knows no leader/.test(`${error.detail}`),
    );
    assert.ok(stage.clock.now() - started < 1000);
    await cluster.close();
    await assert.rejects(cluster.ask.balance("ann"), { name: "NotDone", reason: "closed" });
  }));
