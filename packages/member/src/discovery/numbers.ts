/** The numbers of replicas that find each other by DNS (discovery-1). */

import { NUMBER_LIMIT } from "@holdfast/replica/internal";

/** The numbers of the replicas that found a cluster by themselves. */
export const SEATS: readonly number[] = [1, 2, 3];
/** A replica that the platform doesn't number draws a number from here on. */
export const DRAWN_MIN = 1000;

/** `random` returns 32 random bits. */
export function drawNumber(random: () => number): number {
  return DRAWN_MIN + (random() % (NUMBER_LIMIT - DRAWN_MIN));
}
