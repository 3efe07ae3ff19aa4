/**
 * Keeps a replica that an operator has restored from serving beside another cluster (restore-3).
 * Users of etcd restore on each member. Here each of them is then a cluster of one, and without a
 * list they never call each other. So a restored replica first waits for the survey.
 *
 * Late answers from DNS do no harm. Of two replicas that each find their own address, the one with
 * the later answer also finds the other. Only an answer that omits a replica can let both serve.
 */

import { RestoredTwiceError } from "@holdfast/replica";
import { type DiscoveringNode, listed } from "@holdfast/replica/internal";
import type { Obstacle } from "./obstacles.ts";
import type { Survey } from "./survey.ts";
import { type Restored, STAGES, type Who } from "./who.ts";

/** For the answer to `who`. */
export function restoredOf({ identity, entrance }: DiscoveringNode): Pick<Who, "restored"> {
  const origin = identity.founding?.origin;
  if (origin === undefined) return {};
  const serving = entrance.isLoneFounder ? "alone" : "grown";
  const stage = entrance.is("held") ? "held" : serving;
  return { restored: { from: origin.clusterId, index: origin.index, stage } };
}

/** The error if this replica must give way to a neighbor that was restored too. */
export function restoredTwice(own: Who, neighbors: readonly Who[]): Error | undefined {
  const { restored, clusterId } = own;
  if (restored === undefined || restored.stage === "grown") return undefined;
  const rivals = neighbors.flatMap(({ restored: other, ...who }) =>
    other?.from === restored.from && who.clusterId !== clusterId ? { ...who, ...other } : [],
  );
  const [best] = rivals.sort(byClaim);
  if (best === undefined || byClaim({ ...restored, clusterId }, best) < 0) return undefined;
  const remedy =
    restored.stage === "held"
      ? `start this one with an empty directory, so that it joins ${listed([best.number])}`
      : "this one has served calls too, so keep a copy of its directory before you start it empty";
  return new RestoredTwiceError(best.number, remedy);
}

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

type Claim = Restored & Pick<Who, "clusterId">;

/** The one to keep first: acknowledged writes count most, and then the newer backup. */
function byClaim(one: Claim, other: Claim): number {
  return (
    STAGES.indexOf(other.stage) - STAGES.indexOf(one.stage) ||
    other.index - one.index ||
    other.clusterId - one.clusterId
  );
}
