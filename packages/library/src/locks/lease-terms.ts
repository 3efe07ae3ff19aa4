/** The terms on which a lease is held: what its owner decides, and the times that follow. */

import type { Signal } from "@holdfast/replica";
import type { Protection } from "./lease-table.ts";
import type { LossCause } from "./lost-lease.ts";
import type { Throttle } from "./throttle.ts";

/** What the owner of a lease decides. `L` is the class of the lease. */
export interface LeaseTerms<L> {
  readonly ttlMs: number | undefined;
  readonly signal: Signal | undefined;
  /** How long it is still renewed after its signal has fired, for work that winds down. In ms. */
  readonly keepMs: number;
  /** It is for `lead`. */
  readonly isTerm: boolean;
  /** Fires when the port can't be used any more. */
  readonly stopped: Signal;
  /** Calls `tick` and renews the lease, from `add` until `delete`. */
  readonly keeper: {
    nextId(isTerm: boolean): bigint;
    add(lease: L): void;
    delete(lease: L): void;
    answered(): void;
    protect(lease: L): Protection | undefined;
  };
  readonly revokes: Throttle;
  /** Called at most once, if the lease ends while its holder relies on it. */
  readonly onLost: (lease: L, cause: LossCause) => void;
}

/** The age of a lease, and what the clocks showed at that moment. */
export interface Look {
  readonly ageMs: number;
  readonly steadyMs: number;
  readonly dateMs: number;
}

/**
 * Log time may jump this far, and run this much faster than the local clock. A holder leaves these
 * parts of the time to live unused (locks-2).
 */
export const JUMP_MS = 1000;
export const SPEED_RATIO = 1.25;
export const RENEWALS_PER_HOLD = 3;
/**
 * A lease is renewed while it has this much left, which covers two rounds of an election with the
 * default timing. Shorter leases get as close to that as the shortest period allows (locks-13).
 */
export const FAILOVER_MS = 4500;
export const PERIOD_MS_MIN = 300;
/** A renewal is overdue after this part of the time for which the holder relies on its lease. */
export const OVERDUE_RATIO: number = 1 / 8;
/** How soon the holder notices that the machine has slept. */
export const CHECK_MS = 200;
/** The event loop counts as blocked once it has missed its checks for this long. */
export const BLOCKED_MS = 600;
