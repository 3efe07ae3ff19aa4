/**
 * Hedged requests: a call that is overdue also goes to the other members, each on a connection of
 * its own, and the first answer counts (locks-13). The client's connection stays as it is, so a
 * cluster that is only slow loses none of the calls in flight.
 *
 * A call often ends before a busy member has accepted that connection. Closing it would leave it in
 * the member's queue, and the next overdue call would add another. So one such connection to each
 * address is kept for the next call, until the member answers (overload-8).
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
  /** Set once it has outlasted the calls that it was dialed for. */
  expiry: Timer | undefined;
}

/** Nothing shows whether a kept connection is still alive, so it is replaced after this time. */
const KEPT_MS_MAX = 30_000;

export class Hedges {
  readonly #options: MemberLinkOptions;
  readonly #link: MemberLink;
  readonly #calls: HedgedCalls;
  readonly #overdue = new Set<number>();
  /** Unless a call is overdue, it has only kept connections. */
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
    const kept = new Set<string>();
    for (const hedge of this.#hedges) {
      const { address, line, isWelcome } = hedge;
      if (isWelcome || kept.has(address) || line.isAccepted?.() !== true) {
        this.#close(hedge);
        continue;
      }
      kept.add(address);
      hedge.expiry ??= this.#options.clock.setTimer(KEPT_MS_MAX, () => this.#expire(hedge));
    }
  }

  /** Call it after the last call has ended. */
  close(): void {
    for (const hedge of this.#hedges) this.#close(hedge);
  }

  #expire(hedge: Hedge): void {
    // It may have the only copy of an overdue call, and is closed when that call ends.
    if (hedge.isWelcome) return;
    this.#close(hedge);
    if (this.#overdue.size > 0) this.#dial(hedge.address);
  }

  #dialEach(addresses: readonly string[]): void {
    const [address, ...rest] = addresses;
    this.#dialing = undefined;
    if (address === undefined) return;
    this.#dialing = this.#options.clock.setTimer(NEXT_MS, () => this.#dialEach(rest));
    this.#dial(address);
  }

  #dial(address: string): void {
    const isOpen = (): boolean => this.#hedges.has(hedge);
    const line = this.#options.dialer.dial(address, {
      opened: () => line.send(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL)),
      arriving: () => {},
      received: (bytes) => {
        if (isOpen() && bytes.length > 0) this.#onPacket(hedge, decodePacket(bytes));
      },
      closed: () => {
        if (isOpen()) this.#close(hedge);
      },
    });
    const hedge: Hedge = { address, line, isWelcome: false, expiry: undefined };
    this.#hedges.add(hedge);
  }

  #onPacket(hedge: Hedge, packet: Packet | undefined): void {
    const [id, word, , clusterId] = packet ?? [];
    if (word === "welcome" && clusterId === this.#link.clusterId) {
      hedge.isWelcome = true;
      for (const overdue of this.#overdue) this.#send(overdue, hedge.line);
      if (this.#overdue.size === 0) this.#close(hedge);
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
    hedge.expiry?.cancel();
    hedge.line.close();
  }
}
