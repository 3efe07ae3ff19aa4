/**
 * Bounds the memory of a response. A transaction can ask for the same keys thousands of times, and
 * each member builds its response, again at each replay of the log.
 *
 * The budget decides only what is copied for the caller, never what is written. So members with
 * different budgets, or of a release without one, have the same state.
 */

import type { OversizedResponse } from "../response.ts";
import type { Versions } from "../storage/versions.ts";

export const RESPONSE_BYTES_MAX: number = 256 << 20;

/** About what a `KeyValue` and its two views take on the heap. */
const PAIR_BYTES = 256;

export class ResponseBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isExceeded(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** Counts a version before it is copied. Returns whether it fits. */
  take(versions: Versions, version: number, keyOnly = false): boolean {
    const valueBytes = keyOnly ? 0 : versions.valueLength(version);
    this.#bytes += PAIR_BYTES + versions.key(version).length + valueBytes;
    return !this.isExceeded;
  }

  /** Returns `response`, unless keys are missing from it. */
  checked<T>(response: T, hasWritten: boolean): T | OversizedResponse {
    return this.isExceeded ? { kind: "oversized", bytesMax: this.#bytesMax, hasWritten } : response;
  }
}
