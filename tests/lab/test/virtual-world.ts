/** Virtual time for the tests of the suite's parts. */

import { hostPump, Random, Scheduler, type TraceHash, VirtualClock } from "@holdfast/virtual";

export interface World {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly trace: TraceHash;
}

/** Runs `body` in a new world with virtual time. */
export function inVirtualTime<T>(seed: number, body: (world: World) => Promise<T>): Promise<T> {
  const scheduler = new Scheduler({ eventsMax: 5_000_000 });
  const world = {
    clock: new VirtualClock(scheduler),
    random: new Random(seed),
    trace: scheduler.trace,
  };
  return scheduler.run(() => body(world), hostPump);
}
