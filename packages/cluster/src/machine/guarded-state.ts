/**
 * The state of a machine, with the checks that only this process makes. None of them decides how an
 * entry ends (application-7).
 */

import { shown } from "../known-options.ts";
import { areEqual } from "../values/value-bytes.ts";
import { decodeState, encodeChunks, encodeUpTo } from "../values/value-codec.ts";
import { ValueError } from "../values/value-errors.ts";
import { STATE, type Version } from "./version.ts";

/** Encoding takes a millisecond or two for a small state, and about 20 ms for a medium one. */
const SMALL_BYTES = 64 << 10;
export const MEDIUM_BYTES: number = 1 << 20;
/** The calls of each query that are checked, and then ever fewer. */
const CHECKED_CALLS = 64;
/** A burst of queries runs without a pause, so its checks stop after this many bytes of state. */
const BURST_BYTES = 2 * SMALL_BYTES;

export class GuardedState {
  /** The version that the state has, and whose commands and queries run. */
  readonly version: Version;
  value: object;
  /** Set if an inherited `upgrade` has converted the state again while it was loaded. */
  readonly mistake: Error | undefined;
  /** How often each query was called. */
  readonly #asked = new Map<string, number>();
  /** The queries that have changed the state before. */
  readonly #caught = new Set<string>();
  /** The bytes that were checked since the call stack was last empty. */
  #burstBytes = 0;

  constructor(version: Version, value: object, mistake?: Error) {
    this.version = version;
    this.value = value;
    this.mistake = mistake;
  }

  /** The whole state. Undefined if it is larger, or if the codec can't store it. */
  bytes(bytesMax: number): Uint8Array | undefined {
    if (!this.version.isPlain) return undefined;
    try {
      return encodeUpTo(bytesMax, this.value, STATE);
    } catch {
      return undefined;
    }
  }

  /** Why the state can't be stored. Reads at most 64 KiB of it. */
  flaw(): ValueError | undefined {
    try {
      if (this.version.isPlain) encodeChunks(this.value, STATE).next();
      return undefined;
    } catch (error) {
      if (error instanceof ValueError) return error;
      throw error;
    }
  }

  /** Runs a query. If it is found to change the state, takes that back and throws `Error`. */
  guard<T>(query: string, run: () => T): T {
    const bytesMax = this.#bytesToCheck(query);
    if (bytesMax === 0) return run();
    const before = this.bytes(bytesMax);
    if (this.#burstBytes === 0) void Promise.resolve().then(() => (this.#burstBytes = 0));
    this.#burstBytes += before?.length ?? bytesMax;
    try {
      return run();
    } finally {
      if (before !== undefined) this.#checkUnchanged(query, before);
    }
  }

  #checkUnchanged(query: string, before: Uint8Array): void {
    if (areEqual(before, this.bytes(before.length))) return;
    // Otherwise this member would differ from the others from now on.
    this.value = decodeState(before) as object;
    this.#caught.add(query);
    throw new Error(`Query ${shown(query)} changes the state: let it work on a copy`);
  }

  /** A mistake shows early, and checks take time. */
  #bytesToCheck(query: string): number {
    if (this.#caught.has(query)) return MEDIUM_BYTES;
    // The call isn't counted, so a later one gets its check.
    if (this.#burstBytes >= BURST_BYTES) return 0;
    const calls = (this.#asked.get(query) ?? 0) + 1;
    this.#asked.set(query, calls);
    if (Number.isInteger(Math.log2(calls))) return MEDIUM_BYTES;
    return calls <= CHECKED_CALLS ? SMALL_BYTES : 0;
  }
}
