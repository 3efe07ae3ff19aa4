/** Spaces out requests that take long, as they may take that time from an application's process. */

/** The pause after a request is this many times as long as the request. */
const PAUSE_RATIO = 10;
const PAUSE_MAX_MS = 10_000;

export class Pace {
  #dueAt = 0;

  get isDue(): boolean {
    return performance.now() >= this.#dueAt;
  }

  async time<T>(request: Promise<T>): Promise<T> {
    const begunAt = performance.now();
    this.#dueAt = Number.POSITIVE_INFINITY;
    return await request.finally(() => {
      const now = performance.now();
      this.#dueAt = now + Math.min(PAUSE_MAX_MS, PAUSE_RATIO * (now - begunAt));
    });
  }
}
