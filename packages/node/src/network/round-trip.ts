/** Measures the round trip on a connection whose receiver answers empty frames at once. */

export class RoundTrip {
  readonly #now: () => number;
  /** When the empty frame left whose answer is awaited. Answers have no number, so there is one. */
  #sentAt: number | undefined;
  #latestMs: number | null = null;

  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * The latest round trip, or how long the current one has been taking if that is longer. Null
   * before the first.
   */
  get ms(): number | null {
    if (this.#latestMs === null || this.#sentAt === undefined) return this.#latestMs;
    return Math.max(this.#latestMs, this.#now() - this.#sentAt);
  }

  get isRunning(): boolean {
    return this.#sentAt !== undefined;
  }

  begin(): void {
    this.#sentAt = this.#now();
  }

  end(): void {
    if (this.#sentAt === undefined) return;
    this.#latestMs = this.#now() - this.#sentAt;
    this.#sentAt = undefined;
  }
}
