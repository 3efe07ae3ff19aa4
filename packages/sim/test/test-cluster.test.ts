/** `testCluster`, as a user's unit tests call it: with plain `await`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type At, machine, Refused } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";

const DAY_MS = 86_400_000;

const counter = machine({
  state: () => ({ total: 0 }),
  commands: {
    add(state, n: number) {
      if (n < 0) throw new Refused("Not below 0");
      state.total += n;
      return state.total;
    },
    draw: (_state, _input: undefined, at: At) => ({ date: at.date, random: at.random() }),
  },
  queries: { total: (state) => state.total },
});

test("calls resolve by themselves and take no time, also after a real timer", async () => {
  await using cluster = await testCluster({ machine: counter, date: 5000 });
  const other = cluster.connect();
  const totals = other.watch.total()[Symbol.asyncIterator]();
  assert.equal((await totals.next()).value, 0);

  await sleep(1);
  assert.equal(await cluster.do.add(2), 2);
  await assert.rejects(other.do.add(-1), Refused);
  await (await other.map<number>("prices")).set("tea", 3);
  await cluster.lock("order", () => sleep(1));

  assert.equal((await totals.next()).value, 2);
  assert.deepEqual([await other.ask.total(), cluster.peek.total()], [2, 2]);
  assert.equal((await cluster.map("prices")).get("tea"), 3);
  assert.equal(cluster.now(), 5000);
});

test("advance moves the date, and two runs are alike", async () => {
  const run = async (): Promise<{ date: number }> => {
    await using cluster = await testCluster({ machine: counter, date: 0 });
    await Promise.all([cluster.advance(400), cluster.advance(600)]);
    return await cluster.do.draw(undefined);
  };
  const [one, other] = await Promise.all([run(), run()]);
  assert.equal(one.date, 1000);
  assert.deepEqual(one, other);
});

test("a lock lasts while its process lives, and exactly its time to live after a kill", async () => {
  await using cluster = await testCluster();
  const [living, dying] = [cluster.connect(), cluster.connect()];
  const kept = await living.lock("kept");
  await dying.lock("lost", { ttlMs: 5000 });
  const next = cluster.lock("lost");

  dying.kill();
  await dying.close();
  await cluster.advance(4999);
  assert.equal((await cluster.holder("lost"))?.holder, "process 3");
  await cluster.advance(1);
  assert.equal((await cluster.holder("lost"))?.token, (await next).token);

  await cluster.advance(60_000);
  assert.ok(kept.signal instanceof AbortSignal && !kept.signal.aborted);
  await living.close();
  assert.equal(await cluster.holder("kept"), undefined);
  await assert.rejects(living.kv.get("any"), { name: "NotDone", reason: "closed" });
});

test("timers of the machine fire at their time, and one that throws is reported", async () => {
  const alarms = machine({
    state: () => ({ times: [] as number[] }),
    commands: {
      ring({ times }, left: number, at: At) {
        if (left === 0) throw new Error("Worn out");
        times.push(at.time);
        at.schedule("next", { afterMs: 7, command: "ring", input: left - 1 });
      },
    },
    queries: { times: ({ times }) => times },
  });
  await using cluster = await testCluster({ machine: alarms });
  await cluster.do.ring(3);
  await cluster.advance(20);
  assert.deepEqual([cluster.peek.times(), cluster.warnings], [[0, 7, 14], []]);
  await cluster.advance(1);
  assert.match(cluster.warnings.join(), /ran command "ring" .* Worn out/);
});

test("the command of a timer has the date at which it fires", async () => {
  const daily = machine({
    state: () => [] as number[],
    commands: {
      ring(dates, _input, at) {
        dates.push(at.date);
        at.schedule("next", { afterMs: DAY_MS, command: "ring" });
      },
    },
    queries: { last: (dates) => dates.at(-1) },
  });
  await using cluster = await testCluster({ machine: daily });
  await cluster.advance(1234);
  await cluster.do.ring();
  await cluster.advance(2 * DAY_MS);
  assert.equal(cluster.peek.last(), cluster.now());
});

test("a job is remembered for days", async () => {
  await using cluster = await testCluster();
  const job = (): Promise<boolean> => cluster.once("job", () => {}, { rememberMs: 2 * DAY_MS });
  assert.equal(await job(), true);
  await cluster.advance(1.9 * DAY_MS);
  assert.equal(await job(), false);
  await cluster.advance(0.7 * DAY_MS);
  assert.equal(await job(), true);
});

test("a wait ends in advance, and close ends although a task never does", async () => {
  const cluster = await testCluster();
  void cluster.connect().lock("name", () => new Promise(() => {}));
  await cluster.advance(0);
  const waiting = assert.rejects(cluster.lock("name", { waitMs: 100 }), { reason: "busy" });
  await cluster.advance(100);
  await waiting;

  await cluster.close();

  await assert.rejects(cluster.kv.get("any"), { reason: "closed" });
});

test("options and times that can't be used are refused", async () => {
  await assert.rejects(testCluster({ dir: "data" } as object), /dir: unknown option/);
  await assert.rejects(testCluster({ date: Number.NaN }), /date: must be a whole number/);
  await using cluster = await testCluster();
  for (const ms of [-1, Number.NaN, Number.POSITIVE_INFINITY, "5"]) {
    await assert.rejects(cluster.advance(ms as number), { code: "RAFT_CONFIG" });
  }
});

test("activate of a version that the machine lacks fails while the clock stands still", async () => {
  const cluster = await testCluster({ machine: counter });
  for (const handle of [cluster, cluster.connect()])
    await assert.rejects(handle.activate(9), { name: "NotDone", message: /deploy it to member 1/ });
  await cluster.close();
});

test("a long run and a watch that fails as expected leave no warning", async () => {
  const cluster = await testCluster();
  cluster.schedule("sweep", { everyMs: 60_000 }, () => new Promise(() => {}));
  for (const value of "abc") await cluster.kv.put("color", value);
  await cluster.kv.compact();

  await assert.rejects(cluster.kv.watch("color", { revision: 1 }).next(), { reason: "compacted" });
  await cluster.advance(600_000);

  assert.deepEqual(cluster.warnings, []);
  await cluster.close({ graceMs: 0 });
});

test("each of many schedules that fail has its own warning", async () => {
  const cluster = await testCluster();
  const fail = () => Promise.reject(new Error("No database"));
  for (let nth = 0; nth < 30; nth++)
    cluster.schedule(`job ${nth}`, { everyMs: 60_000 }, fail, { attempts: 1 });

  await cluster.advance(60_000);

  assert.equal(cluster.warnings.length, 30);
  await cluster.close();
});

test("a keyed call takes effect once after `Unknown`, until its record expires", async () => {
  await using cluster = await testCluster({ machine: counter });
  const options = { idempotency: { key: "order 1", rememberMs: DAY_MS } };
  cluster.failNext("do.add", "unknown-done");
  await assert.rejects(cluster.with(options).do.add(5), { name: "Unknown" });

  await cluster.advance(DAY_MS - 1000);
  await cluster.restart();
  assert.equal(await cluster.connect().with(options).do.add(5), 5);

  await cluster.advance(2000);
  assert.equal(await cluster.with(options).do.add(5), 10);
});

test("a month passes in few entries, and a timer with a date fires on it", async () => {
  const agenda = machine({
    state: (): number[] => [],
    commands: {
      plan(_fired, _input: undefined, at: At) {
        at.schedule("delay", { afterMs: 30 * DAY_MS, command: "fire" });
        at.schedule("date", { date: new Date(at.date + 20 * DAY_MS), command: "fire" });
      },
      fire: (fired, _input: undefined, at: At) => fired.push(at.date) && at.index,
    },
    queries: { fired: (fired) => fired },
  });
  await using cluster = await testCluster({ machine: agenda, date: 0 });
  await cluster.do.plan();

  await cluster.advance(31 * DAY_MS);

  assert.deepEqual(cluster.peek.fired(), [20 * DAY_MS, 30 * DAY_MS]);
  assert.ok((await cluster.do.fire()) < 50);
});
