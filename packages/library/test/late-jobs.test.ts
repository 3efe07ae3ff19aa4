/** Jobs whose task blocks its process for longer than the TTL. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, play, type Scene } from "./recipes-scene.ts";

const SHORT = { ttlMs: 5000 };
const TAKEN = { code: "LEASE_ENDED", message: /"report" has run here.* raise ttlMs above 5000$/ };

/** Blocks for 8 s. `meanwhile` runs when the lease has ended. */
async function block(scene: Scene, { process }: Member, meanwhile?: () => unknown): Promise<void> {
  await scene.sleep(100);
  process.pause();
  await scene.sleep(6000);
  await meanwhile?.();
  await scene.sleep(2000);
  process.resume();
}

function report(scene: Scene, member: Member, meanwhile?: () => unknown): Promise<boolean> {
  return member.recipes.once("report", () => block(scene, member, meanwhile), SHORT);
}

function runsElsewhere(scene: Scene, task: () => unknown = () => {}): Promise<boolean> {
  return scene.open("other").recipes.once("report", task);
}

function compact({ store }: Scene): Promise<unknown> {
  return store.apply({ kind: "compact", revision: store.machine.store.revision });
}

test("locks-12 a job that has blocked beyond its TTL is done, and leaves only its mark", () =>
  play(async (scene) => {
    const member = scene.open();
    assert.equal(await report(scene, member, () => assert.deepEqual(scene.keys, {})), true);
    assert.deepEqual(new Set(Object.values(scene.keys)), new Set(['"test #2"']));
    assert.equal(await runsElsewhere(scene), false);
    assert.equal(member.clock.timers, 0);
  }));

test("locks-12 nested names, a waiter that has left before, and a compaction don't count", async () => {
  await play(async (scene) => {
    const job = report(scene, scene.open(), () => scene.open("other").recipes.lock("report/may"));
    await scene.sleep(50);
    const waiter = scene.open("other").recipes.lock("report", { waitMs: 1000 });
    await assert.rejects(waiter, { reason: "busy" });
    assert.equal(await job, true);
  });
  await play(async (scene) => {
    const forget = () => scene.put("a", "b").then(() => compact(scene));
    assert.equal(await report(scene, scene.open(), forget), true);
  });
});

test("locks-12 it isn't done if a waiting worker has taken over, and the error names ttlMs", () =>
  play(async (scene) => {
    const job = report(scene, scene.open());
    await scene.sleep(50);
    const broken = new Error("The disk is full");
    const second = runsElsewhere(scene, () => scene.sleep(9000).then(() => Promise.reject(broken)));
    await assert.rejects(job, TAKEN);
    await assert.rejects(second, broken);
    assert.equal(await runsElsewhere(scene), true);
  }));

const SUCCESSORS: Readonly<Record<string, (scene: Scene) => Promise<unknown>>> = {
  "done the job": runsElsewhere,
  "failed at the job": (scene) => runsElsewhere(scene, () => assert.fail()).catch(() => {}),
  "held the lock": (scene) => scene.open("other").recipes.locked("report", () => {}),
  "done the job, in compacted history": (scene) => runsElsewhere(scene).then(() => compact(scene)),
  "the lock, with the same host and pid": (scene) => scene.open().recipes.lock("report"),
};

for (const [what, takeName] of Object.entries(SUCCESSORS)) {
  test(`locks-12 the caller learns it if another process has ${what}`, () =>
    play(async (scene) => {
      await assert.rejects(
        report(scene, scene.open(), () => takeName(scene)),
        TAKEN,
      );
    }));
}

test("locks-12 other calls of the blocked process don't run the job again", () =>
  play(async (scene) => {
    const member = scene.open();
    const again = (options = {}) => member.recipes.once("report", () => assert.fail(), options);
    const calls: Promise<boolean>[] = [];
    const task = async (): Promise<void> => {
      calls.push(again(SHORT));
      await block(scene, member);
      await scene.sleep(1000);
      calls.push(again());
      await assert.rejects(again({ waitMs: 500 }), { reason: "busy" });
    };
    assert.equal(await member.recipes.once("report", task, SHORT), true);
    assert.deepEqual(await Promise.all(calls), [false, false]);
  }));

test("locks-12 close waits for a task that has lost its lease, and for its mark", () =>
  play(async (scene) => {
    const member = scene.open();
    const task = () => block(scene, member).then(() => scene.sleep(3000));
    const job = member.recipes.once("report", task, SHORT);
    await scene.sleep(9000);
    await member.recipes.close();
    assert.equal(await job, true);
    assert.equal(member.clock.timers, 0);
  }));
