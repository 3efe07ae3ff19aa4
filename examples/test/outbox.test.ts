/** The outbox on virtual time, while its receiver fails and its senders are killed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { testCluster } from "holdfast/sim";
import { type Message, runOutbox, type Send, shop } from "../outbox/outbox.ts";

const HOUR = 3_600_000;
const NEVER = new Promise<void>(() => {});

function itemOf({ body }: Message): unknown {
  return (body as { item: unknown }).item;
}

test("messages that fail or hang delay no other, and wait for a person in the end", async () => {
  await using cluster = await testCluster({ machine: shop });
  const sent: unknown[] = [];
  let isRepaired = false;
  void runOutbox(cluster, async (message) => {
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
      void runOutbox(sender, send);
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
    assert.deepEqual([await cluster.ask.next(), await cluster.ask.failed()], [[], []]);
  }
});
