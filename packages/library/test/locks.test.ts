/** Locks without faults, or with a single one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotDone } from "../src/errors.ts";
import { play, type Scene } from "./recipes-scene.ts";

const ROUND_TRIP_MS = 2;

async function tookMs(scene: Scene, run: () => Promise<unknown>): Promise<number> {
  const begun = scene.now;
  await run();
  return scene.now - begun;
}

test("a free lock takes one round trip, and so does its release", () =>
  play(async (scene) => {
    const { recipes } = scene.open("shop-1");
    let lease: AsyncDisposable | undefined;
    const lockMs = await tookMs(scene, async () => {
      lease = await recipes.lock("order:42");
    });
    assert.equal(lockMs, ROUND_TRIP_MS);
    assert.equal(scene.store.commands, 1, "the lease and the key");
    assert.equal(await tookMs(scene, async () => lease?.[Symbol.asyncDispose]()), ROUND_TRIP_MS);
    assert.equal(scene.store.commands, 2);
    assert.deepEqual(scene.keys, {});
  }));

test("the key is that of etcd's clients: the name, a slash and the lease in hexadecimal", () =>
  play(async (scene) => {
    await scene.open("shop-1").recipes.lock("order:42");
    const [{ lease = 0n } = {}] = scene.items;
    assert.deepEqual(scene.keys, { [`order:42/${lease.toString(16)}`]: "shop-1" });
  }));

test("a client in another language gets its turn, and we wait for it", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const first = await recipes.lock("order:42");
    await scene.store.apply({ kind: "lease-grant", id: 255n, ttl: 60 });
    await scene.put("order:42/ff", "", 255n);
    const second = recipes.lock("order:42");
    await first[Symbol.asyncDispose]();
    await scene.sleep(1000);
    const [oldest] = scene.items.toSorted((a, b) => a.createRevision - b.createRevision);
    assert.equal(oldest?.lease, 255n, "it holds the lock now");
    const waitMs = await tookMs(scene, async () => {
      await scene.delete("order:42/ff");
      await second;
    });
    assert.equal(waitMs, 1 + ROUND_TRIP_MS);
  }));

test("first come, first served; a release wakes only the next one", () =>
  play(async (scene) => {
    const order: number[] = [];
    const tokens: number[] = [];
    const members = Array.from({ length: 20 }, () => scene.open());
    const all = members.map(async ({ recipes }, at) => {
      await scene.sleep(at);
      await using lock = await recipes.lock("order:42");
      order.push(at);
      tokens.push(lock.token);
      await scene.sleep(100);
    });
    await Promise.all(all);
    assert.deepEqual(order, [...members.keys()]);
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
    );
    assert.deepEqual(
      members.map(({ port }) => port.ranges),
      members.map((_, at) => (at === 0 ? 0 : 1)),
      "each looks at the queue once more, when it is its turn",
    );
  }));

test("who gives up leaves no key, and those after him still wait for the holder", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const holder = await recipes.lock("order:42");
    const patience = new AbortController();
    const second = recipes.lock("order:42", { signal: patience.signal });
    const third = recipes.lock("order:42");
    await scene.sleep(10);
    patience.abort();
    await assert.rejects(second, { code: "NOT_DONE", reason: "lease-ended", message: /given up/ });
    await scene.sleep(10);
    assert.equal(Object.keys(scene.keys).length, 2);
    await holder[Symbol.asyncDispose]();
    await third;
  }));

test("a lock whose request got no answer is free again after its time to live", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const request = recipes.lock("order:42");
    await scene.sleep(0.5);
    port.link.cutUntil = scene.now + 9000;
    await assert.rejects(
      request,
      (error) => error instanceof NotDone && /answer/.test(error.message),
    );
    assert.equal(Object.keys(scene.keys).length, 1, "it was carried out");
    const waitMs = await tookMs(scene, () => scene.open().recipes.lock("order:42"));
    assert.ok(waitMs < 10_000, `waited ${waitMs} ms`);
  }));

for (const [what, sentAt] of [
  ["grant", 0],
  ["renewal", 2400],
] as const) {
  test(`locks-1 locks-2 a lease of 10 s is relied on for 7.2 s from when its ${what} was sent`, () =>
    play(async (scene) => {
      const { recipes, port } = scene.open();
      const begun = scene.now;
      const request = recipes.lock("order:42", { ttlMs: 10_000 });
      // The answer takes two seconds, and is the last one.
      await scene.sleep(sentAt + 0.5);
      port.link.cutUntil = scene.now + 2000;
      await scene.sleep(100);
      port.link.cutUntil = Number.POSITIVE_INFINITY;
      const lease = await request;
      await scene.sleep(begun + sentAt + 7199 - scene.now);
      assert.equal(lease.signal.aborted, false);
      await scene.sleep(2);
      assert.equal(lease.signal.aborted, true);
    }));
}

for (const [ttlMs, outageMs] of [
  [5000, 2700],
  [8000, 4300],
] as const) {
  test(`locks-13 a lease of ${ttlMs} ms outlasts ${outageMs} ms without a leader, whenever they begin`, () =>
    play(async (scene) => {
      const { recipes } = scene.open();
      for (let afterMs = 0; afterMs < 2000; afterMs += 130) {
        await using lock = await recipes.lock("order:42", { ttlMs });
        await scene.sleep(afterMs);
        scene.store.isLed = false;
        await scene.sleep(outageMs);
        scene.store.isLed = true;
        await scene.sleep(ttlMs);
        assert.equal(lock.signal.aborted, false, `after ${afterMs} ms`);
      }
    }));
}

test("a machine that sleeps while it waits for the answer knows how old its lease is", () =>
  play(async (scene) => {
    const member = scene.open();
    const { process, clock, port } = member;
    const request = member.recipes.lock("order:42", { ttlMs: 5000 });
    await scene.sleep(0.5);
    port.link.cutUntil = scene.now + 4600;
    await scene.sleep(100);
    process.pause();
    clock.drift(-999_999);
    await scene.sleep(3200);
    clock.drift(0);
    process.resume();
    // Later the wall clock is set back. It doesn't show any more how long the machine slept.
    await scene.sleep(500);
    member.dateOffsetMs -= 3200;
    // The answer still arrives, but nothing that is sent from now on.
    port.link.cutUntil = Number.POSITIVE_INFINITY;

    const answer = await request.then(
      ({ signal }) => signal,
      ({ code }) => code,
    );
    await scene.open().recipes.lock("order:42");
    assert.ok(answer === "NOT_DONE" || answer.aborted, "two hold the lock");
  }));

test("the holder learns it when an operator frees the lock, also with its whole queue", () =>
  play(async (scene) => {
    const holder = await scene.open().recipes.lock("order:42");
    const waiting = scene.open().recipes.lock("order:42");
    await scene.sleep(10);
    for (const key of Object.keys(scene.keys)) void scene.delete(key);
    await assert.rejects(waiting, { code: "NOT_DONE", message: /ended in the store/ });
    await scene.sleep(3000);
    assert.equal(holder.signal.aborted, true);
    assert.match(String(holder.signal.reason), /"order:42" was ended in the store/);
  }));

test("keys below the name that belong to something else don't take part", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    for (const key of ["a/1", "a/2", "a/3", "a/0"]) await scene.put(key, "1");
    await recipes.lock("a/b");
    const first = await recipes.lock("a");
    const second = recipes.lock("a");
    await scene.sleep(10);
    await first[Symbol.asyncDispose]();
    await second;
  }));

test("releasing twice is one release; without the cluster it ends, too", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const lock = await recipes.lock("order:42");
    await Promise.all([lock[Symbol.asyncDispose](), lock[Symbol.asyncDispose]()]);
    await lock[Symbol.asyncDispose]();
    assert.equal(scene.store.commands, 2);
    assert.match(String(lock.signal.reason), /LeaseEnded: The lease on "order:42" was released/);
    const other = await recipes.lock("order:42");
    port.link.cutUntil = Number.POSITIVE_INFINITY;
    await other[Symbol.asyncDispose]();
  }));

test("a wrong name or time to live is refused with a sentence that names it", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const messages: string[] = [];
    const note = (error: Error) => messages.push(error.message);
    await recipes.lock("").catch(note);
    await recipes.lock("orders/").catch(note);
    await recipes.lock(undefined as unknown as string).catch(note);
    await recipes.lock("order:42", { ttlMs: 1000 }).catch(note);
    await recipes.lock("order:42", { ttlMs: Number.NaN }).catch(note);
    assert.deepEqual(messages, [
      'name: must be text that doesn\'t end with a slash, got ""',
      'name: must be text that doesn\'t end with a slash, got "orders/"',
      "name: must be text that doesn't end with a slash, got undefined",
      "ttlMs: must be from 5000 to 86400000 (a day), got 1000",
      "ttlMs: must be from 5000 to 86400000 (a day), got NaN",
    ]);
    assert.throws(() => recipes.lead("orders/"), { code: "RAFT_CONFIG" });
  }));

test("closing releases what is held and what waits", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const lock = await recipes.lock("order:42");
    const waiting = assert.rejects(recipes.lock("order:42"), { code: "NOT_DONE" });
    await scene.sleep(10);
    await recipes.close();
    await waiting;
    assert.equal(lock.signal.aborted, true);
    assert.deepEqual(scene.keys, {});
  }));
