/** `testCluster` restarts, rolls out versions, and makes calls fail. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, NotDone, nextVersion, Refused, Unknown } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";

const bank = machine({
  state: () => ({ total: 0 }),
  commands: {
    add(state, amount: number) {
      if (amount < 0) throw new Refused("Not below 0");
      state.total += amount;
      return state.total;
    },
    addLater(_state, amount: number, at) {
      at.schedule("later", { afterMs: 60_000, command: "add", input: amount });
    },
  },
  queries: { total: (state) => state.total },
});

const inCents = nextVersion(bank, {
  upgrade: (old) => ({ total: old.total * 100 }),
  commands: { clear: (state) => (state.total = 0) },
  queries: { euros: (state) => state.total / 100 },
});

async function unknownOf(call: Promise<unknown>): Promise<Unknown> {
  const error = await call.then(undefined, (thrown: unknown) => thrown);
  assert.ok(error instanceof Unknown, String(error));
  return error;
}

test("a restart keeps the state, the timers and the keys, and takes no time", async () => {
  await using cluster = await testCluster({ machine: bank, date: 0 });
  await cluster.do.add(7);
  await cluster.do.addLater(1);
  await cluster.kv.put("color", "red");
  await cluster.advance(30_000);

  await cluster.restart();

  assert.deepEqual([cluster.peek.total(), cluster.now()], [7, 30_000]);
  assert.equal((await cluster.kv.get("color"))?.value, "red");
  await cluster.advance(30_000);
  assert.equal(await cluster.ask.total(), 8);
  assert.deepEqual([cluster.warnings, cluster.status().trouble], [[], undefined]);
});

test("a restart builds the state again from what the member has stored", async () => {
  let runs = 0;
  const spy = machine({ state: () => ({}), commands: { run: () => void runs++ } });
  await using cluster = await testCluster({ machine: spy });
  await cluster.do.run();

  await cluster.restart();

  // The command has also run in the check for determinism.
  assert.equal(runs, 3);
});

test("calls before and during restarts take effect once, in their order", async () => {
  await using cluster = await testCluster({ machine: bank });
  const other = cluster.connect();

  const all = [other.do.add(1), cluster.restart(), other.do.add(2), cluster.restart()];
  all.push(other.do.add(3));

  assert.deepEqual(await Promise.all(all), [1, undefined, 3, undefined, 6]);
});

test("watches, maps, locks and schedules go on after a restart", async () => {
  await using cluster = await testCluster({ machine: bank });
  const other = cluster.connect();
  const [totals, keys, runs] = [[] as number[], [] as unknown[], [] as number[]];
  void (async () => {
    for await (const total of other.watch.total()) totals.push(total);
  })();
  void (async () => {
    for await (const { key } of other.kv.watch({ prefix: "key" })) keys.push(key);
  })();
  other.schedule("sweep", { everyMs: 60_000 }, () => runs.push(cluster.now()));
  const prices = await other.map<number>("prices");
  const lease = await other.lock("report");
  const waiting = cluster.lock("report");
  await cluster.kv.put("key 1", "");

  await cluster.restart();
  await cluster.do.add(5);
  await cluster.kv.put("key 2", "");
  await (await cluster.map<number>("prices")).set("tea", 3);
  await cluster.advance(120_000);

  assert.deepEqual([totals, keys, runs.length], [[0, 5], ["key 1", "key 2"], 2]);
  assert.deepEqual([prices.get("tea"), lease.signal.aborted], [3, false]);
  await other.close();
  assert.ok((await waiting).token > lease.token);
  assert.deepEqual(cluster.warnings, []);
});

test("rollOut upgrades the state, and gives the cluster the calls of the new version", async () => {
  await using cluster = await testCluster({ machine: bank });
  const oldClient = cluster.connect();
  await cluster.do.add(7);

  const upgraded = await cluster.rollOut(inCents);

  assert.equal<object>(upgraded, cluster);
  assert.equal(upgraded.peek.euros(), 7);
  assert.equal(await oldClient.do.add(50), 750);
  assert.equal(await upgraded.connect().ask.euros(), 7.5);
  await upgraded.restart();
  assert.equal(await upgraded.with({ timeoutMs: 10 }).ask.total(), 750);
  assert.equal(await upgraded.do.clear(), 0);
  assert.deepEqual(cluster.warnings, []);
});

test("a version with manual activation can be rolled back until it is activated", async () => {
  const manual = nextVersion(bank, { activation: "manual", upgrade: () => ({ total: -1 }) });
  await using cluster = await testCluster({ machine: bank });
  await cluster.do.add(7);

  await cluster.rollOut(manual);
  await cluster.rollOut(bank);
  await cluster.rollOut(manual);
  assert.equal(await cluster.ask.total(), 7);
  await cluster.activate(2);

  assert.equal(await cluster.ask.total(), -1);
});

test("a call that only the new version can take waits for its activation", async () => {
  const validate = (value: unknown) => ({ value });
  const types = undefined as { input: string; output: string } | undefined;
  const manual = nextVersion(bank, {
    activation: "manual",
    inputs: { add: { "~standard": { validate, types } } },
    commands: { add: (state, text) => (state.total += text.length) },
  });
  await using cluster = await testCluster({ machine: bank });
  await cluster.do.add(7);
  const next = await cluster.rollOut(manual);

  const calls = [next.do.add("a"), next.connect().do.add("b")];
  await cluster.advance(1000);
  assert.equal(cluster.peek.total(), 7);
  await cluster.activate(2);
  await cluster.advance(1000);

  assert.deepEqual((await Promise.all(calls)).sort(), [8, 9]);
});

test("rollOut rejects if upgrade throws, and the old version keeps running", async () => {
  const broken = nextVersion(bank, {
    upgrade: (old) => (old.total > 0 ? assert.fail("Too rich") : old),
  });
  await using cluster = await testCluster({ machine: bank });
  await cluster.do.add(7);

  await assert.rejects(cluster.rollOut(broken), { name: "Refused", message: /upgrade.*Too rich/ });

  assert.equal(await cluster.do.add(1), 8);
  assert.equal(await (await cluster.rollOut(inCents)).ask.total(), 800);
});

test("rollOut rejects if the member can't start, and the earlier code runs again", async () => {
  await using cluster = await testCluster({ machine: bank });
  await cluster.do.add(7);
  await cluster.rollOut(inCents);

  await assert.rejects(cluster.rollOut(bank), /version 2/);

  assert.equal(await cluster.do.add(1), 701);
});

test("rollOut gives a machine to a cluster that had none", async () => {
  await using cluster = await testCluster();
  await cluster.kv.put("color", "red");

  assert.equal(await (await cluster.rollOut(bank)).do.add(1), 1);
});

test("a command that ends as NotDone has no effect, and only that use of it fails", async () => {
  await using cluster = await testCluster({ machine: bank });
  cluster.failNext("do.add", "not-done");
  cluster.failNext("do.add", "not-done");

  await cluster.do.addLater(1);
  await assert.rejects(cluster.do.add(1), NotDone);
  await assert.rejects(cluster.connect().with({ timeoutMs: 10 }).do.add(1), NotDone);

  assert.equal(await cluster.do.add(5), 5);
});

test("a command ends as Unknown with or without its effect, and outcome says which", async () => {
  await using cluster = await testCluster({ machine: bank });
  cluster.failNext("do.add", "unknown-done");
  cluster.failNext("do.add", "unknown-not-done");
  cluster.failNext("do.add", "unknown-done");

  const done = await unknownOf(cluster.do.add(5));
  const lost = await unknownOf(cluster.do.add(100));
  const refused = await unknownOf(cluster.do.add(-1));

  assert.equal(cluster.peek.total(), 5);
  assert.equal(await done.outcome(), 5);
  await assert.rejects(lost.outcome(), NotDone);
  await assert.rejects(refused.outcome(), Refused);
});

test("queries, keys, maps and locks fail too, and renewals don't use up a failure", async () => {
  await using cluster = await testCluster({ machine: bank });
  const other = cluster.connect();
  const prices = await other.map<number>("prices");
  await other.map("prices");
  await other.lock("held");
  cluster.failNext("kv.put", "unknown-done");
  cluster.failNext("map.set", "unknown-not-done");
  for (const call of ["ask.total", "kv.get", "lock"] as const) cluster.failNext(call, "not-done");
  await cluster.advance(60_000);

  await unknownOf(other.kv.put("color", "red"));
  await unknownOf(prices.set("tea", 3));
  await assert.rejects(other.ask.total(), NotDone);
  await assert.rejects(other.kv.get("color"), NotDone);
  await assert.rejects(
    other.lock("report", () => assert.fail("The task has run")),
    NotDone,
  );

  assert.deepEqual([(await other.kv.get("color"))?.value, prices.size], ["red", 0]);
});

test("wrong arguments are refused with what would be right", async () => {
  const cluster = await testCluster({ machine: bank });

  // @ts-expect-error: a command is named as it is called.
  assert.throws(() => cluster.failNext("add", "not-done"), /call: must be one of do.add, .*"add"/);
  // @ts-expect-error: the test must say whether the call has taken effect.
  assert.throws(() => cluster.failNext("do.add", "unknown"), /failure: must be one of not-done, /);
  // @ts-expect-error: a query has no effect that could be unknown.
  assert.throws(() => cluster.failNext("ask.total", "unknown-done"), /never ends as Unknown/);
  // @ts-expect-error: it needs a machine.
  await assert.rejects(cluster.rollOut(), /machine: must come from machine\(\)/);
  // @ts-expect-error: it keeps the machine.
  await assert.rejects(cluster.restart(inCents), /pass a new machine to rollOut/);
  await cluster.close();
  await assert.rejects(cluster.restart(), { name: "NotDone", reason: "closed" });
});
