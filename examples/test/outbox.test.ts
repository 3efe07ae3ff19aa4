/** The outbox on virtual time, while its receiver fails and its senders are killed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { testCluster } from "holdfast/sim";
import { type Message, runWorker, type Send, shop } from "../outbox/outbox.ts";

const HOUR = 3_600_000;
const NEVER = new Promise<void>(() => {});

function itemOf({ body }: Message): unknown {
  return (body as { item: unknown }).item;
}

test("messages that fail or hang delay no other, and wait for a person in the end", async () => {
  await using cluster = await testCluster({ machine: shop });
  const sent: unknown[] = [];
  let isRepaired = false;
  void runWorker(cluster, async (message) => {
    const item = itemOf(message);
    if (!isRepaired && item === "hanging") await NEVER;
    if (!isRepaired && item === "bad") throw new Error("It is refused");
    sent.push(item);
  });
  const good = Array.from({ length: 40 }, (_, nth) => nth);
  const bad = Array.from({ length: 20 }, () => "bad");
  const hanging = await cluster.do.order("hanging");
  for (const item of [...bad, ...good]) await cluster.do.order(item);
  await cluster.advance(100);
  assert.deepEqual(sent, good);

  await cluster.advance(HOUR);
  const failed = await cluster.ask.failed();
  assert.deepEqual(
    failed.map(({ attempts, error }) => `${attempts} ${error}`),
    [...bad.map(() => "10 Error: It is refused"), "10 The attempt had no result"],
  );
  isRepaired = true;
  await cluster.do.retry(hanging);
  await cluster.advance(100);
  assert.deepEqual(sent, [...good, "hanging"]);
});

test("workers share the messages, and a late failure doesn't end another worker's attempt", async () => {
  await using cluster = await testCluster({ machine: shop });
  const open: { worker: number; id: string; fail: () => void }[] = [];
  for (const worker of [1, 2, 3]) {
    const send: Send = ({ id }) => new Promise((_, fail) => open.push({ worker, id, fail }));
    void runWorker(cluster.connect(), send, 2);
  }
  for (let nth = 0; nth < 5; nth++) await cluster.do.order(nth);
  await cluster.advance(100);
  assert.equal(new Set(open.map(({ worker }) => worker)).size, 3);
  assert.deepEqual([open.length, new Set(open.map(({ id }) => id)).size], [5, 5]);

  await cluster.advance(14_000);
  assert.equal(open.length, 6);
  open.find(({ id }) => id === open[5]?.id)?.fail();
  await cluster.advance(100);
  assert.deepEqual([open.length, await cluster.ask.failed()], [7, []]);
});

test("the pause between attempts doubles, and a worker ends with its cluster", async () => {
  await using cluster = await testCluster({ machine: shop, date: 0 });
  const [client, seconds] = [cluster.connect(), Array.of<number>()];
  const working = runWorker(client, () => {
    seconds.push(Math.round(cluster.now() / 1000));
    throw new Error("The receiver is down");
  });
  await cluster.do.order("tea");
  await cluster.advance(20_000);
  assert.deepEqual(seconds, [0, 1, 3, 7, 15]);
  await client.close();
  await working;
});

test("every message arrives although senders die, and twice only if one died with it", async () => {
  for (const seed of [1, 2, 3]) {
    await using cluster = await testCluster({ machine: shop });
    const random = new Random(seed);
    const received: string[] = [];
    const unrecorded: string[] = [];
    const startSender = (): void => {
      const sender = cluster.connect();
      let isDead = false;
      const send: Send = async ({ id, attempts }) => {
        if (isDead) return NEVER;
        if (attempts < 4 && random.below(3) === 0) throw new Error("The receiver is down");
        isDead = random.below(10) === 0;
        if (!isDead || random.below(2) === 0) received.push(id);
        if (!isDead) return;
        // Those that it has sent just before may not be recorded either.
        unrecorded.push(...received.slice(-16));
        sender.kill();
        startSender();
      };
      void runWorker(sender, send);
    };
    startSender();
    startSender();

    const ids: string[] = [];
    for (let nth = 0; nth < 40; nth++) {
      ids.push(await cluster.do.order(nth));
      await cluster.advance(random.below(3000));
    }
    await cluster.advance(HOUR / 6);

    assert.ok(unrecorded.length > 0, `seed ${seed}: no sender has died`);
    assert.deepEqual(new Set(received), new Set(ids), `seed ${seed}`);
    const twice = received.filter((id, at) => received.indexOf(id) < at);
    assert.deepEqual(
      twice.filter((id) => !unrecorded.includes(id)),
      [],
      `seed ${seed}`,
    );
    assert.deepEqual([await cluster.ask.hasWork(), await cluster.ask.failed()], [false, []]);
  }
});
