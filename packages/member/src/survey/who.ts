/** The answer to the call `who`. Layout: docs/internals/member-calls.md. */

import type { NodeId } from "@holdfast/raft";
import { isNumber } from "@holdfast/replica";
import { addressFlaw } from "../basics/address.ts";
import type { Restored } from "../origin/rival-rule.ts";

const STATES = ["starting", "empty", "founding", "member"] as const;

/** What a replica says about itself. */
export interface Who {
  readonly number: number;
  /** The id of its directory in the cluster, or the one that it will have if it joins. */
  readonly id: NodeId;
  /** 0 if its directory is empty. */
  readonly clusterId: number;
  /** Only of an empty directory, and otherwise 0: members recognize each other by it. */
  readonly storeId: number;
  /** The number of its start on this directory. */
  readonly start: number;
  /** A random number of its process, by which a replica recognizes its own answer. */
  readonly token: number;
  /**
   * - `starting`: it is empty, but has not run for long enough to say so (discovery-6).
   * - `empty`: a cluster may be founded with it, or beside it.
   * - `founding`: it is about to found a cluster, or to join one.
   * - `member`: its directory belongs to a cluster.
   */
  readonly state: (typeof STATES)[number];
  /** `host:port`; empty until it has found out. */
  readonly address: string;
  /** The addresses that DNS has last given it. */
  readonly answer: readonly string[];
  /** Its cluster admits no more members. */
  readonly isFull: boolean;
  /** Its cluster admits no replica by itself (identity-18). */
  readonly needsProof?: boolean;
  /** It is empty, and may have a backup to restore, so no empty cluster is founded (restore-5). */
  readonly hasBackups?: boolean;
  readonly restored?: Restored;
  /** When its directory first started, in ms since 1970. Only with a drawn number (votes-12). */
  readonly createdAt?: number | undefined;
  /** Only of an empty directory: the newest format and the release, as in a hello. */
  readonly format?: number;
  readonly release?: Uint8Array | undefined;
}

/** The value comes from the network, and may be anything. */
export function isWho(value: unknown): value is Who {
  const { number, id, clusterId, storeId, start, token, state, address, answer } = Object(value);
  return (
    isNumber(number) &&
    [id, clusterId, storeId, start, token].every((one) => Number.isSafeInteger(one) && one >= 0) &&
    STATES.includes(state) &&
    typeof address === "string" &&
    (address === "" || addressFlaw(address) === undefined) &&
    Array.isArray(answer)
  );
}
