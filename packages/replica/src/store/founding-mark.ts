/**
 * A number that all founders of a cluster must have in common (identity-12). It ends the cluster's
 * id, so an empty directory also recognizes a cluster that was founded with another one.
 */

import { NUMBER_LIMIT } from "../basics/node-id.ts";

/** Marks are below this. */
export const MARK_LIMIT: number = 2 ** 16;

/** Makes a random id one for a cluster with this mark. */
export function markedId(id: number, mark: number | undefined): number {
  return mark === undefined ? id : id - (id % MARK_LIMIT) + mark;
}

/** The list in a hello. The mark counts as one more founder, so other lists differ. */
export function markedList(
  founders: readonly number[],
  mark: number | undefined,
): readonly number[] {
  return mark === undefined ? founders : [...founders, NUMBER_LIMIT + mark];
}
