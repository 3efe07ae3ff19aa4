/**
 * The founding record of a cluster: its first nodes, and the directory that each of them started
 * with. Every log begins with this configuration.
 */

import type { Members, NodeId } from "@holdfast/raft";
import { membersOf } from "@holdfast/raft";
import { nameOf } from "../basics/node-id.ts";

/** A node of the new cluster. */
export interface Founder {
  readonly id: NodeId;
  /** The id of its directory. */
  readonly storeId: number;
  /** Where it was reachable; may be empty. */
  readonly address: string;
}

/** The founding record: written once, the same on every node. */
export interface Founding {
  /** Random, below 2^48, so that no two clusters have the same id. */
  readonly clusterId: number;
  /** All voters, sorted by id. */
  readonly founders: readonly Founder[];
  /** @internal Set if a restore or a recovery has founded it, with one founder (restore-1). */
  readonly origin?: Origin;
}

/** @internal The earlier cluster whose state a new one begins with. */
export interface Origin {
  readonly clusterId: number;
  /** The last entry that was taken from it. */
  readonly index: number;
  /** When that was done, in ms since 1970. */
  readonly date: number;
  /** The state is from the directories that were left, and not from a backup. */
  readonly isRecovered?: true;
}

export function founderIds({ founders }: Founding): readonly NodeId[] {
  return founders.map(({ id }) => id);
}

export function foundingMembers(founding: Founding | undefined): Members {
  const founders = founding?.founders ?? [];
  return {
    ...membersOf(founders.map(({ id }) => id)),
    nodes: founders.map(({ id, storeId, address }) => ({ id, storeId, name: nameOf(id), address })),
  };
}

/** Whether the node started with this directory. */
export function isFounder(
  { founders }: Founding,
  { id, storeId }: Pick<Founder, "id" | "storeId">,
): boolean {
  return founders.some((one) => one.id === id && one.storeId === storeId);
}

export function isSameList(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, at) => id === b[at]);
}
