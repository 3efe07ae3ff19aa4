/**
 * Hedged requests: a call that is overdue also goes to the other members, each on a connection of
 * its own, and the first answer counts (locks-13). The client's connection stays as it is, so a
 * cluster that is only slow loses none of the calls in flight.
 */

import type { Timer } from "@holdfast/replica";
import { NEXT_MS } from "./address-book.ts";
import type { Line } from "./line.ts";
import type { MemberLinkOptions } from "./link-events.ts";
import type { MemberLink } from "./member-link.ts";
import { CLIENT_PROTOCOL, decodePacket, encodePacket, type Packet } from "./packets.ts";

interface HedgedCalls {
  /** Another copy of the call; undefined if it can't be sent. */
  copyOf(id: number): Uint8Array | undefined;
  /** Another member has ended a call. */
  answered(packet: Packet): void;
}

interface Hedge {
  readonly address: string;
  readonly line: Line;
  isWelcome: boolean;
}

export class Hedges {
  readonly #options: MemberLinkOptions;
  readonly #link: MemberLink;
  readonly #calls: HedgedCalls;
  readonly #overdue = new Set<number>();
  /** Empty unless a call is overdue. */
  readonly #hedges = new Set<Hedge>();
  /** Set while further members are to be dialed. */
  #dialing: Timer | undefined;

  constructor(options: MemberLinkOptions, link: MemberLink, calls: HedgedCalls) {
    this.#options = options;
    this.#link = link;
    this.#calls = calls;
  }

  /** The call is overdue. Each other member is tried once. */
  add(id: number): void {
    this.#overdue.add(id);
    for (const { line, isWelcome } of this.#hedges) if (isWelcome) this.#send(id, line);
    if (this.#dialing !== undefined) return;
    // With only one member, a second connection still passes a large call on the first (links-7).
    const { alternatives, members } = this.#link;
    const missing = [...(alternatives.length > 0 ? alternatives : members)];
    // A load balancer is listed once for each member, so an open connection removes only one entry.
    for (const { address } of this.#hedges)
      if (missing.includes(address)) missing.splice(missing.indexOf(address), 1);
    this.#dialEach(missing);
  }

  /** The call has ended. */
  delete(id: number): void {
    if (!this.#overdue.delete(id) || this.#overdue.size > 0) return;
    this.#dialing?.cancel();
    this.#dialing = undefined;
    for (const hedge of this.#hedges) this.#close(hedge);
  }

  #dialEach(addresses: readonly string[]): void {
    const [address, ...rest] = addresses;
    this.#dialing = undefined;
    if (address === undefined) return;
    const { clock, dialer } = this.#options;
    this.#dialing = clock.setTimer(NEXT_MS, () => this.#dialEach(rest));
    const isOpen = (): boolean => this.#hedges.has(hedge);
    const line = dialer.dial(address, {
      opened: () => line.send(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL)),
      arriving: () => {},
      received: (bytes) => {
        if (isOpen() && bytes.length > 0) this.#onPacket(hedge, decodePacket(bytes));
      },
      closed: () => {
        if (isOpen()) this.#close(hedge);
      },
    });
    const hedge: Hedge = { address, line, isWelcome: false };
    this.#hedges.add(hedge);
  }

  #onPacket(hedge: Hedge, packet: Packet | undefined): void {
    const [id, word, , clusterId] = packet ?? [];
    if (word === "welcome" && clusterId === this.#link.clusterId) {
      hedge.isWelcome = true;
      for (const overdue of this.#overdue) this.#send(overdue, hedge.line);
    } else if (packet !== undefined && id !== 0 && word !== "later") {
      this.#calls.answered(packet);
    } else if (word !== "members") {
      this.#close(hedge);
    }
  }

  #send(id: number, line: Line): void {
    const copy = this.#calls.copyOf(id);
    if (copy !== undefined) line.send(copy);
  }

  #close(hedge: Hedge): void {
    this.#hedges.delete(hedge);
    hedge.line.close();
  }
}
