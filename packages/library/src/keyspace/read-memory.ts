/**
 * Counts what many readers hold together: the lists, maps and watches of a handle, or the clients
 * of a member (cache-11). The store may be far larger than the memory of this process, so a reader
 * that can't fit must fail before the process does. It can't wait: the others may never let go.
 */

import type { Signal } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { OVERLOADED } from "../waiting/retry.ts";

/** A reader that holds no more than this is never refused, so locks and settings always pass. */
export const SMALL_BYTES: number = 1 << 15;

export class ReadMemory {
  readonly bytesMax: number;
  /** The sum of what `hold` counts. */
  heldBytes = 0;
  readonly #held = new WeakMap<object, { readonly bytes: number; holders: number }>();
  #listedBytes = 0;

  constructor(bytesMax: number = Number.POSITIVE_INFINITY) {
    this.bytesMax = bytesMax;
  }

  /** Counts `value` until the result is called or `ended` fires. A shared value counts once. */
  hold(value: object, bytes: number, ended?: Signal): () => void {
    const known = this.#held.get(value);
    const held = known?.holders ? known : { bytes, holders: 0 };
    this.#held.set(value, held);
    if (held.holders++ === 0) this.heldBytes += bytes;
    let isHeld = true;
    const release = (): void => {
      ended?.removeEventListener("abort", release);
      if (isHeld && --held.holders === 0) this.heldBytes -= held.bytes;
      isHeld = false;
    };
    ended?.addEventListener("abort", release);
    return release;
  }

  /** Counts the bytes that `read` passes to `keep`, until it ends. `keep` throws `NotDone`. */
  async during<T>(read: (keep: (bytes: number) => void) => Promise<T>): Promise<T> {
    let own = 0;
    try {
      return await read((bytes) => {
        own += bytes;
        this.#listedBytes += bytes;
        const leftBytes = this.bytesMax - this.heldBytes;
        if (own > SMALL_BYTES && this.#listedBytes > leftBytes) throw this.refusal(own > leftBytes);
      });
    } finally {
      this.#listedBytes -= own;
    }
  }

  /** `isFinal` says that the items wouldn't fit even once the lists in flight have ended. */
  refusal(isFinal: boolean): NotDone {
    const leftMb = Math.floor(Math.max(0, this.bytesMax - this.heldBytes) / 1e6);
    const problem = `more than the ${leftMb} MB that this process can spare`;
    const remedy = "list the keys page by page, with the options limit and after";
    return isFinal
      ? new NotDone("too-large", `The items need ${problem}: ${remedy}`)
      : new NotDone(OVERLOADED, `The lists in flight need ${problem}: try again, or ${remedy}`);
  }
}
