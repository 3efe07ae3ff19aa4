/** Encodes the keys of a long range as protobuf while they are sent, one part after the other. */

import type { Store } from "@holdfast/kv";
import { pairBytes, RANGE_RESPONSE, type Waiter } from "@holdfast/kv";
import { type Paced, waitFor } from "../../state/disk-values.ts";
import { accepted } from "../store-refused.ts";
import { limitOf, type Part, type PinnedRequest } from "./range-parts.ts";

/** The field `kvs` of etcd's `RangeResponse`. */
export class EncodedRange {
  /**
   * Throws `StoreRefused` if the store no longer keeps the revision. A part is empty if all keys
   * that it has looked at are deleted or filtered out.
   */
  readonly parts: Paced<Uint8Array>;
  /** The memory of the newest part. */
  #memory: ArrayBuffer | undefined;
  /** That part was sent, so the next one may overwrite it. */
  #isSent = false;

  /** `first` has been read already. The other parts end with the key that exceeds `partBytes`. */
  constructor(
    store: Store,
    request: PinnedRequest,
    first: Part,
    partBytes: number,
    waiter?: Waiter,
  ) {
    this.parts = this.#encode(store, request, first, partBytes, waiter);
  }

  /**
   * Says that nothing reads this part any more, so that its memory can be used again. With new
   * memory for each part, a long response would cause several full garbage collections.
   */
  recycle(part: Uint8Array): void {
    if (part.buffer === this.#memory) this.#isSent = true;
  }

  *#encode(
    store: Store,
    request: PinnedRequest,
    { kvs, next }: Part,
    partBytes: number,
    waiter: Waiter | undefined,
  ): Paced<Uint8Array> {
    const firstBytes = kvs.reduce((sum, kv) => sum + pairBytes(kv), 0);
    yield RANGE_RESPONSE.encodeLong({ kind: "range", kvs, more: false, count: 0 }, firstBytes);
    let left = limitOf(request) - kvs.length;
    for (let key = next; key !== undefined; ) {
      const part = accepted(store.reads.protobufPart({ ...request, key }, left, partBytes));
      const late = store.reads.newLateValues();
      late.isShortLived = true;
      const finish = part.encode(late, (bytes) => this.#allocate(bytes));
      yield* waitFor(late.arrive(waiter));
      yield finish();
      left -= part.count;
      key = part.next;
    }
  }

  /** New memory is a little larger than needed, because the parts differ in size. */
  #allocate(bytes: number): ArrayBuffer {
    const old = this.#isSent ? this.#memory : undefined;
    const fits = old !== undefined && bytes <= old.byteLength && old.byteLength <= 2 * bytes;
    this.#memory = fits ? old : new ArrayBuffer(bytes + (bytes >>> 4));
    this.#isSent = false;
    return this.#memory;
  }
}
