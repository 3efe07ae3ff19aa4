/**
 * What an empty directory waits for, in words, once members of a cluster have answered it. It
 * advises a command only if waiting won't help.
 */

import type { Index, NodeId } from "@holdfast/raft";
import type { Verdict } from "../basics/verdict.ts";

/** What members answer to a node that is new, the most important first. */
const WAITS = ["unproven", "name-in-use", "other-address", "unknown-name", "joining"] as const;

/** No member; the receiver; a place that waits for a directory; another directory. */
export const RECORDS = ["none", "own", "vacant", "other"] as const;

/** What the configuration of a member has under the number of the node that it answers. */
export interface Listing {
  readonly record: (typeof RECORDS)[number];
  /** The entry with that configuration. */
  readonly index: Index;
  /** The member leads, or hears its leader and has what that one has committed. */
  readonly isCurrent: boolean;
}

/** The answer of a member. */
export interface Reply {
  readonly verdict: (typeof WAITS)[number];
  readonly listing: Listing | undefined;
}

/** Why a directory gets no place by itself, and what to do about it (identity-18). */
export function unprovenText(number: NodeId): string {
  return (
    "gets no place by itself, because auth is enabled and the members connect by plain TCP: " +
    "give all of them a HOLDFAST_SECRET that doesn't begin with none, or have root remove any " +
    `old member ${number} and add the new one`
  );
}

export function isWait(verdict: Verdict): verdict is Reply["verdict"] {
  return WAITS.some((wait) => wait === verdict);
}

/** The reply to go by: one of the members that know the newest configuration. */
export function weightiest(replies: readonly Reply[]): Reply | undefined {
  const rank = ({ listing }: Reply): number => Number(listing?.isCurrent ?? true);
  const index = ({ listing }: Reply): number => listing?.index ?? 0;
  const place = ({ verdict }: Reply): number => WAITS.indexOf(verdict);
  return replies.toSorted(
    (a, b) => rank(b) - rank(a) || index(b) - index(a) || place(a) - place(b),
  )[0];
}

/** The predicate of a sentence. `mayBeLost`: there are signs that no majority is left. */
export function waitText({ verdict, listing }: Reply, number: NodeId, mayBeLost: boolean): string {
  if (verdict === "unproven") return `is new, and ${unprovenText(number)}`;
  if (verdict === "name-in-use") {
    return (
      `is new, but member ${number} was heard a short time ago with another directory: start it ` +
      "with that one, or wait a minute after it has stopped"
    );
  }
  const replaces = `is new, and takes the place of the old member ${number} once the leader has reached it`;
  if (listing?.isCurrent === false) {
    // Such a member may have missed the change that made a place for this node.
    return mayBeLost && listing.record === "other"
      ? `${replaces}; if a majority of the disks is lost, see \`holdfast recover\``
      : "is new, and waits for its cluster: no member that answers is up to date with a leader";
  }
  if (verdict === "unknown-name") {
    return `is new, and the cluster has no member ${number}: run \`holdfast member add\``;
  }
  if (verdict === "joining") {
    const joins = "is new, and joins its cluster once the leader has reached it";
    return `${listing?.record === "other" ? replaces : joins}: it only has to wait`;
  }
  // The address may only be spelled differently.
  return listing?.record === "vacant"
    ? "is new, and waits for the leader to reach it at the address in `holdfast member list`"
    : `is new, and the cluster knows member ${number} at another address: start it there, ` +
        `or run \`holdfast member replace ${number} --at ADDRESS\` with its new address`;
}

/**
 * The predicate for a node whose address the cluster has added under another number. The settings
 * of etcd have no number, so with those the node must be told to ask the cluster for it.
 */
export function otherNumberText(own: NodeId, added: NodeId, hasEtcdSettings: boolean): string {
  const remedy = hasEtcdSettings
    ? "--initial-cluster-state=existing"
    : `the id ${added} (--id or HOLDFAST_ID), also in its list of members`;
  return (
    `is new, but the cluster has added its address as member ${added}, not as member ${own}: ` +
    `empty its directory, and restart it with ${remedy}`
  );
}
