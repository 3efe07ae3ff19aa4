/**
 * Hedged requests: a call that is overdue also goes to the other members, each on a connection of
 * its own, and the first answer counts (locks-13). The client's connection stays as it is, so a
 * cluster that is only slow loses none of the calls in flight.
 */

import type { Timer } from "@holdfast/replica";
import type { Line } from "./line.ts";
import { type MemberLink, type MemberLinkOptions, NEXT_MS } from "./member-link.ts";
import { CLIENT_PROTOCOL, decodePacket, encodePacket, type Packet } from "./packets.ts";

interface HedgedCalls {
  /** Another copy of the call; undefined if it can't be sent. */
  copyOf(id: number): Uint8Array | undefined;
  /** Another member has ended a call. */
  answered(packet: Packet): void;
}

interface Hedge {
  readonly line: Line;
  isWelcome: boolean;
}

export class Hedges {
  readonly #options: MemberLinkOptions;
  readonly #link: MemberLink;
  readonly #calls: HedgedCalls;
  readonly #overdue = new Set<number>();
  /** By address. Empty unless a call is overdue. */
  readonly #hedges = new Map<string, Hedge>();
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
    for (const { line, isWelcome } of this.#hedges.values()) if (isWelcome) this.#send(id, line);
    if (this.#dialing !== undefined) return;
    // With only one member, a second connection still passes a large call on the first (links-7).
    const { others, members } = this.#link;
    this.#dialEach(others.length > 0 ? others : members);
  }

  /** The call has ended. */
  delete(id: number): void {
    if (!this.#overdue.delete(id) || this.#overdue.size > 0) return;
    this.#dialing?.cancel();
    this.#dialing = undefined;
    for (const address of this.#hedges.keys()) this.#close(address);
  }

  #dialEach(addresses: readonly string[]): void {
    const [address, ...rest] = addresses.filter((one) => !this.#hedges.has(one));
    this.#dialing = undefined;
    if (address === undefined) return;
    const { clock, dialer } = this.#options;
    this.#dialing = clock.setTimer(NEXT_MS, () => this.#dialEach(rest));
    const isOpen = (): boolean => this.#hedges.get(address) === hedge;
    const line = dialer.dial(address, {
      opened: () => line.send(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL)),
      arriving: () => {},
      received: (bytes) => {
        if (isOpen() && bytes.length > 0) this.#onPacket(address, hedge, decodePacket(bytes));
      },
      closed: () => {
        if (isOpen()) this.#close(address);
      },
    });
    const hedge: Hedge = { line, isWelcome: false };
    this.#hedges.set(address, hedge);
  }

  #onPacket(address: string, hedge: Hedge, packet: Packet | undefined): void {
    const [id, word, , clusterId] = packet ?? [];
    if (word === "welcome" && clusterId === this.#link.clusterId) {
      hedge.isWelcome = true;
      for (const overdue of this.#overdue) this.#send(overdue, hedge.line);
    } else if (packet !== undefined && id !== 0 && word !== "later") {
      this.#calls.answered(packet);
    } else if (word !== "members") {
      this.#close(address);
    }
  }

  #send(id: number, line: Line): void {
    const copy = this.#calls.copyOf(id);
    if (copy !== undefined) line.send(copy);
  }

  #close(address: string): void {
    const hedge = this.#hedges.get(address);
    this.#hedges.delete(address);
    hedge?.line.close();
  }
}
