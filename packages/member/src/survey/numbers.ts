/** The numbers of replicas that find each other by DNS (discovery-1). */

import { NUMBER_LIMIT } from "@holdfast/replica";
import type { Who } from "./who.ts";

/** The numbers of the replicas that found a cluster by themselves. */
export const SEATS: readonly number[] = [1, 2, 3];
/** A replica that the platform doesn't number draws a number from here on. */
export const DRAWN_MIN = 1000;

/** `random` returns 32 random bits. */
export function drawNumber(random: () => number): number {
  return DRAWN_MIN + (random() % (NUMBER_LIMIT - DRAWN_MIN));
}

/**
 * This empty replica has drawn the same number as another one. Start it again, and it draws a new
 * number.
 */
export class NumberTakenError extends Error {
  readonly code = "NUMBER_TAKEN";

  constructor({ number, address }: Who) {
    super(`The replica at ${address} has the number ${number} too: restart this one to draw again`);
    this.name = "NumberTakenError";
  }
}

/**
 * The error if this replica must give up its drawn number. A start draws again by itself, but DNS
 * may show the twin only later, and a running replica can't change its number.
 */
export function numberTaken(own: Who, neighbors: readonly Who[]): Error | undefined {
  if (own.number < DRAWN_MIN || own.state !== "empty") return undefined;
  const twin = neighbors.find(
    ({ number, clusterId, token }) =>
      number === own.number && (clusterId !== 0 || token > own.token),
  );
  return twin && new NumberTakenError(twin);
}
