/** What becomes of the name of a task that is still working when `close` resolves. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Cluster } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";

const MINUTE = 60_000;
const AT_START = { nextRun: (after: Date) => (+after < 1 ? new Date(1) : null) };

type Start = (cluster: Cluster, task: () => Promise<void>) => unknown;

const STARTS: Readonly<Record<string, Start>> = {
  schedule: (cluster, task) => cluster.schedule("work", AT_START, task),
  once: (cluster, task) => cluster.once("work", task).catch(() => {}),
  lock: (cluster, task) => cluster.lock("work", task),
  lead: (cluster, task) => cluster.lead("work", task),
};

/** A client whose task ignores its signal, and works until `finish` is called. */
async function working(start: Start) {
  const cluster = await testCluster({ date: 0 });
  const client = cluster.connect();
  const finishes: (() => void)[] = [];
  const task = () => new Promise<void>((resolve) => finishes.push(resolve));
  start(client, task);
  await cluster.advance(1);
  const holder = async () => (await cluster.holder("work"))?.holder;
  return { cluster, client, task, finishes, holder };
}

for (const [kind, start] of Object.entries(STARTS)) {
  test(`locks-6 a task of ${kind} that outlasts close keeps its name until it ends`, async () => {
    const { cluster, client, task, finishes, holder } = await working(start);
    await client.close();
    assert.equal(cluster.now(), 5001);
    assert.match(cluster.warnings.join(), /task of "work" still works.* keeps the name.*graceMs/);
    await cluster.advance(kind === "lead" ? 20_000 : MINUTE);
    assert.equal(await holder(), "process 2");

    finishes[0]?.();
    await cluster.advance(0);
    assert.equal(await holder(), undefined);
    start(cluster.connect(), task);
    await cluster.advance(MINUTE);
    const isDone = kind === "schedule" || kind === "once";
    assert.equal(finishes.length, isDone ? 1 : 2);
    await cluster.close();
  });

  test(`a task of ${kind} loses its name after a given graceMs, with a warning`, async () => {
    const { cluster, client, holder } = await working(start);
    await client.close({ graceMs: 2000 });
    assert.equal(await holder(), undefined);
    assert.match(cluster.warnings.join(), /after 2000 ms, and frees the name.*graceMs/);
    await cluster.close();
  });

  test(`the name of a task of ${kind} that outlasts close ends with the process`, async () => {
    const { cluster, client, holder } = await working(start);
    await client.close();
    if (kind !== "lead") client.kill();
    // A leader that never stops must not keep the others from leading.
    await cluster.advance(kind === "lead" ? 36_000 : 11_000);
    assert.equal(await holder(), undefined);
    await cluster.close();
  });
}
