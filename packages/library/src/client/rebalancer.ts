/**
 * Decides when a client that has a member dials a better one. It takes a shortcut to the leader
 * after many calls at a follower. It escapes from a member that is behind, or whose calls time out.
 * Later it returns to the member that it has escaped from. Each of the three has a schedule with
 * its own backoff. Once the other member answers, `move-policy.ts` decides whether to move there.
 */

import type { AddressBook } from "./address-book.ts";
import type { Attempt, Purpose } from "./attempt.ts";
import { EscapeSchedule } from "./escape-schedule.ts";
import type { MemberLinkOptions } from "./link-events.ts";
import { MoveSchedule } from "./move-schedule.ts";
import { ReturnSchedule } from "./return-schedule.ts";

/**
 * What a link is doing. It has the first of these states that holds:
 *
 * - `in-doubt`: its member is silent, so it dials all members anyway.
 * - `offered`: a better member has answered, and the client is about to move or stay.
 * - `dialing`: it has more than one connection or attempt.
 * - `quiet`: it has at most one. Only then does a shortcut or a return begin, as they can wait.
 */
export type LinkState = "in-doubt" | "offered" | "dialing" | "quiet";

/** What the rebalancer sees of the link. */
export interface RebalancedLink {
  /** The connection to the member that serves the client. */
  current(): Attempt | undefined;
  /** Dials another member, and keeps the current connection. */
  seek(address: string, purpose: Purpose): void;
  state(): LinkState;
}

export class Rebalancer {
  readonly #link: RebalancedLink;
  readonly #addresses: AddressBook;
  readonly #returns: ReturnSchedule;
  readonly #moves: MoveSchedule;
  readonly #escapes: EscapeSchedule;

  constructor({ clock, random }: MemberLinkOptions, addresses: AddressBook, link: RebalancedLink) {
    this.#link = link;
    this.#addresses = addresses;
    this.#returns = new ReturnSchedule(clock);
    this.#moves = new MoveSchedule(clock, random);
    this.#escapes = new EscapeSchedule(clock);
  }

  /** A call is made. After several at a follower, the leader is dialed. */
  noteCall(): void {
    const current = this.#link.current();
    const leader = current?.leader;
    if (leader === true) this.#returns.noteCallAtLeader();
    if (current?.behindSince !== undefined) this.escapeIfBehind();
    else if (this.#link.state() === "quiet" && this.#moves.isDue(leader))
      this.#link.seek(String(leader), "shortcut");
  }

  /**
   * Calls run out of time. The whole cluster may be slow, so the client tries only the leader.
   * Followers forward to the leader, so moving among them wouldn't help.
   */
  noteTimeouts(): void {
    const leader = this.#link.current()?.leader;
    if (typeof leader === "string") this.#escape("timeouts", () => [leader]);
  }

  /** The client is about to use this connection instead of the current one. */
  noteMember(next: Attempt): void {
    this.#returns.noteMember(next, this.#link.current()?.address);
  }

  /** Dials whatever is due. Call it about once a second while calls or watches are open. */
  look(): void {
    this.escapeIfBehind();
    this.#returnIfDue();
  }

  /** If the member says that it is behind, dials the leader and then the other members. */
  escapeIfBehind(): void {
    const current = this.#link.current();
    if (current?.behindSince === undefined) return;
    const first = typeof current.leader === "string" ? [current.leader] : [];
    this.#escape("lag", () => [...first, ...this.#addresses.shuffled()]);
  }

  /** Dials no further members for the escape that has begun. */
  endEscape(): void {
    this.#escapes.endRound();
  }

  #escape(purpose: Purpose, candidates: () => readonly string[]): void {
    const link = this.#link;
    if (link.state() === "in-doubt") return;
    this.#escapes.beginRound(
      () => this.#addresses.alternativesTo(link.current()?.address, candidates()),
      (address) => {
        if (link.state() === "offered") return false;
        link.seek(address, purpose);
        return true;
      },
    );
  }

  #returnIfDue(): void {
    if (this.#link.state() !== "quiet") return;
    const home = this.#returns.next((address) => this.#addresses.known.has(address));
    if (home !== undefined) this.#link.seek(home, "return");
  }
}
