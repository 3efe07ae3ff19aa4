/** A run of the recipe `runs`: one thing that goes wrong with the runs of a schedule. */

import type { RunFigures } from "@holdfast/sim";
import { PATIENT } from "../operators/site.ts";
import { cancellation, failures, timeLimit } from "./attempts.ts";
import { Crew } from "./crew.ts";
import { olderVersion, secondRollout } from "./releases.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [olderVersion, failures, timeLimit, cancellation, secondRollout];

export class RunsRun extends Crew {
  get figures(): Partial<RunFigures> {
    return { faults: this.faults };
  }

  async play(): Promise<void> {
    const { world } = this;
    for (const host of world.hosts) world.start(host);
    await this.until(
      "runs: all processes open",
      () => world.programs.length === world.hosts.length,
    );
    await Promise.all(world.programs.map(({ cluster }) => cluster.kv.put("ready", "", PATIENT)));
    await (EPISODES[Number(world.plan.seed) % EPISODES.length] ?? failures)(this);
    world.end();
  }
}
