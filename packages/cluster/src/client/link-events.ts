/** What the link to a member tells the log of its client, and the calls that use it. */

import type { Packet } from "./packets.ts";

export type LinkEvent =
  /** This member serves the client from now on. */
  | { readonly kind: "connected"; readonly member: string }
  | { readonly kind: "disconnected"; readonly member: string; readonly why: string }
  /** No member can be reached. Reported once for each cause, until one can be again. */
  | { readonly kind: "trouble"; readonly why: string }
  /** Members can be reached, but keep sending the client away. Reported once for each cause. */
  | { readonly kind: "unserved"; readonly why: string }
  /** This member answers, but late. Reported once, until it has been fast for a while. */
  | { readonly kind: "slow"; readonly member: string };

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
}
