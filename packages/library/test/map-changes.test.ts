/** The steps of large maps: sorting, and condensing the changes of a reader that lags. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { type Change, MapChanges } from "../src/maps/map-changes.ts";
import { Meter, sortInSteps } from "../src/waiting/steps.ts";
import { Turns } from "../src/waiting/turns.ts";

const turns = () =>
  new Turns({ now: () => 0, soon: (run) => void setImmediate(run), setTimer: () => assert.fail() });

test("sorting in steps is stable, and each step compares a bounded number of items", () => {
  const random = new Random(1);
  const items = Array.from({ length: 20_001 }, (_, nth) => ({ nth, rank: random.word() % 500 }));
  let compared = 0;
  const compare = (a: { rank: number }, b: { rank: number }): number => {
    compared++;
    return a.rank - b.rank;
  };
  const steps = sortInSteps(items, compare, new Meter());
  let step = steps.next();
  for (; !step.done; step = steps.next()) {
    assert.ok(compared < 80_000, `${compared} comparisons`);
    compared = 0;
  }
  assert.ok(compared < 80_000, `${compared} comparisons`);
  assert.deepEqual(
    step.value,
    items.toSorted((a, b) => a.rank - b.rank),
  );
});

test("a reader that reads while its changes are condensed arrives at the map", async () => {
  const random = new Random(2);
  const changes = new MapChanges<number>(turns());
  const reader = changes.read()[Symbol.asyncIterator]();
  const [map, copy] = [new Map<string, number>(), new Map<string, number>()];
  let [written, read] = [0, 0];
  const readOne = async (): Promise<boolean> => {
    const { done, value: change } = await reader.next();
    if (done) return false;
    read++;
    if (change.value !== undefined) copy.set(change.key, change.value);
    else assert.ok(copy.delete(change.key), `${change.key} is deleted, but was never seen`);
    return true;
  };
  const change = (): Change<number> => {
    const key = `${random.word() % 2000}`;
    const isNew = !map.has(key);
    const value = isNew || random.chance(1, 2) ? written : undefined;
    written++;
    if (value === undefined) map.delete(key);
    else map.set(key, value);
    return { key, value, isNew, bytes: 2000 };
  };
  for (let batch = 0; batch < 10; batch++) {
    for (const _step of changes.condense(new Meter()))
      for (let nth = 0; nth < 20; nth++) await readOne();
    changes.add(Array.from({ length: 3000 }, change));
  }
  assert.ok(read > 0, "it has read between steps");
  changes.end(undefined);
  while (await readOne());
  assert.deepEqual(copy, map);
  assert.ok(read < written / 2, `${read} of ${written} changes`);
});
