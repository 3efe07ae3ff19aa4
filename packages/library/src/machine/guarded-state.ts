/** The state of a machine, with what guards it against failed commands and careless queries. */

import { atOnce } from "../steps.ts";
import { decodeInSteps, encodeChunksFor, encodeUpTo } from "../values/value-codec.ts";
import { ValueError } from "../values/value-errors.ts";
import { searchFlaw } from "./atomic/flaws.ts";
import { KeyOrders } from "./atomic/key-orders.ts";
import { type Query, QueryGuard, type QueryOptions } from "./atomic/query-guard.ts";
import { STATE, type Version } from "./version.ts";

/** Encoding a state of this size takes about 20 ms. */
export const MEDIUM_BYTES: number = 1 << 20;

export class GuardedState {
  /** The version that the state has, and whose commands and queries run. */
  readonly version: Version;
  /** A command may replace it with an equal copy, so don't keep it. */
  value: object;
  /** What the undo journal keeps from one command to the next. */
  orders: KeyOrders = new KeyOrders();
  /** A call has frozen a part of the state. A snapshot may be reading it, so `thaw` comes later. */
  needsThaw = false;
  /** A value that an atomic command has stored before format 8, and that may still be there. */
  knownFlaw: ValueError | undefined;
  /** Counts the commands that may have stored such a value. */
  #flaws = 0;
  readonly #queries = new QueryGuard();

  constructor(version: Version, value: object) {
    this.version = version;
    this.value = value;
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

  /** Like `bytes`, but yields after each chunk, and says why the state can't be stored. */
  *chunks(bytesMax: number): Generator<void, Uint8Array[] | ValueError | undefined> {
    if (!this.version.isPlain) return undefined;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    try {
      for (const chunk of encodeChunksFor(this.value, STATE)) {
        bytes += chunk.length;
        if (bytes > bytesMax) return undefined;
        chunks.push(chunk);
        yield;
      }
      return chunks;
    } catch (error) {
      if (error instanceof ValueError) return error;
      throw error;
    }
  }

  /** Why the state can't be stored. Reads at most 64 KiB of it. */
  flaw(): ValueError | undefined {
    try {
      // Unlike `next`, this ends the encoder, which then frees its buffer.
      const [_first] = this.version.isPlain ? encodeChunksFor(this.value, STATE) : [];
      return undefined;
    } catch (error) {
      if (error instanceof ValueError) return error;
      throw error;
    }
  }

  /** See `Journaled`. A search may take long, so it is left out while a flaw is known. */
  noteFlaw(search: (state: object) => ValueError | undefined): void {
    this.#flaws++;
    this.knownFlaw ??= search(this.value);
  }

  /** Reads the whole state to update `knownFlaw`. Commands may run while it yields. */
  *reviewFlaw(): Generator<void, void> {
    const flaws = this.#flaws;
    const found = yield* searchFlaw(this.value);
    if (found !== undefined || flaws === this.#flaws) this.knownFlaw = found;
  }

  /** Takes back what calls have frozen. JavaScript can't do that, so it decodes the state again. */
  thaw(): void {
    this.needsThaw = false;
    const chunks = atOnce(this.chunks(Number.POSITIVE_INFINITY));
    if (Array.isArray(chunks)) atOnce(this.load(chunks));
  }

  /** Replaces the state with the decoded chunks. It drops the old one first, to free its heap. */
  *load(chunks: readonly Uint8Array[]): Generator<void, void> {
    Object.assign(this, { value: {}, orders: new KeyOrders(), needsThaw: false });
    this.value = (yield* decodeInSteps(chunks)) as object;
    this.knownFlaw = undefined;
  }

  /**
   * Runs a query. If it tries to change the state, throws `Error` and changes nothing. The records
   * that a scan reads are guarded only in some of its calls, unless `checksScans` is set.
   */
  query(name: string, run: Query, input: unknown, options: QueryOptions): unknown {
    if (!this.version.isPlain) return run(this.value, input);
    return this.#queries.run({ name, run, input }, this, options);
  }
}
