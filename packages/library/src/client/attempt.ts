/** A client's connection to one member, and what that member has said about itself. */

import type { Timer } from "@holdfast/replica";
import type { Line, LineEvents } from "./line.ts";
import type { Leader } from "./packets.ts";

/**
 * Why a client that has a member dials another one:
 *
 * - `shortcut`: it makes many calls, and the leader would save them a hop.
 * - `lag`: its member says that it is behind.
 * - `timeouts`: its calls run out of time.
 * - `return`: it once left that other member, which may have recovered.
 */
export type Purpose = "shortcut" | "lag" | "timeouts" | "return";

/** An attempt to connect, and then the connection. */
export interface Attempt {
  readonly address: string;
  /** Undefined if the client has dialed because it had no member that answered. */
  readonly purpose: Purpose | undefined;
  line: Line | undefined;
  /** Gets the events of the line, if that stays open after the client has left this member. */
  listener: Omit<LineEvents, "opened"> | undefined;
  /** What this member has said last. */
  leader: Leader;
  /** Since when this member says that it is behind its leader. */
  behindSince: number | undefined;
  /** Ends the attempt if it takes too long. */
  patience: Timer | undefined;
  /** Set once it has taken too long, but stays open: when it was found to be late. */
  lateSince: number | undefined;
}

/** The time for each step of connecting. */
export const ATTEMPT_MS_MAX = 3000;
/** The pause before a member's own address is dialed beside a late attempt, and its maximum. */
const REDIAL_MS = 10_000;
const REDIAL_MS_MAX = 30_000;

/** An attempt that hasn't been dialed yet. */
export function attemptAt(address: string, purpose?: Purpose): Attempt {
  return {
    address,
    purpose,
    line: undefined,
    listener: undefined,
    leader: undefined,
    behindSince: undefined,
    patience: undefined,
    lateSince: undefined,
  };
}

/**
 * Whether to dial an address at which these attempts are open (overload-8). A late attempt may be
 * dead, and a load balancer may choose another member next time. But each dial makes the queue of a
 * busy member longer, so the pauses double.
 */
export function isDialDue(open: readonly Attempt[], isOfMember: boolean, now: number): boolean {
  const times = open.flatMap(({ lateSince }) => lateSince ?? []);
  if (times.length === 0) return true;
  const [first, last] = [Math.min(...times), Math.max(...times)];
  const pauseMs = Math.max(last - first - ATTEMPT_MS_MAX, isOfMember ? REDIAL_MS : 0);
  return times.length === open.length && now >= last + Math.min(pauseMs, REDIAL_MS_MAX);
}

/** Whether the client's open calls are in trouble, so that a move must not wait for them. */
export function isUrgent({ purpose }: Attempt): boolean {
  return purpose === "lag" || purpose === "timeouts";
}

/**
 * The leader beats any follower, and a follower that keeps up beats one that is behind. For a
 * return, it is enough that the member keeps up.
 */
export function isBetter(offer: Attempt, current: Attempt): boolean {
  if (offer.leader === true) return true;
  const keepsUp = offer.leader !== undefined && offer.behindSince === undefined;
  return keepsUp && (current.behindSince !== undefined || offer.purpose === "return");
}
