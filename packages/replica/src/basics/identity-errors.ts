/** Errors about directories that don't fit the node or the cluster. */

import type { Index, NodeId, Term } from "@holdfast/raft";
import { shareClasses } from "@holdfast/raft";
import { numberOf } from "./node-id.ts";

/**
 * The directory, or a file in it, belongs to another member or another cluster. Nothing was
 * modified. Check the path. If the message names only a file of the log, the disk may be failing.
 */
export class StoreIdentityError extends Error {
  readonly code = "STORE_IDENTITY";
  readonly file: string;

  constructor(
    file: string,
    what: "cluster" | "node" | "directory",
    expected: number,
    found: number,
    remedy = "check the path",
  ) {
    const noun = what === "node" ? "member" : what;
    super(`${file} belongs to ${noun} ${found}, not to ${noun} ${expected}: ${remedy}`);
    this.name = "StoreIdentityError";
    this.file = file;
  }
}

/**
 * The file that identifies the directory is damaged. Restore it, or start the member with an empty
 * directory. If the others are running, it then joins again.
 */
export class IdentityDamagedError extends Error {
  readonly code = "IDENTITY_DAMAGED";
  readonly file: string;

  constructor(file: string) {
    super(
      `${file} is damaged: restore it, or start with an empty directory to join again. ` +
        "If no majority is left, keep the directory and run holdfast recover DIR",
    );
    this.name = "IdentityDamagedError";
    this.file = file;
  }
}

/**
 * Another member remembers newer data of this member than its directory holds. The directory is an
 * older copy, or its files were cut short. Put the newest directory back, or start the member with
 * an empty one, so that it joins again.
 */
export class StoreOutdatedError extends Error {
  readonly code = "STORE_OUTDATED";

  constructor(
    reportedBy: NodeId,
    known: { readonly term: Term; readonly index: Index },
    found: { readonly term: Term; readonly index: Index },
  ) {
    super(
      `This directory is an older copy: ${listed([reportedBy])} remembers index ${known.index} ` +
        `in term ${known.term}, but the log ends at index ${found.index} in term ${found.term}: put ` +
        "the newest directory back, or start with an empty one to join again",
    );
    this.name = "StoreOutdatedError";
  }
}

/**
 * This member belongs to a cluster, but it was started with an empty directory and only itself in
 * the list, so it has founded a second one. Start it again, with all members in its list. It then
 * keeps its files with the ending `.lost`, and joins the first cluster. If that cluster knows the
 * member at another address, start it with that address.
 */
export class SecondClusterError extends Error {
  readonly code = "SECOND_CLUSTER";

  /**
   * Without `caller` if files that were set aside earlier keep the node from joining. With
   * `otherAddress` if the caller expects the node there, and so may mean another one.
   */
  constructor(caller: Caller | undefined, otherAddress?: string) {
    super(secondClusterText(caller, otherAddress));
    this.name = "SecondClusterError";
  }
}

/**
 * This member and another one of its deployment were both restored, so each is a cluster of its
 * own, and the other one stays. The message says whose data is newer. Keep a copy of this member's
 * directory, and start it with an empty one.
 */
export class RestoredTwiceError extends Error {
  readonly code = "RESTORED_TWICE";

  constructor(other: NodeId, remedy: string) {
    super(
      `This member and ${listed([other])} were both restored, so each is a cluster of its own. ` +
        `Restore on one member only: ${remedy}`,
    );
    this.name = "RestoredTwiceError";
  }
}

/**
 * This member has data from a restore or a recovery, but the old cluster still works at its
 * addresses. The member keeps its data. To join the old cluster, move the directory away and start
 * the member empty. To use the restored data instead, stop all members of the old cluster, move
 * their directories away, and start this member again before them.
 */
export class OldClusterAliveError extends Error {
  readonly code = "OLD_CLUSTER_ALIVE";

  /** `newer` is a sentence that says which side has newer writes. */
  constructor(clusterId: number, addresses: readonly string[], mayHaveServed: boolean, newer = "") {
    const kept = mayHaveServed ? " (keep it: it may have writes that the old cluster lacks)" : "";
    super(
      `This member has restored or recovered data, but the old cluster ${clusterId} still works ` +
        `at ${addresses.join(", ")}. ${newer && `${newer}. `}` +
        `To join the old cluster, move this directory away${kept} ` +
        "and start this member empty. To use the restored data instead, stop the old cluster, " +
        "start this cluster again, and then start the old members with empty directories",
    );
    this.name = "OldClusterAliveError";
  }
}

interface Caller {
  readonly from: NodeId;
  readonly address: string;
}

function secondClusterText(caller: Caller | undefined, otherAddress: string | undefined): string {
  if (caller === undefined) {
    return (
      "This member has founded a second cluster, and can't set its files aside: move the older " +
      "files *.lost out of its directory"
    );
  }
  const who = `${listed([caller.from])} at ${caller.address || "an unknown address"}`;
  if (otherAddress === undefined) {
    return (
      `This member has founded a second cluster: ${who} knows it as a member of the first. Start ` +
      "it again, with all members in its list, to join that one; anything that it has " +
      "acknowledged is kept in files *.lost"
    );
  }
  return (
    `This member is new, but ${who} calls it as the member of its cluster at ${otherAddress}. To ` +
    "join that cluster, start this member with that address. To found another, give it an address " +
    "that the old cluster doesn't call"
  );
}

/**
 * The leader lacks entries that this member knows to be committed, because another member was
 * started from an old copy of its directory. This directory may have the last copy of those
 * entries, and keeps them. Save them with `holdfast recover`, or give them up by starting with an
 * empty directory.
 */
export class LogDivergedError extends Error {
  readonly code = "LOG_DIVERGED";

  /** `leader` is 0 if it isn't known. */
  constructor(leader: NodeId, commit: Index) {
    super(
      `The cluster has lost committed entries: this member has them up to entry ${commit}, and ` +
        `${leader === 0 ? "the leader" : `its leader, ${listed([leader])},`} has others. A member ` +
        "was probably started from an old copy. Keep this directory, it may be the last good one: " +
        "save its data with `holdfast recover`, or move it away to follow the cluster",
    );
    this.name = "LogDivergedError";
  }
}

shareClasses({
  StoreIdentityError,
  IdentityDamagedError,
  StoreOutdatedError,
  SecondClusterError,
  RestoredTwiceError,
  OldClusterAliveError,
  LogDivergedError,
});

/** `node 1`, `nodes 1, 2 and 3`: the numbers that people know, in ascending order. */
export function listed(ids: readonly NodeId[]): string {
  const [last, ...others] = [...new Set(ids.map(numberOf))].sort((a, b) => b - a);
  return others.length === 0
    ? `member ${last}`
    : `members ${others.reverse().join(", ")} and ${last}`;
}
