/** What the link to a member needs, and what it tells its client's log and calls. */

import type { Clock } from "@holdfast/replica";
import type { Attempt } from "./attempt.ts";
import type { Dialer, Line } from "./line.ts";
import type { Packet } from "./packets.ts";

export interface MemberLinkOptions {
  /** Addresses of members, `host:port`. One that works is enough: the others are learned. */
  readonly members: readonly string[];
  /** Finds more addresses to try, at the start and whenever all have failed. */
  readonly lookUp?: () => Promise<readonly string[]>;
  /** The version of the machine that the client's code has, if it has one. */
  readonly machineVersion?: number | undefined;
  readonly dialer: Dialer;
  readonly clock: Clock;
  /** Returns a number from 0 to 1, exclusive. */
  readonly random: () => number;
  readonly observe?: (event: LinkEvent) => void;
  /** Called after each round of dials that shows that the cluster was replaced: see `Strangers`. */
  readonly onReplaced?: (address: string) => void;
}

export type LinkEvent =
  /** This member serves the client from now on. */
  | { readonly kind: "connected"; readonly member: string }
  | { readonly kind: "disconnected"; readonly member: string; readonly why: string }
  /** No member can be reached. Reported once for each cause, until one can be again. */
  | { readonly kind: "trouble"; readonly why: string }
  /** Members can be reached, but keep sending the client away. Reported once for each cause. */
  | { readonly kind: "unserved"; readonly why: string }
  /** This member answers, but late. Reported once, until it has been fast for a while. */
  | { readonly kind: "slow"; readonly member: string }
  /** The member has put off a watch, because the client has too many. Reported once. */
  | { readonly kind: "too-many-watches" };

export interface LinkEvents {
  /** A member is ready for calls. Those to the last one are lost. */
  connected(): void;
  received(packet: Packet): void;
  /** Whether an answer is due. Then silence is noticed earlier. */
  isWaiting(): boolean;
  /** Whether any call or watch is open. */
  isInUse(): boolean;
  /** A better member is ready for calls as well. `move` or `stay` must follow. */
  offered(isUrgent: boolean): void;
  receivedFromOffer(packet: Packet): void;
  /** One of the two connections has ended, so there is no move. */
  withdrawn(): void;
  /**
   * The link no longer uses this line, but its member may still answer. A listener that is returned
   * takes over the line, and has to close it.
   */
  retired(line: Line): Attempt["listener"];
}
