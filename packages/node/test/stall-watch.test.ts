/** A blocked event loop, a paused process, and clocks that jump: recognized and told apart. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { StallWatch, TICK_MS } from "../src/observing/stall-watch.ts";

class Scene {
  readonly stalls: string[] = [];
  readonly delays: number[] = [];
  readonly #clocks = { now: 0, wallNow: 1e12, cpuMs: 0 };
  readonly #watch = new StallWatch(
    {
      stallMs: 500,
      onStall: ({ kind, text }) => this.stalls.push(`${kind}: ${text}`),
      onDelay: (delayMs) => this.delays.push(delayMs),
    },
    {
      now: () => this.#clocks.now,
      wallNow: () => this.#clocks.wallNow,
      cpuMs: () => this.#clocks.cpuMs,
    },
  );

  /** Lets time pass before the next tick. */
  pass(ms: number, { cpuMs = 1, wallMs = ms }: { cpuMs?: number; wallMs?: number } = {}): void {
    this.#clocks.now += ms;
    this.#clocks.wallNow += wallMs;
    this.#clocks.cpuMs += cpuMs;
    this.#watch.tick();
  }
}

test("fault:machine-slow a callback that blocks the event loop is reported with its duration", () => {
  const scene = new Scene();
  scene.pass(TICK_MS);
  scene.pass(TICK_MS + 400, { cpuMs: 400 });
  scene.pass(TICK_MS + 1300, { cpuMs: 1350 });
  assert.deepEqual(scene.delays, [0, 400, 1300]);
  assert.deepEqual(scene.stalls, [
    "blocked: did nothing else for 1.3 s: something in this process blocked the event loop",
  ]);
});

test("fault:process-pause a process that didn't run is reported as paused", () => {
  const scene = new Scene();
  scene.pass(TICK_MS + 42_000);
  assert.deepEqual(scene.stalls, [
    "paused: didn't run for 42 s: the process was paused, or waited for the disk or a processor",
  ]);
});

test("fault:clock-wrong a suspended machine and a clock that is set are reported as a jump", () => {
  const scene = new Scene();
  // Monotonic clocks stop while a machine is suspended.
  scene.pass(TICK_MS, { wallMs: 3_600_000 });
  scene.pass(TICK_MS, { wallMs: -5000 });
  scene.pass(TICK_MS, { wallMs: TICK_MS + 900 });
  assert.deepEqual(scene.stalls, [
    "clock: found the clock 3600 s ahead: it was set, or the machine was suspended",
    "clock: found the clock set back by 5.1 s",
  ]);
});
