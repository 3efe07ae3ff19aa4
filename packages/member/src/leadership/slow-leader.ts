/**
 * Decides when a slow leader hands over. The cause may be the work of leading itself, and then the
 * next leader becomes slow too. So a member waits longer each time that it becomes slow again.
 * A member that has stayed slow as a follower doesn't wait again, because leading wasn't the cause.
 */

const WAIT_MS = 3000;
const WAIT_MS_MAX = 640_000;
const BACKOFF_FACTOR = 4;
/** Longer than it takes for leadership to go round a large cluster with the longest wait. */
const FORGOTTEN_MS = 7_200_000;

export class SlowLeader {
  #waitMs = WAIT_MS;
  #last: { readonly at: number; readonly slowSince: number } | undefined;

  /** Whether a leader that has been slow since then should hand over now. */
  isDue(slowSince: number, now: number): boolean {
    if (slowSince === this.#last?.slowSince) return true;
    if (now - (this.#last?.at ?? now) >= FORGOTTEN_MS) this.#waitMs = WAIT_MS;
    return now - slowSince >= this.#waitMs;
  }

  noteHandOver(slowSince: number, now: number): void {
    if (slowSince !== this.#last?.slowSince)
      this.#waitMs = Math.min(BACKOFF_FACTOR * this.#waitMs, WAIT_MS_MAX);
    this.#last = { at: now, slowSince };
  }
}
