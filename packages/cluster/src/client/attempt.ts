/** A client's connection to one member, and what that member has said about itself. */

import type { Timer } from "@holdfast/replica";
import type { Line } from "./line.ts";
import type { Leader } from "./packets.ts";

/** An attempt to connect, and then the connection. */
export interface Attempt {
  readonly address: string;
  line: Line | undefined;
  /** What this member has said last. */
  leader: Leader;
  /** Since when this member says that it is behind its leader. */
  behindSince: number | undefined;
  /** Ends the attempt if it takes too long. */
  patience: Timer | undefined;
}

/** An attempt that hasn't been dialed yet. */
export function attemptAt(address: string): Attempt {
  return {
    address,
    line: undefined,
    leader: undefined,
    behindSince: undefined,
    patience: undefined,
  };
}

/** The leader beats any follower, and a follower that keeps up beats one that is behind. */
export function isBetter(offer: Attempt, current: Attempt): boolean {
  if (offer.leader === true) return true;
  const keepsUp = offer.leader !== undefined && offer.behindSince === undefined;
  return keepsUp && current.behindSince !== undefined;
}
