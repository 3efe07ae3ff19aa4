/** Writes values that say which put they are from, and checks that a server has lost none. */

import { COMPACT, PUT, RANGE } from "@holdfast/server";
import { LoadClient } from "@holdfast/testkit";
import type { Place } from "../harness/etcd-servers.ts";
import { keyOf } from "./growth-writes.ts";

const CALLERS = 16;
const COMPACTION_REVISIONS = 4000;
const PAGE_KEYS = 1000;
/** The client copies a response again for each of its frames, so a large one takes long. */
const PAGE_BYTES = 256 << 10;

export class WrittenKeys {
  /** The number of acknowledged puts, and the revision of the newest. */
  writes = 0;
  revision = 0;
  readonly #valueBytes: number;
  /** By key: the revision of its last acknowledged put, and the number of that put. */
  readonly #revisions: Float64Array;
  readonly #puts: Float64Array;
  #sent = 0;

  constructor(keys: number, valueBytes: number) {
    this.#valueBytes = valueBytes;
    this.#revisions = new Float64Array(keys);
    this.#puts = new Float64Array(keys);
  }

  /** Has `count` more puts acknowledged. Each promise is a caller, with one put in flight. */
  write(client: LoadClient, count: number, pick: () => number): readonly Promise<void>[] {
    const goal = this.writes + count;
    return Array.from({ length: CALLERS }, async () => {
      while (this.writes < goal) await this.#put(client, pick());
    });
  }

  /** Each key must have its last acknowledged put, or a later one. */
  async check({ clientUrl }: Place, keysOnly = false): Promise<void> {
    const client = new LoadClient(new URL(clientUrl).host);
    const numbers = new Map(Array.from(this.#puts, (_, nth) => [String(keyOf(nth)), nth]));
    const found = new Float64Array(numbers.size);
    const limit = keysOnly ? PAGE_KEYS : Math.ceil(PAGE_BYTES / this.#valueBytes);
    // A learner serves only local reads.
    const page = { rangeEnd: Uint8Array.of(0), limit, keysOnly, serializable: true };
    try {
      for (let key = Uint8Array.of(0), isLast = false; !isLast; ) {
        const { kvs, more } = await client.call(RANGE, { kind: "range", key, ...page });
        for (const kv of kvs) {
          const nth = numbers.get(String(Buffer.from(kv.key))) ?? -1;
          if (keysOnly || this.#isRight(nth, kv.modRevision, kv.value)) found[nth] = kv.modRevision;
        }
        [key, isLast] = [Uint8Array.of(...(kvs.at(-1)?.key ?? []), 0), !more];
      }
    } finally {
      client.close();
    }
    const lost = this.#revisions.findIndex((revision, nth) => (found[nth] ?? 0) < revision);
    if (lost >= 0) throw new Error(`Key ${lost} has lost its put of ${this.#revisions[lost]}`);
  }

  async #put(client: LoadClient, nth: number): Promise<void> {
    const put = ++this.#sent;
    const request = { kind: "put", key: keyOf(nth), value: this.#valueOf(nth, put) } as const;
    const revision = (await client.call(PUT, request)).header?.revision ?? 0;
    this.writes++;
    this.revision = Math.max(this.revision, revision);
    if (revision > (this.#revisions[nth] ?? 0)) {
      this.#revisions[nth] = revision;
      this.#puts[nth] = put;
    }
    if (revision % COMPACTION_REVISIONS > 0) return;
    await client.call(COMPACT, { kind: "compact", revision });
  }

  #valueOf(nth: number, put: number): Buffer {
    return Buffer.alloc(this.#valueBytes, `${put} of ${nth},`);
  }

  #isRight(nth: number, revision: number, value: Uint8Array): boolean {
    const named = Number.parseInt(String(Buffer.from(value.subarray(0, 20))), 10);
    const put = revision === this.#revisions[nth] ? (this.#puts[nth] ?? 0) : named;
    return this.#valueOf(nth, put).equals(value);
  }
}

/** Throws unless the metric is positive. A run in which it isn't has missed its purpose. */
export async function requireMetric({ clientUrl }: Place, name: string): Promise<void> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  const value = Number(
    text
      .split("\n")
      .find((line) => line.startsWith(name))
      ?.split(" ")
      .at(-1),
  );
  if (!(value > 0)) throw new Error(`${name} is ${value}: run with a larger --scale`);
}
