/**
 * Bounds the memory of the writes, commands and queries that a process has in flight (overload-9).
 * Each call has a copy of its input from the moment it is made, also while it waits for its turn.
 * So a call that doesn't fit can't wait, and fails at once.
 */

import { withoutStack } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { OVERLOADED } from "./retry.ts";

/** Calls up to this size have a reserve, so that large ones can't crowd them out. */
const SMALL_CALL_BYTES = 32 << 10;
const RESERVE_BYTES = 8 << 20;
/** This many large calls always fit, whatever their size. */
const LARGE_CALLS_MIN = 2;

/** All handles of a process share one. */
export class CallMemory {
  readonly #bytesMax: number;
  readonly #callsMax: number;
  #bytes = 0;
  #calls = 0;
  #smallBytes = 0;
  #largeCalls = 0;

  constructor(bytesMax: number, callsMax: number) {
    this.#bytesMax = bytesMax;
    this.#callsMax = callsMax;
  }

  /** Counts a call with an input of this size, until `release`. Throws `NotDone`. */
  take(bytes: number): void {
    this.#check(bytes);
    this.#count(bytes, 1);
  }

  /**
   * Throws `NotDone` for large text or bytes that `take` would refuse. Encoding a flood of them
   * first would use up the time of the calls that are admitted.
   */
  foresee(input: unknown): void {
    const isSized = typeof input === "string" || input instanceof Uint8Array;
    if (isSized && input.length > SMALL_CALL_BYTES) this.#check(input.length);
  }

  #check(bytes: number): void {
    const isSmall = bytes <= SMALL_CALL_BYTES;
    const isAssured = isSmall
      ? this.#smallBytes < RESERVE_BYTES
      : this.#largeCalls < LARGE_CALLS_MIN;
    if (this.#calls >= this.#callsMax) throw refusal(`${this.#calls} calls`);
    if (!isAssured && this.#bytes + bytes > this.#bytesMax)
      throw refusal(`${Math.round(this.#bytes / 1e6)} MB of calls`);
  }

  release(bytes: number): void {
    this.#count(bytes, -1);
  }

  #count(bytes: number, sign: 1 | -1): void {
    this.#bytes += sign * bytes;
    this.#calls += sign;
    if (bytes <= SMALL_CALL_BYTES) this.#smallBytes += sign * bytes;
    else this.#largeCalls += sign;
  }
}

/** The share of one call. Its size is known only once the input is copied or encoded. */
export class CallShare {
  readonly #memory: CallMemory;
  #bytes: number | undefined;

  constructor(memory: CallMemory) {
    this.#memory = memory;
  }

  /** Throws `NotDone`. Only the first size counts, as an input may be copied and then encoded. */
  take(bytes: number): void {
    if (this.#bytes !== undefined) return;
    this.#memory.take(bytes);
    this.#bytes = bytes;
  }

  readonly release = (): void => {
    if (this.#bytes !== undefined) this.#memory.release(this.#bytes);
  };

  /** Returns the promise of `start`, and releases the share when that has ended or has thrown. */
  during<T>(start: () => Promise<T>): Promise<T> {
    try {
      const call = start();
      call.then(this.release, this.release);
      return call;
    } catch (error) {
      this.release();
      throw error;
    }
  }
}

function refusal(load: string): NotDone {
  const remedy = "await some calls before you make more, or give the process more memory";
  const message = `This process has ${load} in flight, and no memory for another: ${remedy}`;
  return withoutStack(() => new NotDone(OVERLOADED, message));
}
