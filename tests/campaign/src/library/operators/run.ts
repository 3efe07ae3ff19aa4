/**
 * A run of the recipe `operators`: one task that is too rare or too large for the random workload.
 * Faults come between its steps, so each step has only one right outcome.
 */

import type { RunFigures } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import { importKeys, largeReads } from "./bulk.ts";
import { changeMembers } from "./members.ts";
import { Site } from "./site.ts";
import { adoption, hugeState, largeState, ownSnapshot } from "./states.ts";

/** Consecutive seeds go through all of them. */
const TASKS = [changeMembers, adoption, largeReads, largeState, importKeys, hugeState, ownSnapshot];

export class OperatorsRun {
  readonly #site: Site;
  readonly #task: (site: Site) => Promise<void>;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge) {
    const seed = Number(plan.seed);
    const task = TASKS[seed % TASKS.length] ?? changeMembers;
    // Every other run of these two tasks has a single member, or values that have left memory.
    const isEven = seed % 2 === 0;
    const members = task === hugeState && isEven ? 1 : 3;
    const cache = task === largeReads && isEven && { cacheBytes: 0 };
    this.#site = new Site({ ...plan, members, ...cache }, scheduler, judge, task === ownSnapshot);
    this.#task = task;
  }

  get figures(): Partial<RunFigures> {
    return { nodes: this.#site.world.plan.members, faults: this.#site.faults };
  }

  async play(): Promise<void> {
    const site = this.#site;
    for (const host of site.world.hosts) site.world.start(host);
    await site.ready();
    await site.work();
    await this.#task(site);
    await site.compare();
    await site.run("sell", [0]);
    await site.compare();
    site.world.end();
  }
}
