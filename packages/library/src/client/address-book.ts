/** The addresses that a client knows, and the order in which it tries them. */

/** After this time without an answer, the next address is tried as well. */
export const NEXT_MS = 300;
/** The addresses to try before a load balancer. Two are enough if only one member is ill. */
const DIRECT_FIRST = 2;

export class AddressBook {
  /** The addresses in the client's options. They stay known when the members change. */
  given: readonly string[];
  /** The members' own addresses, as the cluster has last listed them. */
  listed: readonly string[] = [];
  /** The last answer of DNS. */
  found: readonly string[] = [];
  readonly #random: () => number;

  constructor(given: readonly string[], random: () => number) {
    this.given = given;
    this.#random = random;
  }

  /** The listed and the given addresses. */
  get members(): readonly string[] {
    return [...new Set([...this.listed, ...this.given])];
  }

  get known(): ReadonlySet<string> {
    return new Set([...this.listed, ...this.given, ...this.found]);
  }

  shuffled(): string[] {
    const left = [...this.known];
    const shuffled: string[] = [];
    while (left.length > 0) {
      shuffled.push(...left.splice(Math.floor(this.#random() * left.length), 1));
    }
    return shuffled;
  }

  /**
   * The addresses to dial, in order, to reach another member than the one at `current`.
   *
   * An address that is no member's own may be a load balancer, where each dial can reach another
   * member. A firewall may also block all other ways. So if `current` is such an address, it is
   * inserted between the candidates, as many times as there are members.
   */
  alternativesTo(
    current: string | undefined,
    candidates: readonly string[] = this.shuffled(),
  ): string[] {
    const order = [...new Set(candidates)].filter((address) => address !== current);
    if (current === undefined || this.listed.includes(current)) return order;
    for (const nth of this.listed.keys()) order.splice(DIRECT_FIRST + 2 * nth, 0, current);
    return order;
  }
}
