/**
 * Keeps a run with a worker whose task blocks it for longer than the TTL (schedules-8). In the
 * worker that runs the member, such a task would have stopped the member too, so nobody could have
 * begun it again. Leaving the run to another worker must not make it run twice.
 */

import type { Signal } from "@holdfast/replica";
import type { Platform } from "../platform.ts";
import { pause } from "../waiting/signals.ts";

/** The time between renewals. Even the shortest lease has more left when its holder blocks. */
const RENEW_MS = 1500;
/**
 * The task may block inside a lock or a `once`, which must not pass to another worker either. A
 * handle's lease ids are consecutive, so those leases follow the lease of the run.
 */
const LATER_LEASES = 256;

/** Renews the run's leases whenever `runner` is blocked, until `ended` fires. Never rejects. */
export async function renewWhileBlocked(
  { clock, store, coworker }: Pick<Platform, "clock" | "store" | "coworker">,
  runner: string,
  lease: bigint,
  ended: Signal,
): Promise<void> {
  const later = [{ id: lease + 1n, count: LATER_LEASES }];
  for (await pause(clock, RENEW_MS, ended); !ended.aborted; await pause(clock, RENEW_MS, ended)) {
    if ((await coworker?.offers?.isBlocked(runner)) !== true) continue;
    // The run's own lease is renewed apart, because access rules may forbid renewing a later one.
    // If a renewal fails, the next one may still be in time.
    await Promise.allSettled([
      store.execute({ kind: "lease-keep-alive", id: lease }, { signal: ended }),
      store.execute({ kind: "lease-renew", runs: later }, { signal: ended }),
    ]);
  }
}
