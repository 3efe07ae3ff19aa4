/** A real member's clock under fake timers that replace `performance.now`. */

import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { systemClock } from "../src/system/clock.ts";

test("the system clock ignores a fake on the performance of node:perf_hooks", () => {
  performance.now = () => 0;
  const now = systemClock().now();
  Reflect.deleteProperty(performance, "now");

  assert.ok(now > 0);
});

test("a stub that was in place during the import doesn't outlast its removal", async () => {
  performance.now = () => 0;
  const fresh = await import(new URL("../src/system/performance.js?again", import.meta.url).href);
  Reflect.deleteProperty(performance, "now");

  assert.ok(fresh.performance.now() > 0);
});
