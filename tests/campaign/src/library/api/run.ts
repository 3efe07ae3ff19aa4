/** A run of the recipe `api`, for the calls and inputs that the random workload leaves out. */

import type { Setting } from "../checks/checker.ts";
import { Caller } from "./caller.ts";
import { largeItems, manyItems } from "./maps.ts";
import { mistakes } from "./mistakes.ts";
import { names } from "./names.ts";
import { releases } from "./releases.ts";
import { SHELF } from "./shelf.ts";
import { values } from "./values.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [values, mistakes, releases, names, manyItems, largeItems];

export async function playApi(setting: Setting): Promise<void> {
  const caller = new Caller(setting);
  const { cluster } = caller;
  const episode = EPISODES[Number(setting.plan.seed) % EPISODES.length] ?? values;
  cluster.machine = SHELF;
  const members = await cluster.settle();
  // Before that, commands can't set timers, and a state has the format of version 0.1.
  const isAgreed = (): boolean => members.every(({ machine }) => machine.application.agreed);
  await cluster.until("the members agree on a version", isAgreed, cluster.log);
  await episode(caller);
  cluster.world.end();
}
