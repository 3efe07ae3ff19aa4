/** Limits the requests that recipes have in flight, so that a burst of calls fails none. */

/**
 * For renewals, and again for revokes. All must be through in seconds, also far from the cluster.
 * Together they stay below the 10,000 calls that a client may have open.
 */
export const UPKEEP_MAX = 4096;

/** Runs requests first come, first served. */
export class Throttle {
  readonly #waiting: (() => void)[] = [];
  readonly #runningMax: number;
  #running = 0;

  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  async run<T>(request: () => Promise<T>): Promise<T> {
    if (this.#running < this.#runningMax) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await request();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
