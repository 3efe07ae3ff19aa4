/**
 * Is this member in a cluster, and may it found one? The danger is a second cluster beside one that
 * still exists, because a member that has lost its disk looks like a new one. So a majority of
 * empty members is never enough, and silence never counts as empty, however long it lasts.
 *
 * An empty directory enters a cluster by writing its founding record. It may found the cluster or
 * restore a backup, as `nextMove` decides. Or it joins, as soon as a member of an existing cluster
 * shows that this directory is recorded there (identity-14). `Entrance` stores the phase.
 *
 * Members find each other by a list or by DNS. With DNS, the numbers 1, 2 and 3 are the seats.
 */

import type { NodeId } from "@holdfast/raft";
import type { Founding, Origin } from "./founding.ts";

export type Phase =
  /** It is empty, and has seen no sign of a cluster. So it opens like a founder. */
  | { readonly kind: "new" }
  /** It is empty, and a cluster may exist: a member has called or answered, or it uses DNS. */
  | { readonly kind: "empty" }
  /** It is empty, but runs `holdfast init`, so the others don't count it as empty (discovery-7). */
  | { readonly kind: "initializing" }
  /** It is empty, but a member outside its list takes it for a peer, so it may only join. */
  | { readonly kind: "called"; readonly by: NodeId }
  /** It has no data, as after damage, but knows its cluster. It may only join that one. */
  | { readonly kind: "bound"; readonly clusterId: number }
  /** It is writing the founding record. */
  | { readonly kind: "entering"; readonly founding: Founding }
  /** It has founded a cluster alone, and serves within 4.5 s, unless another cluster claims it. */
  | { readonly kind: "listening" }
  /** `snapshot restore` or `recover` has made the directory. It holds no election yet. */
  | { readonly kind: "held"; readonly isRecovered: boolean }
  /** It serves a restored cluster alone, and adds the others once they are empty (restore-2). */
  | { readonly kind: "restored" }
  | { readonly kind: "member" }
  /** A handshake has shown that it is a second cluster, so it stops (identity-10, restore-3). */
  | { readonly kind: "leaving" };

/** The phases that may follow each phase. Only a restart leads anywhere else. */
export const TRANSITIONS: Readonly<Record<Phase["kind"], readonly Phase["kind"][]>> = {
  new: ["empty", "called", "entering"],
  empty: ["initializing", "called", "entering"],
  initializing: ["empty", "entering"],
  called: ["called", "entering"],
  bound: ["entering"],
  entering: ["member", "restored"],
  listening: ["member", "leaving"],
  held: ["restored", "leaving"],
  restored: ["member", "leaving"],
  member: ["leaving"],
  leaving: ["leaving"],
};

/** What a start finds. */
export interface Directory {
  /** 0 if it has never had a cluster. */
  readonly clusterId: number;
  readonly hasRecord: boolean;
  readonly hasDiscovery: boolean;
  /** It is the only founder, and has never held an election. */
  readonly mustListen: boolean;
  /** Set if it has founded a restored cluster, and is the only member. */
  readonly origin: Pick<Origin, "isRecovered"> | undefined;
  /** It has never led that restored cluster. */
  readonly isUnused: boolean;
}

/** What the others have answered in the last 5 s: all in the list, or all addresses in DNS. */
export type Facts = {
  readonly isAlone: boolean;
  /**
   * Each has said that it is empty. With DNS, this replica is also among the addresses, no seat is
   * taken twice, and each empty replica has run for 5.5 s (discovery-5, discovery-6).
   */
  readonly areAllEmpty: boolean;
  /** None has a veto. With a list, each has also reached this member, and `isWilling`. */
  readonly areAllWilling: boolean;
  /** This member has the lowest number in the list. With DNS, it has the number 1. */
  readonly isFirst: boolean;
} & (ListFacts | DnsFacts);

interface ListFacts {
  readonly by: "list";
  /** With one or two in its list, a member first waits up to 4.5 s for calls (identity-13). */
  readonly hasListened: boolean;
}

