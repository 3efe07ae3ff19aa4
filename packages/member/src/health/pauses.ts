/**
 * Estimates what repeated pauses of the process cost its callers. A pause makes only one timer
 * late, however long it lasts, so a median over timers misses a process that stands still for a
 * third of the time. Here each pause counts with its length.
 */

interface Pause {
  readonly endedAt: number;
  readonly ms: number;
}

/** A timer that is late by this much has met a pause. */
const LATE_MS = 100;
/** A series ends once the process has run for this many times as long as its last pause took. */
const GAP_FACTOR = 8;
const GAP_MS_MAX = 10_000;
/** A shorter series may be a single event, such as a start, which a hand-over wouldn't cure. */
const PAUSES_MIN = 3;
const PAUSED_MS_MIN = 2000;
const PAUSES_MAX = 10;

export class Pauses {
  #series: readonly Pause[] = [];
  #notedAt: number | undefined;

  /** Whether another pause would continue a series. */
  get isExpected(): boolean {
    return this.#series.length > 0;
  }

  /**
   * Takes the lateness of each timer in turn. Returns the mean time for which the current series of
   * pauses delays a call, or 0 if there is no such series.
   */
  note(lateMs: number, dueAt: number, now: number): number {
    const last = this.#series.at(-1);
    if (last && dueAt - last.endedAt > Math.min(GAP_FACTOR * last.ms, GAP_MS_MAX))
      this.#series = [];
    // The pause began at some time between the last timer and the due time of this one.
    const ms = lateMs + (dueAt - (this.#notedAt ?? dueAt)) / 2;
    this.#notedAt = now;
    if (lateMs >= LATE_MS)
      this.#series = [...this.#series, { endedAt: now, ms }].slice(-PAUSES_MAX);
    return this.#meanWaitMs(now);
  }

  #meanWaitMs(now: number): number {
    const [first] = this.#series;
    if (first === undefined || this.#series.length < PAUSES_MIN) return 0;
    // The median keeps one long pause among short ones from counting as a habit.
    const lengths = this.#series.map(({ ms }) => ms).sort((a, b) => a - b);
    const typicalMs = lengths[lengths.length >> 1] ?? 0;
    if (lengths.length * typicalMs < PAUSED_MS_MIN) return 0;
    // A call that meets a pause waits for half of it on average.
    const share = ((lengths.length - 1) * typicalMs) / (now - first.endedAt);
    return (Math.min(1, share) * typicalMs) / 2;
  }
}
