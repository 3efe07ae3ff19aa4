/** The soak fits the guide's program, and tells growth from the rise and fall of compactions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { levelsOf, type Sample } from "../src/soak/levels.ts";
import { deploy } from "../src/soak/service.ts";
import { Soak } from "../src/soak/soak.ts";

function risen(usage: (at: number) => Partial<Sample>): readonly string[] {
  const level = { id: 1, heap: 20e6, code: 9e6, buffers: 5e6, descriptors: 50, disk: 30e6 };
  const samples = Array.from({ length: 120 }, (_, nth) => ({
    ...level,
    pipes: 23,
    at: nth / 120,
    ...usage(nth / 120),
  }));
  return levelsOf(samples).flatMap(({ text, isLevel }) => (isLevel ? [] : text.split(" ", 1)));
}

test("growth counts if it goes on in the second half", () => {
  assert.deepEqual(
    risen((at) => ({ heap: 10e6 * Math.min(at, 0.5), disk: 8e6 * ((at * 11) % 1) })),
    [],
  );
  assert.deepEqual(
    risen((at) => ({ heap: 2e6 * at, descriptors: 12 * at, disk: 80e6 * at })),
    ["heap", "descriptors", "disk"],
  );
  assert.ok(levelsOf([]).every(({ isLevel }) => !isLevel));
});

test("one spare thread is no growth, but a second one is", () => {
  const withThreads = (count: number) =>
    risen((at) => ({ pipes: at < 0.75 ? 23 : 23 + 4 * count }));
  assert.deepEqual([withThreads(1), withThreads(2)], [[], ["pipes"]]);
});

test("the production example answers every request of a short soak with a rolling restart", async (t) => {
  const instances = await deploy(tmpDir(t), 200);
  t.after(() => Promise.all(instances.map((instance) => instance.kill())));
  await Promise.all(instances.map((instance) => instance.start()));
  const soak = new Soak(instances, 1000, 200);
  const samples: Sample[] = [];
  await soak
    .run((sample) => samples.push(sample))
    .catch(async (error) => {
      await Promise.all(instances.map((instance) => instance.kill()));
      assert.fail([error, ...instances.map(({ lastWords }) => lastWords)].join("\n"));
    });
  assert.equal(soak.restarts, 3);
  assert.ok(samples.some(({ heap, descriptors, disk }) => heap > 0 && descriptors > 0 && disk > 0));
});
