/** The pauses between attempts. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Backoff, backoffMs } from "../src/backoff.ts";

function firstPauses(nowMs: number): number[] {
  const clock = { now: () => nowMs };
  return Array.from({ length: 1000 }, () => new Backoff(clock, 1000, 60_000).next());
}

describe("a backoff", () => {
  it("doubles its pauses up to the maximum, and starts again after a reset", () => {
    const backoff = new Backoff({ now: () => 0 }, 100, 1000);
    for (let round = 0; round < 100; round++) {
      for (const leastMs of [100, 200, 400, 500, 500]) {
        const pauseMs = backoff.next();
        assert.ok(pauseMs >= leastMs && pauseMs <= 2 * leastMs, `${pauseMs} for ${leastMs}`);
      }
      backoff.reset();
    }
  });

  it("spreads the pauses of callers that fail at the same moment", () => {
    const pauses = firstPauses(5);
    for (let tenth = 10; tenth < 20; tenth++) {
      const count = pauses.filter((ms) => Math.floor(ms / 100) === tenth).length;
      assert.ok(count > 50 && count < 150, `${count} pauses from ${100 * tenth} ms on`);
    }
  });

  it("draws the same pauses only from clocks that show the same time", () => {
    assert.deepEqual(firstPauses(5), firstPauses(5));
    assert.notDeepEqual(firstPauses(5), firstPauses(5.002));
  });

  it("stays within its maximum after any number of failures", () => {
    const clock = { now: () => 0 };
    assert.equal(backoffMs(clock, 0, 1000, 5000), 0);
    assert.ok(backoffMs(clock, 10, 1000, 5000) <= 1000);
  });
});
