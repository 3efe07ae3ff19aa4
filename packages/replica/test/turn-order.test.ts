/** What other nodes wait for comes first in a turn. Only latency depends on this order. */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { Probe } from "@holdfast/replica";
import { Driver } from "../src/driver/driver.ts";
import { inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

test("a leader's entries leave for both followers before it writes them itself", async () => {
  const steps = new Map<number, string[]>([1, 2, 3].map((id) => [id, []]));
  const probe = (id: number): Probe => ({ writing: () => steps.get(id)?.push("write") });
  await inCluster({ probe }, async (cluster) => {
    const attach = cluster.network.attach.bind(cluster.network);
    cluster.network.attach = (id) =>
      Object.assign(attach(id), {
        flushLane: (_to: number, lane: string) => steps.get(id)?.push(`flush ${lane}`),
      });
    await cluster.startAll();
    const leader = await cluster.leader();
    await cluster.replica(leader).propose(bytes("first"));
    await cluster.until("that all have applied it", () => {
      const applied = [1, 2, 3].map((id) => cluster.replica(id).status().applied);
      return new Set(applied).size === 1;
    });
    steps.set(leader, []);

    await cluster.replica(leader).propose(bytes("second"));

    assert.deepEqual(steps.get(leader)?.slice(0, 3), ["flush append", "flush append", "write"]);
  });
});

test("a follower takes no turn just because its write is durable", async () => {
  const steps: string[] = [];
  const probe = (id: number): Probe => ({
    durable: () => steps.push(`durable ${id}`),
    sending: ({ kind }) => steps.push(kind),
  });
  await inCluster({ probe }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const { clock } = cluster;
    await new Promise<void>((resolve) => clock.setTimer(2000, resolve));
    const { requestTurn } = Driver.prototype;
    const spy = mock.method(Driver.prototype, "requestTurn", function (this: Driver) {
      steps.push("turn");
      requestTurn.call(this);
    });
    steps.length = 0;

    await cluster
      .replica(leader)
      .propose(bytes("lone"))
      .finally(() => spy.mock.restore());

    const at = steps.findIndex((one) => one.startsWith("durable") && one !== `durable ${leader}`);
    assert.equal(steps[at + 1], "append-response", steps.join());
  });
});

test("a forwarded command leaves first for the follower that waits for it", async () => {
  let flushed: number[] = [];
  const probe = (): Probe => ({
    received: ({ kind }) => {
      if (kind === "forward-request") flushed = [];
    },
  });
  await inCluster({ probe }, async (cluster) => {
    const attach = cluster.network.attach.bind(cluster.network);
    cluster.network.attach = (id) =>
      Object.assign(attach(id), { flushLane: (to: number) => flushed.push(to) });
    await cluster.startAll();
    const leader = await cluster.leader();

    for (const follower of [1, 2, 3].filter((id) => id !== leader)) {
      for (const text of ["one", "two"]) await cluster.replica(follower).propose(bytes(text));
      assert.equal(flushed.filter((to) => to !== leader)[0], follower);
    }
  });
});
