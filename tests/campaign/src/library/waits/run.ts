/** A run of the recipe `waits`: watches of queries and keys with a TTL, with and without faults. */

import type { RunFigures } from "@holdfast/sim";
import { Floor } from "./floor.ts";
import { expiringKeys } from "./ttls.ts";
import { crowd, loneWatch, restlessLoops, worker } from "./watches.ts";

export class WaitsRun extends Floor {
  get figures(): Partial<RunFigures> {
    return { faults: this.faults };
  }

  async play(): Promise<void> {
    const { dice } = this;
    await this.settle();
    await loneWatch(this, this.callers[0]);
    await this.world.clock.sleep(500);
    const loops = this.callers.map((program) => restlessLoops(this, program));
    await Promise.all([...loops, this.#healthyKeys()]);
    for (const isShared of [true, false]) await crowd(this, dice.pick(this.callers), isShared);
    await Promise.all(this.callers.map(({ cluster }) => cluster.map("faulty")));
    await Promise.all([
      expiringKeys(this, { prefix: "faulty", bulk: 10, ttlMsMax: 6000, isOnTime: () => true }),
      ...this.callers.map((program) => worker(this, program, dice.chance(40))),
      this.fault().then(() => this.fault()),
    ]);
    this.world.end();
  }

  /** In some runs, the members act as they do beside a member of version 0.5. */
  async #healthyKeys(): Promise<void> {
    let isMixed = this.dice.chance(30);
    for (const { member } of this.world.members) {
      const replica = member.parts?.replica;
      if (replica === undefined || !isMixed) continue;
      const status = replica.status.bind(replica);
      replica.status = () => (isMixed ? { ...status(), format: 5 } : status());
      replica.formatStatus = replica.status;
    }
    await expiringKeys(this, {
      prefix: "healthy",
      bulk: this.dice.chance(15) ? 500 : 20,
      ttlMsMax: this.dice.chance(15) ? 40_000 : 4000,
      isOnTime: (ttlMs, lateMs) =>
        lateMs <= Math.max(500, 0.02 * ttlMs) ||
        this.judge.excuses("ttl-beside-old-member", isMixed && lateMs <= 3000 + 0.05 * ttlMs),
    });
    isMixed = false;
  }
}
