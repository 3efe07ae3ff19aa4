/** How leases end: by a signal, a release, an operator, and `close`. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { NotDone } from "../src/errors.ts";
import type { Recipes } from "../src/handle/recipes.ts";
import type { Lease } from "../src/locks/lease.ts";
import { fired, play } from "./recipes-scene.ts";

const LONG = { ttlMs: 600_000 };

type Work = (lease: Lease) => Promise<void>;
type Runner = (recipes: Recipes, work: Work, options?: { signal: AbortSignal }) => Promise<unknown>;

const RUNNERS: Readonly<Record<string, Runner>> = {
  "a job": (recipes, work, options) => recipes.once("work", work, options),
  "the task of a lock": (recipes, work, options) => recipes.locked("work", work, options),
  "the body of a loop": async (recipes, work, options) => {
    for await (const term of recipes.lead("work", options)) await work(term);
  },
};

for (const [kind, run] of Object.entries(RUNNERS)) {
  for (const cause of ["the signal in the options", "close"]) {
    test(`locks-6 ${kind} keeps its name while it winds down after ${cause}`, () =>
      play(async (scene) => {
        const { recipes, clock } = scene.open();
        const stop = new AbortController();
        let endedAt = Number.POSITIVE_INFINITY;
        const work: Work = async ({ signal }) => {
          await fired(signal);
          await scene.sleep(25_000);
          endedAt = scene.now;
        };
        const running = run(recipes, work, { signal: stop.signal });
        running.catch(() => {});
        await scene.sleep(100);
        const next = scene.open().recipes.lock("work");
        if (cause === "close") void recipes.close(60_000);
        else stop.abort();
        await next;
        assert.ok(scene.now >= endedAt && scene.now < endedAt + 100, `at ${scene.now} ms`);
        // A job that returns after its signal was interrupted.
        await (kind === "a job" ? assert.rejects(running, { code: "LEASE_ENDED" }) : running);
        await scene.sleep(10);
        assert.equal(clock.timers, 0);
        assert.deepEqual(getEventListeners(stop.signal, "abort"), []);
      }));
  }

  test(`close frees the name after graceMs if ${kind} doesn't end`, () =>
    play(async (scene) => {
      const { recipes, clock } = scene.open();
      void run(recipes, () => new Promise(() => {}));
      await scene.sleep(100);
      await recipes.close(2000);
      assert.equal(Math.round(scene.now / 100), 21);
      assert.deepEqual(scene.keys, {});
      assert.equal(clock.timers, 0);
    }));
}

test("a loop body that never ends loses its name some time after its signal", () =>
  play(async (scene) => {
    const stop = new AbortController();
    const terms = scene.open().recipes.lead("poller", { signal: stop.signal });
    await terms[Symbol.asyncIterator]().next();
    stop.abort();
    await scene.open().recipes.lock("poller");
    assert.ok(scene.now > 30_000 && scene.now < 41_000, `at ${scene.now} ms`);
  }));

test("a lock without a task expires after the signal in its options, and leaves no timer", () =>
  play(async (scene) => {
    const { recipes, clock } = scene.open();
    const stop = new AbortController();
    await recipes.lock("order", { signal: stop.signal });
    stop.abort();
    await scene.open().recipes.lock("order");
    assert.equal(Math.round(scene.now / 1000), 10);
    await scene.sleep(1000);
    assert.equal(clock.timers, 0);
  }));

test("locks-5 close frees a name whose signal has fired before", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const stop = new AbortController();
    await recipes.lock("order", { ...LONG, signal: stop.signal });
    stop.abort();
    await recipes.close();
    assert.deepEqual(scene.keys, {});
  }));

test("close keeps the locks that a task has taken until it has ended", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    let holder: unknown;
    const job = recipes.once("job", async () => {
      const inner = await recipes.lock("inner");
      await fired(inner.signal);
      await scene.sleep(20_000);
      holder = (await recipes.holder("inner"))?.token === inner.token;
    });
    await scene.sleep(100);
    await recipes.close(60_000);
    assert.deepEqual([await job, holder], [true, true]);
  }));

test("nothing is granted once close has begun, and nothing is left", () =>
  play(async (scene) => {
    for (let afterMs = 0; afterMs < 6; afterMs += 0.5) {
      const { recipes, clock } = scene.open();
      let isClosing = false;
      const granted = (): void => assert.ok(!isClosing, `granted after ${afterMs} ms`);
      const calls = () => [
        recipes.lock("a", LONG).then(granted),
        recipes.tryLock("b", LONG).then(granted),
        recipes.locked("c", granted, LONG),
        recipes.once(`d${afterMs}`, granted, LONG),
      ];
      const early = Promise.allSettled(calls());
      await scene.sleep(afterMs);
      isClosing = true;
      const closed = recipes.close();
      for (const end of [...(await Promise.allSettled(calls())), ...(await early)]) {
        if (end.status === "rejected") assert.equal(end.reason.reason, "closed", end.reason);
      }
      await closed;
      assert.deepEqual(
        Object.keys(scene.keys).filter((key) => /^(a|b|c|d[\d.]+)\//.test(key)),
        [],
      );
      assert.equal(clock.timers, 0);
    }
  }));

test("close without the cluster ends, and stops all tries", () =>
  play(async (scene) => {
    const { recipes, port, clock } = scene.open();
    await recipes.lock("order");
    port.link.cutUntil = Number.POSITIVE_INFINITY;
    const loop = recipes.lead("poller")[Symbol.asyncIterator]().next();
    await scene.sleep(5500);
    await recipes.close();
    assert.equal((await loop).done, true);
    assert.equal(Math.round(scene.now / 100), 135);
    assert.equal(clock.timers, 0);
  }));

test("close without a name to free leaves the port only its usual wait for a silent cluster", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    await recipes.locked("order", () => {});
    await scene.sleep(100);
    port.link.cutUntil = Number.POSITIVE_INFINITY;
    assert.equal(Math.round(await recipes.close()), 3000);
  }));

test("locks-5 a grant that arrives after its call has failed is revoked", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    port.link.cutUntil = scene.now + 8000;
    const call = recipes.lock("order", LONG);
    await scene.sleep(1);
    // Later messages overtake it.
    port.link.cutUntil = 0;
    await assert.rejects(call, { name: "NotDone", reason: "no-answer" });
    await scene.sleep(4000);
    assert.deepEqual(scene.store.machine.store.leases.leaseIds(), []);
  }));

test("a job that returns is done, although its signal has fired", () =>
  play(async (scene) => {
    const { recipes, process } = scene.open();
    const stop = new AbortController();
    assert.equal(await recipes.once("a", () => stop.abort(), { signal: stop.signal }), true);
    const blocking = async (lease: Lease): Promise<void> => {
      process.pause();
      await scene.sleep(7500);
      process.resume();
      assert.equal(lease.signal.aborted, true);
    };
    assert.equal(await recipes.once("b", blocking), true);
    for (const name of ["a", "b"]) assert.equal(await recipes.once(name, () => {}), false);
  }));

test("locks-5 the mark of a job outlasts an outage, and comes before the release", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const execute = port.execute.bind(port);
    const job = recipes.once("backup", () => {
      scene.store.isLed = false;
      // Only the mark has to be sent again, so the release could overtake it.
      port.execute = (command, options) =>
        command.kind === "txn" && scene.now < 60_000
          ? Promise.reject(new NotDone("overloaded", "Try again"))
          : execute(command, options);
    });
    await assert.rejects(job, { code: "LEASE_ENDED" });
    assert.ok(scene.now < 8000, `at ${scene.now} ms`);
    await scene.sleep(50_000);
    scene.store.isLed = true;
    assert.equal(await scene.open().recipes.once("backup", () => {}), false);
  }));

test("locks-7 the signal fires at once when the key is deleted, replaced or revoked", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const ways = [
      (key: string) => scene.delete(key),
      (key: string) => scene.put(key, "mine"),
      (_key: string, id: bigint) => scene.store.apply({ kind: "lease-revoke", id }),
    ];
    for (const takeAway of ways) {
      const { signal, token } = await recipes.lock("order", LONG);
      await scene.sleep(1000);
      const id = scene.items.find((kv) => kv.createRevision === token)?.lease ?? 0n;
      await takeAway(`order/${id.toString(16)}`, id);
      await scene.sleep(2);
      assert.match(String(signal.reason), /was ended in the store/);
    }
  }));

test("when the member fails, signals fire and waits end with the reason", () =>
  play(async (scene) => {
    const { recipes, clock } = scene.open();
    const held = await recipes.lock("order");
    const waiting = recipes.lock("order");
    await scene.sleep(10);
    recipes.fail(new Error("The disk is gone"));
    assert.equal(Object(held.signal.reason).detail, "The disk is gone");
    await assert.rejects(waiting, { name: "NotDone", reason: "failed" });
    assert.equal(clock.timers, 0);
  }));
