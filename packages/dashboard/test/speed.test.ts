/** Writes per second, from the test's clients or from the leader. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { percentile, rememberSeconds } from "../src/speed.ts";
import { FakeCluster } from "./fake-cluster.ts";

test("a percentile is the bound of the bucket that holds it", () => {
  const times = [
    [8, 1],
    [2, 60],
    [4, 39],
  ] as const;
  assert.equal(percentile(times, 0.5), 2);
  assert.equal(percentile(times, 0.99), 4);
  assert.equal(percentile(times, 1), 8);
  assert.equal(percentile([], 0.5), null);
});

test("without a test the seconds of the leader are kept", () => {
  const cluster = new FakeCluster(3, 1_700_000_000_000);
  cluster.hasControls = false;
  cluster.run(10_000);
  const first = rememberSeconds(cluster.view(), []);
  assert.equal(first.length, 5);
  cluster.run(3000);
  const later = rememberSeconds(cluster.view(), first);
  assert.equal(later.length, 8);
  assert.equal(later.at(-1)?.halfMs, 3.2);
});

test("seconds of the test go before those of the leader", () => {
  const cluster = new FakeCluster(3, 1_700_000_000_000);
  cluster.run(10_000);
  const view = cluster.view();
  assert.deepEqual(rememberSeconds(view, []), view.test?.seconds);
});
