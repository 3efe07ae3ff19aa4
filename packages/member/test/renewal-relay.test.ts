/** The third route of a renewal: a member other than the leader proposes and applies it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { KEYS, swap, withCached } from "./cache-scene.ts";

test("cache-8 a third member renews a lock if the slow leader can't foresee its fate", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { leader } = all.at(1).replica.status();
    const healthy = all.at((leader % 3) + 1);
    all.slowDown(leader, 4000);
    const lock = await all.at(leader).cluster.lock("held", { ttlMs: 5000 });

    for (const key of KEYS.slice(0, 4)) await swap(healthy, key);
    // Only applying this entry shows that it spares the lock.
    await healthy.cluster.kv.delete({ prefix: "h" });
    await clock.sleep(20_000);

    assert.equal(lock.signal.aborted, false);
  }));
