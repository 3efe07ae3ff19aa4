/**
 * The coarse search: the explorer's second mode. The first mode tries every order of single
 * messages, so it never gets as far as a change of members. This one takes whole exchanges as its
 * moves. See docs/internals/explorer.md.
 */

import { InvariantError } from "@holdfast/raft";
import { newCluster } from "./moves.ts";
import { Player } from "./player.ts";
import { storyOf } from "./story.ts";
import { SystematicSearch } from "./systematic.ts";
import { Walk } from "./walk.ts";

/** All histories up to a cost, or random walks with the seeds from `seed` on. */
export type CoarsePlan =
  | { readonly voters: number; readonly spares: number; readonly cost: number }
  | { readonly seed: number; readonly walks: number };

export interface CoarseReport {
  readonly moves: number;
  /** The highest cost that was searched completely, or the number of walks that have passed. */
  readonly completed: number;
  /** The first violation, and the history that leads to it. */
  readonly finding?: { readonly violation: string; readonly story: readonly string[] };
}

/** Searches until the plan is done, a check fails, or `isOver` returns true. */
export function searchCoarsely(plan: CoarsePlan, isOver: () => boolean): CoarseReport {
  // Solos take most of the time, and walks find more by being many.
  const player = new Player("cost" in plan);
  let completed = 0;
  try {
    if ("cost" in plan) {
      const start = newCluster(plan.voters, plan.spares);
      const search = new SystematicSearch(player, isOver);
      // The cost rises by steps, so that the history that is found is one of the cheapest.
      while (completed < plan.cost && search.run(start, completed + 1)) completed++;
    } else {
      for (; completed < plan.walks && !isOver(); completed++) {
        new Walk(player, plan.seed + completed).run();
      }
    }
    return { moves: player.moves, completed };
  } catch (error) {
    if (!(error instanceof InvariantError)) throw error;
    const finding = { violation: error.message, story: storyOf(player.trail) };
    return { moves: player.moves, completed, finding };
  }
}
