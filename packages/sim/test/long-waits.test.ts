/** The warning for a task that holds a lock and waits long for another. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { testCluster } from "@holdfast/sim";

const ignore = () => {};
const forever = () => new Promise(ignore);

test("two processes that take two locks in opposite order each warn once, after 30 s", async () => {
  await using cluster = await testCluster();
  for (const [first, second] of [
    ["ann", "bob"],
    ["bob", "ann"],
  ] as const) {
    const one = cluster.connect();
    one.lock(first, () => one.kv.put("a", "").then(() => one.lock(second, ignore))).catch(ignore);
  }

  await cluster.advance(29_999);
  assert.equal(cluster.warnings.length, 0);
  await cluster.advance(120_000);

  assert.deepEqual(
    cluster.warnings.map((line) => line.split(": ")[0]),
    [
      'The member holds "ann", and has waited 30 s for "bob", which "process 3" holds',
      'The member holds "bob", and has waited 30 s for "ann", which "process 2" holds',
    ],
  );
});

test("a task that asks for its own lock learns that locks aren't reentrant", async () => {
  await using cluster = await testCluster();
  cluster.lock("ann", () => cluster.lock("ann", ignore)).catch(ignore);
  await cluster.advance(30_000);
  assert.match(cluster.warnings.join(), /holds "ann", .* for "ann", .* aren't reentrant/);
});

test("waiting without another lock, or standing by for a leader, gets no warning", async () => {
  await using cluster = await testCluster();
  const standby = cluster.connect();
  void cluster.lead("poller", forever);
  await Promise.all([cluster.kv.lease(), cluster.lock("ann"), standby.lock("bob")]);
  cluster.lock("ann").catch(ignore);
  void standby.lead("poller", forever);
  standby.lock("ann", { waitMs: 20_000 }).catch(ignore);
  await cluster.advance(1000);
  await cluster.lock("taken after the wait began");

  await cluster.advance(60_000);

  assert.deepEqual(cluster.warnings, []);
});

test("many deadlocks at once get ten warnings", async () => {
  await using cluster = await testCluster();
  for (let at = 0; at < 30; at++) cluster.lock(`${at}`, () => cluster.lock(`${at}`)).catch(ignore);
  await cluster.advance(40_000);
  assert.equal(cluster.warnings.length, 10);
});
