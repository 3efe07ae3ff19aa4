/** The time for which `close` waits for a silent cluster. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CloseDeadline } from "../src/waiting/close-deadline.ts";

test("the time for which the process is blocked doesn't count as silence", async () => {
  let now = 0;
  const clock = {
    now: () => now,
    soon: queueMicrotask,
    setTimer(ms: number, run: () => void) {
      // The first timer fires nine seconds late.
      now += now === 0 ? ms + 9000 : ms;
      queueMicrotask(run);
      return { cancel() {} };
    },
  };

  await new CloseDeadline(clock).wait(new Promise(() => {}), { timeoutMs: 60_000 });

  assert.equal(now, 9000 + 3000);
});
