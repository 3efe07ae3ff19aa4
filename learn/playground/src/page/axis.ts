/** The axis of time. Idle stretches are squeezed, so that an election and an fsync both show. */

import type { History } from "../stage/history.ts";

/** A stretch without events is at most as long as this many ms. */
const GAP_MAX = 36;

export class Axis {
  /** The whole ms at which something has just happened, from 0 to the end. */
  readonly stops: readonly number[];
  /** In squeezed ms. */
  readonly length: number;
  readonly #places: readonly number[];

  constructor({ end, moves, states, flights, calls }: History) {
    const begins = [...moves, ...states, ...flights].map(({ at }) => at);
    const ends = [...flights, ...calls].map(({ endAt }) => endAt ?? end);
    const stops = [...new Set([0, end, ...begins, ...ends].map(Math.ceil))].sort((a, b) => a - b);
    let length = 0;
    this.#places = stops.map((at, k) => {
      length += Math.min(GAP_MAX, at - (stops[k - 1] ?? 0));
      return length;
    });
    this.stops = stops;
    this.length = Math.max(1, length);
  }

  placeOf(at: number): number {
    return interpolate(this.stops, this.#places, Math.ceil(at));
  }

  /** Whole ms. */
  timeAt(place: number): number {
    return Math.round(interpolate(this.#places, this.stops, place));
  }
}

function interpolate(from: readonly number[], to: readonly number[], value: number): number {
  let [low, high] = [0, from.length - 1];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if ((from[middle] ?? 0) <= value) low = middle;
    else high = middle;
  }
  const [x0 = 0, x1 = 0, y0 = 0, y1 = 0] = [from[low], from[high], to[low], to[high]];
  return value >= x1 ? y1 : y0 + ((y1 - y0) * (value - x0)) / (x1 - x0);
}
