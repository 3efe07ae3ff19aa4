/** The ways to ask for a name: with a task, with a limit, without waiting, as one of several. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { play } from "./recipes-scene.ts";

const BUSY = { name: "NotDone", reason: "busy" };

test("a lock with a task ends like the task, and is free then", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    assert.equal(await recipes.locked("order", async () => Object.keys(scene.keys).length), 1);
    assert.deepEqual(scene.keys, {});
    const broken = new Error("The card was declined");
    await assert.rejects(
      recipes.locked("order", () => Promise.reject(broken)),
      broken,
    );
    assert.deepEqual(scene.keys, {});
  }));

test("waitMs limits the wait, and not the lease", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const held = await recipes.lock("order", { waitMs: 1 });
    const begun = scene.now;
    await assert.rejects(recipes.lock("order", { waitMs: 20_000 }), BUSY);
    assert.equal(scene.now - begun, 20_000);
    await assert.rejects(recipes.once("order", assert.fail as () => void, { waitMs: 50 }), BUSY);
    await scene.sleep(10);
    assert.equal(Object.keys(scene.keys).length, 1);
    const next = recipes.lock("order", { waitMs: 1000 });
    await scene.sleep(500);
    assert.equal(held.signal.aborted, false);
    await held.release();
    await scene.sleep(20_000);
    assert.equal((await next).signal.aborted, false);
  }));

test("tryLock gives a free name to one caller, and writes nothing while it is taken", () =>
  play(async (scene) => {
    const tries = [1, 2, 3].map(() => scene.open().recipes.tryLock("order"));
    assert.deepEqual((await Promise.all(tries)).map(Boolean), [true, false, false]);
    await scene.sleep(10);
    assert.equal(Object.keys(scene.keys).length, 1);
    const { commands } = scene.store;
    const { recipes } = scene.open();
    assert.equal(await recipes.tryLock("order"), undefined);
    await assert.rejects(recipes.lock("order", { waitMs: 0 }), BUSY);
    assert.equal(scene.store.commands, commands);
  }));

test("holder names the first in the queue", () =>
  play(async (scene) => {
    const { recipes } = scene.open("shop 1");
    await recipes.lock("order/nested");
    assert.equal(await recipes.holder("order"), undefined);
    const first = await recipes.semaphore("order", 2);
    const waiting = scene.open("shop 2").recipes.lock("order");
    await scene.sleep(10);
    assert.deepEqual(await recipes.holder("order"), { holder: "shop 1", token: first.token });
    await first.release();
    const { token } = await waiting;
    assert.deepEqual(await recipes.holder("order"), { holder: "shop 2", token });
  }));

test("locks-8 a semaphore admits callers in order, up to the lowest permits of its holders", async () => {
  for (let seed = 1; seed <= 8; seed++) {
    await play(async (scene) => {
      const random = new Random(seed);
      const members = [scene.open(), scene.open(), scene.open()];
      const holders = new Map<number, number>();
      const enteredAt = new Map<number, number>();
      let most = 0;
      const calls = Array.from({ length: 30 }, async (_, nth) => {
        const permits = seed % 2 === 0 ? 4 : 1 + random.below(4);
        await scene.sleep(random.below(100));
        const lease = await members[nth % 3]?.recipes.semaphore("pool", permits);
        assert.ok(lease !== undefined);
        holders.set(lease.token, permits);
        enteredAt.set(lease.token, scene.now);
        assert.ok(holders.size <= Math.min(...holders.values()), `seed ${seed}`);
        most = Math.max(most, holders.size);
        await scene.sleep(50 + random.below(500));
        holders.delete(lease.token);
        await lease.release();
      });
      await Promise.all(calls);
      const times = [...enteredAt].sort(([a], [b]) => a - b).map(([, at]) => at);
      // The news that it is their turn takes a few messages to reach each of them.
      assert.ok(
        times.every((at, nth) => at > (times[nth - 1] ?? 0) - 20),
        `seed ${seed}`,
      );
      if (seed % 2 === 0) assert.equal(most, 4, `seed ${seed}`);
    });
  }
});

test("a release wakes one waiter of a semaphore in each process", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const watch = port.watch.bind(port);
    let wakes = 0;
    port.watch = async function* (request, signal) {
      for await (const batch of watch(request, signal)) {
        wakes++;
        yield batch;
      }
    };
    const calls = Array.from({ length: 50 }, async (_, nth) => {
      const permit = await recipes.semaphore("pool", 5);
      await scene.sleep(100 + 7 * nth);
      await permit.release();
    });
    await Promise.all(calls);
    assert.ok(wakes <= 50, `${wakes} wakes`);
  }));

test("a queue is found among nested names and thousands of other keys", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    for (const name of ["lease/b", "lease/1f", "lease/1f/2"]) await recipes.lock(name);
    await recipes.lease();
    for (let nth = 0; nth < 2500; nth++) await scene.put(`lease/${nth}`, "");
    for (let nth = 0; nth < 10_000; nth++) await scene.put(`lease/item-${nth}`, "");
    const first = await recipes.lock("lease");
    const { ranges } = port;
    assert.equal(await recipes.tryLock("lease"), undefined);
    // Two reads find only other keys among the oldest, and four go through all of them.
    assert.equal(port.ranges - ranges, 2 + 4, "keys that can't be in the queue are skipped");
    await assert.rejects(recipes.lock("lease", { waitMs: 100 }), BUSY);
    const second = recipes.lock("lease");
    await scene.sleep(100);
    await first.release();
    const { token } = await second;
    assert.equal((await recipes.holder("lease"))?.token, token);
  }));

test("one deadline covers all steps of a call", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const calls = [
      { limitMs: 5000, answers: 0, call: () => recipes.lock("a", { ttlMs: 5000 }) },
      { limitMs: 2000, answers: 0, call: () => recipes.lock("b", { waitMs: 2000 }) },
      { limitMs: 5000, answers: 0, call: () => recipes.once("c", () => {}) },
      // The second call for a job begins with a read. Once that is answered, the time starts again.
      { limitMs: 1502 + 5000, answers: 1, call: () => recipes.once("c", () => {}) },
      { limitMs: 5000, answers: 1, call: () => recipes.tryLock("d") },
    ];
    for (const { limitMs, answers, call } of calls) {
      // The first request arrives late, and at most its answer gets through.
      const begun = scene.now;
      port.link.cutUntil = begun + 1500;
      const failed = assert.rejects(call(), { name: "NotDone" });
      await scene.sleep(1500.5 + answers);
      port.link.cutUntil = Number.POSITIVE_INFINITY;
      await failed;
      assert.equal(Math.round(scene.now - begun), limitMs);
    }
  }));
