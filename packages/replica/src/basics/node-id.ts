/**
 * Node ids. The founders of a cluster have the small numbers that people give them. A directory
 * that joins later gets an id that no node ever had (identity-1).
 */

import type { NodeId } from "@holdfast/raft";

/** The numbers that people give to nodes are below this. */
export const NUMBER_LIMIT = 4096;
export const NUMBER_RULE: string = `must be a whole number from 1 to ${NUMBER_LIMIT - 1}`;
/** Ids of directories that joined later begin here. */
export const JOINED_ID_MIN: NodeId = 2 ** 32;

/**
 * The id of a directory that joins a founded cluster. It is as random as `storeId`, and ends with
 * `number`, so that people needn't see the rest.
 */
export function joinedId(number: NodeId, storeId: number): NodeId {
  return storeId - (storeId % NUMBER_LIMIT) + (number % NUMBER_LIMIT);
}

/** The number that people know this node by: its key in the option `peers`. */
export function numberOf(id: NodeId): NodeId {
  return id < JOINED_ID_MIN ? id : id % NUMBER_LIMIT;
}

/** In ascending order. */
export function numbersOf(ids: readonly NodeId[]): readonly NodeId[] {
  return ids.map(numberOf).sort((a, b) => a - b);
}

/** Whether people can use this as the number of a member. */
export function isNumber(id: number): boolean {
  return Number.isSafeInteger(id) && id > 0 && id < NUMBER_LIMIT;
}

/** The name of a node in the configuration. Its replacement gets the same one. */
export function nameOf(number: NodeId): string {
  return `n${number}`;
}
