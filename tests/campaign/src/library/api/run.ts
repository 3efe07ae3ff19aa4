/** A run of the recipe `api`, for the calls and inputs that the random workload leaves out. */

import type { RunFigures } from "@holdfast/sim";
import { largeItems, manyItems } from "./maps.ts";
import { mistakes } from "./mistakes.ts";
import { names } from "./names.ts";
import { releases } from "./releases.ts";
import { Stage } from "./stage.ts";
import { values } from "./values.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [values, mistakes, releases, names, manyItems, largeItems];

export class ApiRun extends Stage {
  get figures(): Partial<RunFigures> {
    return { faults: this.faults };
  }

  async play(): Promise<void> {
    const episode = EPISODES[Number(this.world.plan.seed) % EPISODES.length] ?? values;
    const members = await this.settle();
    // Before that, commands can't set timers, and a state has the format of version 0.1.
    const isAgreed = (): boolean => members.every(({ machine }) => machine.application.agreed);
    await this.until("the members agree on a version", isAgreed);
    await episode(this);
    this.world.end();
  }
}
