/** `lead` with `retryMs`, on the virtual time of `testCluster`. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { type Lease, NotDone } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";

const MINUTE = 60_000;

function fail(): never {
  throw new TypeError("fetch failed", { cause: new Error("connection refused") });
}

function gapsOf(times: readonly number[]): readonly number[] {
  return times.slice(1).map((time, at) => time - (times[at] ?? 0));
}

test("each error of the task is logged, and the pauses double up to a minute", async () => {
  await using cluster = await testCluster();
  const times: number[] = [];
  const leader = cluster.connect();
  const led = leader.lead("poller", () => times.push(cluster.now()) && fail(), { retryMs: 100 });
  await cluster.advance(5 * MINUTE);
  await leader.close();
  await led;

  assert.ok(times.length > 12);
  for (const [at, gap] of gapsOf(times).entries()) {
    const longest = Math.min(200 * 2 ** at, MINUTE);
    assert.ok(gap >= longest / 2 && gap <= longest, `pause ${at} is ${gap} ms`);
  }
  assert.equal(cluster.warnings.length, times.length);
  assert.match(
    `${cluster.warnings[0]}`,
    /failed as leader of "poller", .* again in 0\.\d+ s: fetch failed \(connection refused\)$/,
  );
});

test("a task that fails with errors of the cluster backs off too, even from retryMs 0", async () => {
  await using cluster = await testCluster();
  let terms = 0;
  const task = () => terms++ >= 0 && Promise.reject(new NotDone("busy", "It is taken"));
  void cluster.lead("poller", task, { retryMs: 0 });
  await cluster.advance(MINUTE);
  assert.ok(terms >= 15 && terms <= 17, `${terms} terms`);
});

test("a term that has lasted a minute starts the pauses over", async () => {
  await using cluster = await testCluster();
  const broken = new EventTarget();
  let terms = 0;
  const task = async () => {
    if (++terms === 6) await once(broken, "error");
    if (terms <= 6) fail();
  };
  void cluster.lead("poller", task, { retryMs: 1000 });
  await cluster.advance(3 * MINUTE);
  assert.equal(terms, 6);
  broken.dispatchEvent(new Event("error"));
  await cluster.advance(0);
  await cluster.advance(2000);
  assert.ok(terms > 6);
});

test("another process leads during the pause, which the signal ends", async () => {
  await using cluster = await testCluster();
  const stop = new AbortController();
  const failing = cluster.lead("poller", fail, { retryMs: 10 * MINUTE, signal: stop.signal });
  await cluster.advance(10);
  const work = ({ signal }: Lease) => once(signal, "abort").then(() => signal.throwIfAborted());
  const other = cluster.connect();
  const working = other.lead("poller", work, { retryMs: 1000 });
  await cluster.advance(10);
  assert.equal((await cluster.holder("poller"))?.holder, "process 2");

  stop.abort();
  await Promise.all([failing, other.close(), working]);
  assert.equal(cluster.warnings.length, 1, "A task that obeys its signal has not failed");
});

test("retryMs must be a time, and needs a task", async () => {
  await using cluster = await testCluster();
  for (const retryMs of [-1, Number.NaN, 3_600_001, "1s" as never]) {
    await assert.rejects(cluster.lead("poller", fail, { retryMs }), { field: "retryMs" });
  }
  assert.throws(() => cluster.lead("poller", { retryMs: 1 } as never), { field: "retryMs" });
});
