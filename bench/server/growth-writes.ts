/** The writes of the benchmark `growth`: puts of many callers, and regular compactions. */

import { COMPACT, PUT } from "@holdfast/server/internal";
import { Random } from "@holdfast/virtual";
import { scaled } from "../harness/scale.ts";
import type { LoadClient } from "./load-client.ts";

export interface Size {
  readonly keys: number;
  readonly valueBytes: number;
  /** Puts after the fill. Default: twice as many as there are keys, and at least 200,000. */
  readonly overwrites?: number;
  /** The server keeps as much history as it does by itself. */
  readonly isUncompacted?: boolean;
}

const CALLERS = 64;
const COMPACTION_REVISIONS = 20_000;
/** A small store needs this many to save several snapshots. */
const OVERWRITES_MIN = 200_000;
const KEY_BYTES = 40;
/** Odd, so that multiplying by it permutes the 32-bit numbers. */
const SCATTER = 0x9e3779b1;

/** Consecutive numbers give keys that are far apart. */
export function keyOf(nth: number): Uint8Array {
  const name = (Math.imul(nth, SCATTER) >>> 0).toString(16).padStart(8, "0");
  return Buffer.from(`/registry/things/${name}`.padEnd(KEY_BYTES, "-"));
}

export class GrowthWrites {
  /** Of the newest put. */
  revision = 0;
  readonly #client: LoadClient;
  readonly #keys: number;
  readonly #overwrites: number;
  readonly #isCompacting: boolean;
  readonly #value: Uint8Array;
  readonly #random = new Random(1);

  constructor(client: LoadClient, { keys, valueBytes, overwrites, isUncompacted }: Size) {
    this.#client = client;
    this.#keys = scaled(keys);
    this.#overwrites = scaled(overwrites ?? Math.max(2 * keys, OVERWRITES_MIN));
    this.#isCompacting = isUncompacted !== true;
    this.#value = this.#random.bytes(valueBytes);
  }

  fill(): Promise<void> {
    return this.#put(this.#keys, (nth) => nth);
  }

  /**
   * Makes half of the overwrites, of random keys. In order, whole files would become garbage at
   * once, and need no cleaning. Resolves with the bytes of their keys and values.
   */
  async overwrite(): Promise<number> {
    const count = Math.ceil(this.#overwrites / 2);
    await this.#put(count, () => this.#random.below(this.#keys));
    return count * (KEY_BYTES + this.#value.length);
  }

  async #put(count: number, pick: (nth: number) => number): Promise<void> {
    let next = 0;
    const caller = async (): Promise<void> => {
      while (next < count) {
        const put = { kind: "put", key: keyOf(pick(next++)), value: this.#value } as const;
        const revision = (await this.#client.call(PUT, put)).header?.revision ?? 0;
        this.revision = Math.max(this.revision, revision);
        if (this.#isCompacting && revision % COMPACTION_REVISIONS === 0) {
          await this.#client.call(COMPACT, { kind: "compact", revision });
        }
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
  }
}
