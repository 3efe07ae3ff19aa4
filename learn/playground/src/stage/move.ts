/** What a visitor can do to the cluster. A run is a seed, a rule and a list of these. */

import type { NodeId } from "@holdfast/raft";

/** The number of members in most runs, and in those of the paper's Figure 8. */
export const USUAL_SIZE = 3;
export const FIGURE_SIZE = 5;

/** The links that can be cut one by one, named by their ends: 13 connects members 1 and 3. */
export const LINKS: readonly number[] = [12, 23, 13];

/** One for each write, in order. */
export const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

/** Ten simulated minutes. */
export const RUN_MS_MAX = 600_000;
export const MOVES_MAX = 300;

export type MoveKind =
  | "write"
  | "read"
  /** Ends the process. The page cache survives. */
  | "kill"
  /** Cuts the power. Only what was synced survives, and a held disk is released. */
  | "unplug"
  | "start"
  | "cut-off"
  | "reconnect"
  /** No fsync ends until the disk is released. */
  | "hold"
  | "release"
  /** The member's clock jumps past its election timeout. */
  | "time-out"
  | "cut-link"
  | "join-link";

export interface Action {
  readonly kind: MoveKind;
  /** A member, or one of `LINKS`. */
  readonly target: number;
}

export interface Move extends Action {
  /** Whole ms since the first leader was established. The move follows all events up to then. */
  readonly at: number;
}

export function idsUpTo(size: number): readonly NodeId[] {
  return Array.from({ length: size }, (_, k) => k + 1);
}

export function linkBetween(one: NodeId, other: NodeId): number {
  return 10 * Math.min(one, other) + Math.max(one, other);
}

export function endsOf(link: number): readonly [NodeId, NodeId] {
  return [Math.floor(link / 10), link % 10];
}

export function isSameAction(one: Action, other: Action | undefined): boolean {
  return one.kind === other?.kind && one.target === other.target;
}

/** The members that are cut off, and the links that are cut one by one, after these moves. */
export function cutsAfter(moves: readonly Action[]): ReadonlySet<number> {
  const cuts = new Set<number>();
  for (const { kind, target } of moves) {
    if (kind === "cut-off" || kind === "cut-link") cuts.add(target);
    else if (kind === "reconnect" || kind === "join-link") cuts.delete(target);
  }
  return cuts;
}

export function isLinkCut(cuts: ReadonlySet<number>, link: number): boolean {
  return cuts.has(link) || endsOf(link).some((id) => cuts.has(id));
}
