/** The writes of the benchmark `growth`: a fill, puts of many callers, and compactions. */

import { COMPACT, type GrpcClient, PUT, TXN } from "@holdfast/server";
import type { LoadClient } from "@holdfast/testkit";
import { Random } from "@holdfast/virtual";
import { scaled } from "../harness/scale.ts";

export interface Size {
  readonly keys: number;
  readonly valueBytes: number;
  /** Puts after the fill. Default: twice as many as there are keys, and at least 200,000. */
  readonly overwrites?: number;
  /** The keys are first written in mixed order. Default: in ascending order. */
  readonly isMixed?: boolean;
  /** The server keeps as much history as it does by itself. */
  readonly isUncompacted?: boolean;
}

const CALLERS = 64;
const TRANSACTION_PUTS = 125;
const COMPACTION_REVISIONS = 20_000;
/** A small store needs this many to save several snapshots. */
const OVERWRITES_MIN = 200_000;
const KEY_BYTES = 40;
/** Odd, so that multiplying by it permutes the 32-bit numbers. */
const SCATTER = 0x9e3779b1;

/** Consecutive numbers give keys that are far apart. */
export function keyOf(nth: number): Uint8Array {
  return ascendingKeyOf(Math.imul(nth, SCATTER) >>> 0);
}

/** The key before which a store has about `count` keys. */
export function keyAfter(count: number, { keys, isMixed }: Size): Uint8Array {
  return ascendingKeyOf(isMixed ? Math.floor((count / scaled(keys)) * 0xffffffff) : count);
}

function ascendingKeyOf(nth: number): Uint8Array {
  const name = nth.toString(16).padStart(8, "0");
  return Buffer.from(`/registry/things/${name}`.padEnd(KEY_BYTES, "-"));
}

export class GrowthWrites {
  /** Of the newest put. */
  revision = 0;
  readonly #client: LoadClient;
  readonly #keys: number;
  readonly #keyOf: (nth: number) => Uint8Array;
  readonly #overwrites: number;
  readonly #isCompacting: boolean;
  readonly #value: Uint8Array;
  readonly #random = new Random(1);

  constructor(client: LoadClient, { keys, valueBytes, overwrites, isMixed, isUncompacted }: Size) {
    this.#client = client;
    this.#keys = scaled(keys);
    this.#keyOf = isMixed === true ? keyOf : ascendingKeyOf;
    this.#overwrites = scaled(overwrites ?? Math.max(2 * keys, OVERWRITES_MIN));
    this.#isCompacting = isUncompacted !== true;
    this.#value = this.#random.bytes(valueBytes);
  }

  /** A transaction is too large for a `LoadClient`. */
  async fill(client: GrpcClient): Promise<void> {
    for (let from = 0; from < this.#keys; from += TRANSACTION_PUTS) {
      const length = Math.min(TRANSACTION_PUTS, this.#keys - from);
      const success = Array.from({ length }, (_, nth) => this.#putOf(from + nth));
      await client.call(TXN, { kind: "txn", success });
    }
  }

  /**
   * Makes half of the overwrites, of random keys. In order, whole files would become garbage at
   * once, and need no cleaning. Resolves with the bytes of their keys and values.
   */
  async overwrite(): Promise<number> {
    const count = Math.ceil(this.#overwrites / 2);
    let next = 0;
    const caller = async (): Promise<void> => {
      while (next++ < count) {
        const put = this.#putOf(this.#random.below(this.#keys));
        const revision = (await this.#client.call(PUT, put)).header?.revision ?? 0;
        this.revision = Math.max(this.revision, revision);
        // Kubernetes compacts to the revision of the round before, too.
        const before = revision - COMPACTION_REVISIONS;
        if (this.#isCompacting && before > 0 && before % COMPACTION_REVISIONS === 0) {
          await this.#client.call(COMPACT, { kind: "compact", revision: before });
        }
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
    return count * (KEY_BYTES + this.#value.length);
  }

  #putOf(nth: number) {
    return { kind: "put", key: this.#keyOf(nth), value: this.#value } as const;
  }
}
