/** Conformance tests for the `Clock` port, for real and simulated time. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Clock } from "@holdfast/replica";

export interface ClockWorld {
  readonly clock: Clock;
  /** Lets at least `ms` of the clock's time pass, and runs everything that becomes due. */
  advance(ms: number): Promise<void>;
}

const ATTEMPTS_MAX = 100;

/** Registers the suite with node:test. `open` creates a new clock for each test. */
export function clockSuite(name: string, open: () => ClockWorld | Promise<ClockWorld>): void {
  const test = (title: string, body: (world: ClockWorld) => Promise<void>): void => {
    it(title, async () => body(await open()));
  };
  describe(`${name} conforms to the Clock port`, () => {
    passing(test);
    canceling(test);
    turns(test);
  });
}

type Test = (title: string, body: (world: ClockWorld) => Promise<void>) => void;

function passing(test: Test): void {
  test("now() never decreases, and advances with time", async ({ clock, advance }) => {
    const readings = [clock.now()];
    for (let i = 0; i < 5; i++) {
      await advance(4);
      readings.push(clock.now());
    }
    const sorted = readings.toSorted((a, b) => a - b);
    assert.deepEqual(readings, sorted);
    assert.ok((readings[5] ?? 0) - (readings[0] ?? 0) >= 19, `${readings}`);
  });

  test("a timer fires once, when its delay has passed", async ({ clock, advance }) => {
    const begun = clock.now();
    const fired: number[] = [];
    clock.setTimer(30, () => fired.push(clock.now() - begun));
    assert.deepEqual(fired, [], "not at once");
    await advance(10);
    await advance(100);
    assert.equal(fired.length, 1);
    assert.ok((fired[0] ?? 0) >= 29, `after ${fired[0]} ms`);
  });

  test("a delay with a fraction of a millisecond fires at most 1 ms early", async ({
    clock,
    advance,
  }) => {
    const begun = clock.now();
    const fired: number[] = [];
    clock.setTimer(5.9, () => fired.push(clock.now() - begun));
    await advance(50);
    assert.equal(fired.length, 1);
    assert.ok((fired[0] ?? 0) >= 4.9, `after ${fired[0]} ms`);
  });

  test("timers fire in the order of their deadlines", (world) =>
    withoutPause(async () => {
      const { clock } = world;
      const fired: string[] = [];
      const begun = clock.now();
      clock.setTimer(40, () => fired.push("third"));
      clock.setTimer(20, () => fired.push("second"));
      clock.setTimer(0, () => fired.push("first"));
      const tookMs = clock.now() - begun;
      assert.deepEqual([...fired], [], "not at once, even without delay");
      await advanceUntil(world, () => fired.length === 3);
      return { tookMs, check: () => assert.deepEqual(fired, ["first", "second", "third"]) };
    }));
}

function canceling(test: Test): void {
  test("a canceled timer never fires, and canceling again is not an error", async ({
    clock,
    advance,
  }) => {
    const fired: string[] = [];
    const canceled = clock.setTimer(10, () => fired.push("canceled"));
    const kept = clock.setTimer(10, () => fired.push("kept"));
    canceled.cancel();
    canceled.cancel();
    await advance(60);
    kept.cancel();
    assert.deepEqual(fired, ["kept"]);
  });

  test("a timer can be set and canceled by another timer", async (world) => {
    const { clock } = world;
    const fired: string[] = [];
    clock.setTimer(5, () => {
      victim.cancel();
      clock.setTimer(5, () => fired.push("second"));
    });
    const victim = clock.setTimer(40, () => fired.push("victim"));
    await world.advance(120);
    await advanceUntil(world, () => fired.length > 0);
    assert.deepEqual(fired, ["second"]);
  });

  test("a delay that is infinite or longer than 2^31 ms doesn't fire early", async ({
    clock,
    advance,
  }) => {
    const fired: number[] = [];
    const delays = [2 ** 31, 2 ** 33, Number.MAX_SAFE_INTEGER, Number.POSITIVE_INFINITY];
    const timers = delays.map((delay) => clock.setTimer(delay, () => fired.push(delay)));
    await advance(30);
    for (const timer of timers) timer.cancel();
    assert.deepEqual(fired, []);
  });
}

function turns(test: Test): void {
  test("soon() runs callbacks after the caller, in order, and before any timer", (world) =>
    withoutPause(async () => {
      const { clock } = world;
      const ran: string[] = [];
      const begun = clock.now();
      let tookMs = 0;
      clock.setTimer(20, () => ran.push("timer"));
      clock.soon(() => {
        ran.push("first");
        clock.soon(() => {
          ran.push("third");
          tookMs = clock.now() - begun;
        });
      });
      clock.soon(() => ran.push("second"));
      assert.deepEqual([...ran], []);
      await advanceUntil(world, () => ran.length === 4);
      return { tookMs, check: () => assert.deepEqual(ran, ["first", "second", "third", "timer"]) };
    }));
}

async function advanceUntil({ advance }: ClockWorld, isDone: () => boolean): Promise<void> {
  for (let step = 0; step < ATTEMPTS_MAX && !isDone(); step++) await advance(10);
}

/**
 * Checks the first attempt whose steps followed each other at once. A busy machine may pause the
 * process between them, and then timers become due in another order.
 */
async function withoutPause(
  attempt: () => Promise<{ tookMs: number; check: () => void }>,
): Promise<void> {
  for (let nth = 0; nth < ATTEMPTS_MAX; nth++) {
    const { tookMs, check } = await attempt();
    if (tookMs < 15) return check();
  }
  assert.fail("the steps never followed each other at once");
}
