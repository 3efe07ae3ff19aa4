/** The state of a machine, with what guards it against failed commands and careless queries. */

import { encodeChunksFor, encodeUpTo } from "../values/value-codec.ts";
import { ValueError } from "../values/value-errors.ts";
import { KeyOrders } from "./atomic/key-orders.ts";
import { QueryGuard } from "./atomic/query-guard.ts";
import { STATE, type Version } from "./version.ts";

/** Encoding a state of this size takes about 20 ms. */
export const MEDIUM_BYTES: number = 1 << 20;

export class GuardedState {
  /** The version that the state has, and whose commands and queries run. */
  readonly version: Version;
  readonly value: object;
  /** What the undo journal keeps from one command to the next. */
  readonly orders: KeyOrders = new KeyOrders();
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

  /** Why the state can't be stored. Reads at most 64 KiB of it. */
  flaw(): ValueError | undefined {
    try {
      if (this.version.isPlain) encodeChunksFor(this.value, STATE).next();
      return undefined;
    } catch (error) {
      if (error instanceof ValueError) return error;
      throw error;
    }
  }

  /**
   * Runs a query. If it tries to change the state, throws `Error` and changes nothing. A query that
   * scans a large state is checked only now and then, unless `checksScans` is set.
   */
  query(name: string, run: (state: object) => unknown, checksScans = false): unknown {
    if (!this.version.isPlain) return run(this.value);
    return this.#queries.run(name, this.value, run, checksScans);
  }
}
