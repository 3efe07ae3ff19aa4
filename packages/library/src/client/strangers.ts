/**
 * Decides whether a client's cluster was replaced, after a round of dials in which none of its
 * members has answered. One member of another cluster doesn't show that: it may have got a former
 * address, while the client's own cluster is only restarting.
 */

export class Strangers {
  /** Where another cluster has answered in this round, and whether it continues the client's. */
  readonly #found = new Map<string, boolean>();

  note(address: string, isSuccessor: boolean): void {
    this.#found.set(address, isSuccessor);
  }

  clear(): void {
    this.#found.clear();
  }

  /**
   * An address of the replacement. That is a cluster which was restored or recovered from the
   * client's, or one that answers at more than half of the addresses in the client's options.
   */
  replacementAt(given: readonly string[]): string | undefined {
    const taken = given.filter((address) => this.#found.has(address));
    if (2 * taken.length > given.length) return taken[0];
    return [...this.#found].find(([, isSuccessor]) => isSuccessor)?.[0];
  }
}