interface DnsFacts {
  readonly by: "dns";
  /** The seats are all there (discovery-4). */
  readonly hasSeats: boolean;
  /** Some replica has its number from the platform, and hasn't drawn it. */
  readonly isNumbered: boolean;
  /** DNS has given each of the others this replica's address too (discovery-2). */
  readonly areAllNeighbors: boolean;
  /** These answers were collected for `holdfast init` in this replica. */
  readonly isChosen: boolean;
}

/**
 * With the option `backup`, a member vetoes an empty cluster while its folder has backups or can't
 * be read (restore-5). After 5.5 s the veto is `known`: no other member relies on an earlier
 * answer. This is the member's own veto. The vetoes of the others are in `areAllWilling`.
 */
export type Veto = "none" | "recent" | "known";

/**
 * - `found`: write the record of an empty cluster: of the list, the seats, or after `init` alone.
 * - `restore`: compare backups with all others. The member with the newest one copies it, and
 *   founds a cluster alone if both this move and the comparison still hold then (restore-6).
 * - `serve`: hold the first election.
 */
export type Move = "wait" | "found" | "restore" | "serve";

/** An empty member that lists only itself writes its record as it starts, and then listens. */
export function foundsAtStart(clusterId: number, isAlone: boolean, hasVeto: boolean): boolean {
  return clusterId === 0 && isAlone && !hasVeto;
}

export function firstPhase(directory: Directory): Phase {
  const { clusterId, hasRecord, hasDiscovery, mustListen, origin, isUnused } = directory;
  if (clusterId === 0) return { kind: hasDiscovery ? "empty" : "new" };
  if (!hasRecord) return { kind: "bound", clusterId };
  if (origin === undefined) return { kind: mustListen ? "listening" : "member" };
  if (!isUnused) return { kind: "restored" };
  return { kind: "held", isRecovered: origin.isRecovered === true };
}

export function nextMove(phase: Phase, facts: Facts, veto: Veto): Move {
  if (phase.kind === "held") return mayServe(facts, phase.isRecovered) ? "serve" : "wait";
  if (!mayFound(phase) || !facts.areAllEmpty || !hasFounders(facts)) return "wait";
  if (veto !== "none") return veto === "known" || facts.isAlone ? "restore" : "wait";
  // Only one founder writes the record. The others join when it calls them.
  const isChosen = facts.by === "dns" && facts.isChosen;
  const isWriter = phase.kind === "initializing" ? isChosen : facts.isFirst;
  return isWriter && facts.areAllWilling ? "found" : "wait";
}

export function mayFound({ kind }: Phase): boolean {
  return kind === "new" || kind === "empty" || kind === "initializing";
}

/** Whether another member of the list may found an empty cluster with this one. */
export function isWilling(phase: Phase, hasVeto: boolean): boolean {
  return mayFound(phase) && !hasVeto;
}

/**
 * Among numbered replicas, only seat 1 accepts `holdfast init`. It may found a cluster by itself at
 * any time, and wouldn't know that another replica has just got that command.
 */
export function acceptsInit({ isFirst, isNumbered }: Facts & DnsFacts): boolean {
  return isFirst || !isNumbered;
}

/** Replicas are never counted: three that are added while the first three are down look new. */
function hasFounders(facts: Facts): boolean {
  if (facts.by === "list") return facts.hasListened;
  return facts.isChosen ? acceptsInit(facts) : facts.hasSeats;
}

/**
 * Before it gets here, a held member has stopped if its earlier cluster answers with a working
 * majority (restore-11), or if a neighbor was restored too and has the better claim (restore-3).
 * A list goes on naming lost machines, so silence doesn't hold it back. DNS drops them, so a silent
 * address may be a living replica with data. `recover` is the operator's word that it is lost.
 */
function mayServe(facts: Facts, isRecovered: boolean): boolean {
  return facts.by === "list" || isRecovered || (facts.areAllEmpty && facts.areAllNeighbors);
}
