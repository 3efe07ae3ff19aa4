/**
 * A run of the recipe `operators`: one task that is too rare or too large for the random workload.
 * Faults come between its steps, so each step has only one right outcome.
 */

import type { Setting } from "../checks/checker.ts";
import { importKeys, largeReads } from "./bulk.ts";
import { changeMembers } from "./members.ts";
import { Service } from "./service.ts";
import { adoption, hugeState, largeState, ownSnapshot } from "./states.ts";

/** Consecutive seeds go through all of them. */
const TASKS = [changeMembers, adoption, largeReads, largeState, importKeys, hugeState, ownSnapshot];

export async function playOperators(setting: Setting): Promise<void> {
  const seed = Number(setting.plan.seed);
  const task = TASKS[seed % TASKS.length] ?? changeMembers;
  // Every other run of these two tasks has a single member, or values that have left memory.
  const isEven = seed % 2 === 0;
  const members = task === hugeState && isEven ? 1 : 3;
  const cache = task === largeReads && isEven && { cacheBytes: 0 };
  const plan = { ...setting.plan, members, ...cache };
  const service = new Service({ ...setting, plan }, task === ownSnapshot);
  await service.cluster.settle();
  await service.ready();
  await service.work();
  await task(service);
  await service.compare();
  await service.run("sell", [0]);
  await service.compare();
  service.cluster.world.end();
}
