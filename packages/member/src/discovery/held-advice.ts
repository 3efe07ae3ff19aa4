/**
 * A replica that an operator has restored must not serve beside another cluster (restore-3).
 * Without a list, restored replicas never call each other, so each is held until the survey has
 * shown who else is there. This file says what such a replica waits for.
 *
 * Late answers from DNS do no harm. Of two replicas that each find their own address, the one with
 * the later answer also finds the other. Only an answer that omits a replica can let both serve.
 */

import type { Survey } from "../survey/survey.ts";
import type { Obstacle } from "./obstacles.ts";

/** What a replica that is held waits for, as the predicate of a sentence. */
export function heldAdvice(survey: Survey, obstacle: Obstacle | undefined): string {
  const { answers, neighbors } = survey;
  const holder = answers.find(({ clusterId }) => clusterId !== 0);
  const taken = holder ? survey.sourceOf(holder) : survey.refusing[0];
  if (taken !== undefined) {
    return (
      `was restored, but the replica at ${taken} has another cluster: restore on one member ` +
      "only, and start all others with empty directories"
    );
  }
  const waits = "was restored, and serves once it knows that all other replicas are empty";
  if (obstacle !== undefined) return `${waits}; it ${obstacle.text}`;
  // Seats that don't find this replica in DNS may be about to found a cluster.
  const unaware = answers.find((one) => !neighbors.includes(one));
  if (unaware === undefined) return "was restored, and is about to serve";
  return `${waits}; DNS has yet to give its address to the one at ${survey.sourceOf(unaware)}`;
}
