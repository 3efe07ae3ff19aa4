/**
 * Bounds the memory of a response. A transaction can ask for the same keys thousands of times, and
 * each member builds its response, again at each replay of the log.
 *
 * The budget decides only what is copied for the caller, never what is written. So members with
 * different budgets, or of a release without one, have the same state.
 */

import { arrivalOf, LateValues, type Steps } from "../cache/late-values.ts";
import type {
  CommandResponse,
  KeyValue,
  OperationResponse,
  OversizedResponse,
} from "../response.ts";
import type { KeySpace } from "../storage/key-space.ts";
import type { Versions } from "../storage/versions.ts";

export const RESPONSE_BYTES_MAX: number = 256 << 20;

/** About what a `KeyValue` and its two views take on the heap. */
const PAIR_BYTES = 256;
/** A response takes at most this many times as much on the heap as in any encoding. */
const HEAP_FACTOR = 32;

export class ResponseBudget {
  #bytesMax: number;
  readonly #diskBytesMax: number | undefined;
  readonly #keys: KeySpace;
  #bytes = 0;
  #late: LateValues | undefined;

  /** `diskBytesMax` replaces `bytesMax` once the response needs a value from the disk. */
  constructor(bytesMax: number, keys: KeySpace, diskBytesMax?: number) {
    this.#keys = keys;
    this.#bytesMax = bytesMax;
    this.#diskBytesMax = diskBytesMax;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  get isExceeded(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** For the values of the response. Undefined while none of the store is on disk. */
  get late(): LateValues | undefined {
    if (this.#keys.versions.addresses.bytes > 0) this.#late ??= new LateValues(this.#keys, true);
    return this.#late;
  }

  /**
   * Whether a sort may read values of this size. With `areReturned`, all of them go into the
   * response, whatever their order is. If it may not, the response is given up.
   */
  allowsSort(bytes: number, areReturned: boolean): boolean {
    const isLarge = this.#diskBytesMax !== undefined && bytes > this.#diskBytesMax;
    if (isLarge) this.#bytesMax = this.#diskBytesMax;
    if ((isLarge || areReturned) && this.#bytes + bytes > this.#bytesMax) this.#bytes += bytes;
    return !this.isExceeded;
  }

  /** For a read that is given up before `checked`. */
  release(): void {
    this.#late?.release();
  }

  /** Counts a version before it is copied. Returns whether it fits. */
  take(versions: Versions, version: number, keyOnly = false): boolean {
    const valueBytes = keyOnly ? 0 : versions.valueLength(version);
    if (this.#diskBytesMax !== undefined && !keyOnly && versions.isOnDisk(version)) {
      this.#bytesMax = this.#diskBytesMax;
    }
    this.#bytes += PAIR_BYTES + versions.key(version).length + valueBytes;
    return !this.isExceeded;
  }

  /** Waits for the values that are on disk. Returns `response`, unless something is missing. */
  *checked<T>(response: T, hasWritten: boolean): Steps<T | OversizedResponse> {
    const late = this.#late;
    const bytesMax = this.#bytesMax;
    if (this.isExceeded) {
      late?.release();
      return { kind: "oversized", bytesMax, hasWritten };
    }
    if (late === undefined) return response;
    late.responseBytes = Math.max(late.bytes, this.#bytes / HEAP_FACTOR);
    yield* arrivalOf(late);
    if (!late.isLost) return response;
    return { kind: "oversized", bytesMax, hasWritten, isUnreadable: true };
  }
}

/** The memory that these pairs take, as a budget counts it. */
export function memoryOfPairs(kvs: readonly KeyValue[]): number {
  let bytes = 0;
  for (const { key, value } of kvs) bytes += PAIR_BYTES + key.length + value.length;
  return bytes;
}

/** Like `memoryOfPairs`, for all pairs in a response. */
export function memoryOfResponse(response: CommandResponse | OperationResponse): number {
  if (response.kind === "put") return response.prevKv ? memoryOfPairs([response.prevKv]) : 0;
  if (response.kind === "range") return memoryOfPairs(response.kvs);
  if (response.kind === "delete-range") return memoryOfPairs(response.prevKvs);
  if (response.kind !== "txn") return 0;
  return response.responses.reduce((sum, one) => sum + memoryOfResponse(one), 0);
}
