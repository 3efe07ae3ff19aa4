/**
 * Keeps a run with a worker whose task blocks it for longer than the TTL (schedules-8). In the
 * worker that runs the member, such a task would have stopped the member too, so nobody could have
 * begun it again. Leaving the run to another worker must not make it run twice.
 */

import type { Signal } from "@holdfast/replica";
import type { Platform } from "../recipes/platform.ts";
import { pause } from "../waiting/signals.ts";

/** A lease has more than this left when its holder blocks, even with the shortest TTL. */
const RENEW_MS = 1500;

/** Renews the lease for `runner` whenever that is blocked, until `ended` fires. Never rejects. */
export async function renewWhileBlocked(
  { clock, store, coworker }: Pick<Platform, "clock" | "store" | "coworker">,
  runner: string,
  lease: bigint,
  ended: Signal,
): Promise<void> {
  for (await pause(clock, RENEW_MS, ended); !ended.aborted; await pause(clock, RENEW_MS, ended)) {
    if ((await coworker?.offers?.isBlocked(runner)) !== true) continue;
    // If this renewal fails, the next one may still be in time.
    await store.execute({ kind: "lease-keep-alive", id: lease }, { signal: ended }).catch(() => {});
  }
}
