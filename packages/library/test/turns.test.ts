/** Slices of long work leave time for other events. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Turns } from "../src/waiting/turns.ts";

test("Turns: a slice that schedules itself gets one turn in each round of the event loop", () => {
  let now = 0;
  const due: (() => void)[] = [];
  const turns = new Turns({
    now: () => now,
    soon: (run) => void due.push(run),
    setTimer: () => assert.fail(),
  });
  const slice = (): void => {
    now += 0.25;
    turns.schedule(slice);
  };
  turns.schedule(slice);
  for (let round = 1; round <= 3; round++) {
    for (const run of due.splice(0)) run();
    assert.equal(now, round);
  }
});
