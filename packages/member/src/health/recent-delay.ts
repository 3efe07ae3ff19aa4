/**
 * The median of a delay in the last few seconds, and whether that makes this member slow. A single
 * long pause hardly changes a median.
 */

const SAMPLES = 11;
const SAMPLE_GAP_MS_MIN = 250;

export class RecentDelay {
  /** The median of the samples, but at least the `leastMs` that came with the last sample. */
  typicalMs = 0;
  /** Undefined unless the member is slow. */
  slowSince: number | undefined;
  readonly #noticeableMs: number;
  readonly #slowMs: number;
  readonly #samples: number[] = Array.from({ length: SAMPLES }, () => 0);
  #medianMs = 0;
  #sampledAt = Number.NEGATIVE_INFINITY;

  /** From `slowMs` on the member is slow, until the delay is below `noticeableMs` again. */
  constructor(noticeableMs: number, slowMs: number) {
    this.#noticeableMs = noticeableMs;
    this.#slowMs = slowMs;
  }

  /** Whether the median is so high that other members would be better leaders. */
  get isNoticeable(): boolean {
    return this.#medianMs >= this.#noticeableMs;
  }

  /** A timer that was due at `dueAt` has measured this delay. */
  note(delayMs: number, dueAt: number, now: number, leastMs = 0): void {
    if (dueAt - this.#sampledAt < SAMPLE_GAP_MS_MIN) return;
    this.#sampledAt = now;
    this.#samples.shift();
    this.#samples.push(delayMs);
    this.#medianMs = this.#samples.toSorted((a, b) => a - b)[SAMPLES >> 1] ?? 0;
    this.typicalMs = Math.max(this.#medianMs, leastMs);
    if (this.typicalMs >= this.#slowMs) this.slowSince ??= now;
    else if (this.typicalMs < this.#noticeableMs) this.slowSince = undefined;
  }
}
