/** Calls that wait for other holders, while the cluster or their own clock fails. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotDone } from "../src/errors.ts";
import type { Recipes } from "../src/handle/recipes.ts";
import type { LockOptions } from "../src/locks/lease-options.ts";
import { type Member, play, type Scene } from "./recipes-scene.ts";

const LONG = { ttlMs: 600_000 };

type Call = (recipes: Recipes, work: () => void, options?: LockOptions) => Promise<unknown>;

const CALLS: Readonly<Record<string, Call>> = {
  lock: (recipes, work, options) => recipes.locked("name", work, options),
  semaphore: (recipes, work, options) => recipes.semaphore("name", 3, options).then(work),
  once: (recipes, work, options) => recipes.once("name", work, options),
};

const TROUBLES: Readonly<Record<string, (scene: Scene, member: Member) => unknown>> = {
  "a minute without a leader": async (scene) => {
    scene.store.isLed = false;
    await scene.sleep(60_000);
    scene.store.isLed = true;
  },
  "a minute without a network": (scene, { port }) => {
    port.link.cutUntil = scene.now + 60_000;
    return scene.sleep(60_000);
  },
  "a pause of a minute": async (scene, { process }) => {
    process.pause();
    await scene.sleep(60_000);
    process.resume();
  },
  "a step of the clock": (_scene, member) => {
    member.dateOffsetMs += 3_600_000;
  },
};

for (const [kind, call] of Object.entries(CALLS)) {
  for (const [trouble, cause] of Object.entries(TROUBLES)) {
    test(`locks-11 a waiting ${kind} outlives ${trouble}`, () =>
      play(async (scene) => {
        const holder = await scene.open().recipes.lock("name", LONG);
        const member = scene.open();
        let runs = 0;
        const waiting = call(member.recipes, () => runs++);
        await scene.sleep(100);
        await cause(scene, member);
        await scene.sleep(1000);
        assert.deepEqual([runs, scene.items.length], [0, 2]);
        await holder.release();
        await waiting;
        assert.equal(runs, 1);
      }));
  }

  test(`locks-11 waitMs, the signal and close end a waiting ${kind} during an outage`, () =>
    play(async (scene) => {
      await scene.open().recipes.lock("name", LONG);
      const { recipes, port } = scene.open();
      const stop = new AbortController();
      const endOf = (options: LockOptions) =>
        call(recipes, () => assert.fail(), options).catch(
          ({ name }) => `${name} at ${Math.round(scene.now / 1000)} s`,
        );
      const ends = [{ waitMs: 30_000 }, { signal: stop.signal }, {}].map(endOf);
      await scene.sleep(100);
      // They learn that their keys are gone, and get no answer when they queue again.
      port.link.cutUntil = scene.now + 20_000;
      const execute = port.execute.bind(port);
      port.execute = (command, options) => {
        if ("grant" in command) port.link.cutUntil = Number.POSITIVE_INFINITY;
        return execute(command, options);
      };
      await scene.sleep(40_000);
      stop.abort();
      await scene.sleep(10_000);
      await recipes.close();
      const expected = ["NotDone at 30 s", "NotDone at 40 s", "NotDone at 50 s"];
      assert.deepEqual(await Promise.all(ends), expected);
    }));
}

test("locks-11 waiters keep their places while the store has their keys", () =>
  play(async (scene) => {
    const holder = await scene.open().recipes.lock("name", LONG);
    const all = [20_000, 5000, 10_000].map((ttlMs) =>
      scene.open().recipes.locked("name", ({ token }) => token - holder.token, { ttlMs }),
    );
    await scene.sleep(100);
    scene.store.isLed = false;
    await scene.sleep(60_000);
    scene.store.isLed = true;
    await holder.release();
    assert.deepEqual(await Promise.all(all), [1, 2, 3]);
  }));

test("locks-11 a waiter whose turn comes in an outage begins with a fresh lease", () =>
  play(async (scene) => {
    const holder = await scene.open().recipes.lock("name", LONG);
    const waiting = scene.open().recipes.lock("name");
    await scene.sleep(100);
    scene.store.isLed = false;
    void holder.release();
    await scene.sleep(60_000);
    scene.store.isLed = true;
    const lease = await waiting;
    assert.equal(lease.token, holder.token + 1);
    await scene.sleep(20_000);
    assert.equal(lease.signal.aborted, false);
  }));

test("locks-11 a job that has waited outlives an outage between its turn and its start", () =>
  play(async (scene) => {
    const holder = await scene.open().recipes.lock("name", LONG);
    const { recipes, port } = scene.open();
    const job = recipes.once("name", () => {});
    await scene.sleep(100);
    const range = port.range.bind(port);
    port.range = (request, options) => {
      if (request.key[0] === 255) {
        port.link.cutUntil = scene.now + 60_000;
        port.range = range;
      }
      return range(request, options);
    };
    await holder.release();
    assert.equal(await job, true);
    assert.ok(scene.now > 60_000);
  }));

test("locks-11 a waiter queues again if its client is overloaded when its turn comes", () =>
  play(async (scene) => {
    const holder = await scene.open().recipes.lock("name", LONG);
    const { recipes, port } = scene.open();
    const waiting = recipes.lock("name");
    await scene.sleep(100);
    port.range = () => Promise.reject(new NotDone("overloaded", "Call less often"));
    await holder.release();
    assert.equal((await waiting).signal.aborted, false);
  }));

for (const [kind, call] of Object.entries(CALLS)) {
  test(`overload-3 a ${kind} fails as overloaded only if it has waitMs`, () =>
    play(async (scene) => {
      const { recipes, port } = scene.open();
      const { execute, range } = port;
      const refuse = () => Promise.reject(new NotDone("overloaded", "The cluster is too slow"));
      Object.assign(port, { execute: refuse, range: refuse });
      let runs = 0;
      const patient = call(recipes, () => runs++);

      await assert.rejects(call(recipes, assert.fail, { waitMs: 1000 }), { reason: "overloaded" });
      await scene.sleep(20_000);
      Object.assign(port, { execute, range });
      await patient;
      assert.equal(runs, 1);
    }));
}

test("overload-3 a lock whose first answer comes after its holding time keeps its lease", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const grants = countGrants(port);
    port.link.cutUntil = 4000;

    const lease = await recipes.lock("name", { ttlMs: 5000 });
    await scene.sleep(10_000);

    assert.deepEqual([grants.count, lease.signal.aborted], [1, false]);
  }));

test("overload-3 lead waits for a slow cluster without asking for another lease", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const grants = countGrants(port);
    port.link.cutUntil = 60_000;

    const term = await recipes.lead("name")[Symbol.asyncIterator]().next();

    assert.deepEqual([grants.count, term.value.signal.aborted], [1, false]);
  }));

function countGrants(port: Member["port"]): { count: number } {
  const grants = { count: 0 };
  const execute = port.execute.bind(port);
  port.execute = (command, options) => {
    if ("grant" in command) grants.count++;
    return execute(command, options);
  };
  return grants;
}
