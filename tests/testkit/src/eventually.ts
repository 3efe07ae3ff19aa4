/** Waits for conditions, in tests of real processes and sockets. */

import assert from "node:assert/strict";

/** Longest wait for a condition. Loaded machines are slow, but a hang must end. */
export const WAIT_MAX_MS = 120_000;
/** Many conditions ask several servers, which takes CPU time from other tests. */
const PAUSE_MAX_MS = 100;

/** Waits until `holds` returns true. Fails after two minutes. `everyMs` spaces costly checks. */
export async function eventually(
  what: string,
  holds: () => boolean | Promise<boolean>,
  everyMs?: number,
): Promise<void> {
  const giveUpAt = performance.now() + WAIT_MAX_MS;
  for (let pauseMs = 20; !(await holds()); pauseMs = Math.min(PAUSE_MAX_MS, 1.2 * pauseMs)) {
    assert.ok(performance.now() < giveUpAt, `not within ${WAIT_MAX_MS} ms: ${what}`);
    await sleep(everyMs ?? pauseMs);
  }
}

export async function sleep(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
}
