/** What a member says about the locks in its store: ages, blocked queues and lost leases. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { type Command, Store } from "@holdfast/kv";
import { FailureCounts } from "@holdfast/library";
import { LockMonitor } from "../src/inspect/lock-monitor.ts";
import { callMetrics, lockMetrics } from "../src/metrics/work-metrics.ts";

const TERM = 0x1eadn << 48n;
const bytes = (text: string) => new TextEncoder().encode(text);

function scene() {
  let now = 0;
  const [store, warnings] = [new Store({ isLockKey: () => true }), [] as string[]];
  const clock = { now: () => now, setTimer: () => ({ cancel() {} }), soon() {} };
  const monitor = new LockMonitor(store, clock, ({ text, only }) => {
    if (only !== "events") warnings.push(text);
  });
  const apply = (command: Command) => {
    for (let done = store.apply(command, now); done === undefined; ) done = store.resume();
  };
  const enqueue = (name: string, id: bigint, value = `web ${id}`, ttl = 9999) => {
    apply({ kind: "lease-grant", id, ttl });
    apply({
      kind: "put",
      key: bytes(`${name}/${id.toString(16)}`),
      value: bytes(value),
      lease: id,
    });
  };
  const release = (id: bigint) => apply({ kind: "lease-revoke", id });
  const pass = (ms: number) => {
    monitor.scan();
    now += ms;
    monitor.check(true);
  };
  return { monitor, warnings, enqueue, release, pass };
}

test("a lock is blocked after a minute behind one holder, and not while its queue moves", () => {
  const { monitor, warnings, enqueue, release, pass } = scene();
  enqueue("order", 1n);
  pass(100_000);
  for (const id of [2n, 3n, 4n]) enqueue("order", id);
  pass(50_000);
  release(1n);
  pass(50_000);
  assert.deepEqual([monitor.problems(), warnings], [[], []]);

  pass(10_000);
  pass(10_000);

  assert.deepEqual(monitor.counts(), { held: 1, waiters: 2, longestWaitMs: 70_000, lostLeases: 0 });
  assert.deepEqual(
    monitor.ages("or").map(([, , ageMs]) => ageMs),
    [70_000, 120_000, 120_000],
  );
  assert.match(
    String(monitor.problems()[0]?.text),
    /"order" .* by web 2 for at least 70 s, and 2 calls/,
  );
  assert.equal(warnings.length, 0);
  pass(300_000);
  pass(1000);
  assert.equal(warnings.length, 1);
  release(2n);
  assert.deepEqual(monitor.problems(), []);
});

test("a lock is blocked while its callers keep giving up and trying again", () => {
  const { monitor, enqueue, release, pass } = scene();
  enqueue("order", 1n);

  for (let id = 2n; id < 12n; id++) {
    enqueue("order", id);
    pass(5000);
    release(id);
    pass(2000);
  }

  assert.equal(monitor.problems()[0]?.state, "blocked");
  pass(15_000);
  assert.deepEqual(monitor.problems(), []);
});

test("leaders and elections are never blocked, but semaphores and etcd's locks are", () => {
  const { monitor, enqueue, pass } = scene();
  for (const id of [1n, 2n, 3n]) {
    enqueue("lead", TERM + id);
    enqueue("election", 10n + id, "candidate");
    enqueue("mutex", 20n + id, "");
    enqueue("pool", 30n + id, "web 1 permits=2");
  }

  pass(61_000);

  assert.deepEqual(
    monitor.problems().map(({ name }) => name),
    ["mutex", "pool"],
  );
  assert.deepEqual([monitor.counts().held, monitor.counts().waiters], [3, 3]);
});

test("a thousand blocked locks give one line in the log", () => {
  const { warnings, enqueue, pass } = scene();
  for (let id = 2n; id < 2002n; id++) enqueue(`order:${id / 2n}`, id);

  for (let minute = 0; minute < 8; minute++) pass(61_000);

  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /at least 990 more/);
});

test("only a holder's lease counts as lost, and only once", () => {
  const { monitor, enqueue, release, pass } = scene();
  enqueue("order", 1n, "web 1", 5);
  enqueue("order", 2n, "web 2", 5);
  enqueue("own", 3n, "web 3", 5);
  enqueue("released", 4n);
  pass(6000);

  monitor.noteLoss(3n, "own", "web 3");
  release(4n);

  assert.equal(monitor.counts().lostLeases, 2);
  assert.match(String(monitor.problems()[0]?.text), /"order" was lost 0 s ago on web 1/);
  pass(3_600_000);
  assert.deepEqual(monitor.problems(), []);
});

test("the reference lists the metrics of locks and calls", () => {
  const page = readFileSync(
    new URL("../../../../docs/reference/metrics.md", import.meta.url),
    "utf8",
  );
  const text = lockMetrics(scene().monitor.counts()) + callMetrics(new FailureCounts());
  const rows = [...text.matchAll(/^# HELP (\S+) (.*)/gm)].map(
    ([, name, help]) => `| \`${name}\` | ${help} |`,
  );

  assert.deepEqual(/## Locks and calls.*?\n## /s.exec(page)?.[0].match(/^\| `.*/gm), rows);
});
