/**
 * Bounds what the unfinished lists of a handle hold together. The store may be far larger than the
 * memory of this process, and a list that can't fit must fail before the process does.
 */

import { NotDone } from "../errors.ts";
import { OVERLOADED } from "../waiting/retry.ts";

export class ListMemory {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#bytesMax = bytesMax;
  }

  /** Counts the bytes that `read` passes to `keep`, until it ends. `keep` throws `NotDone`. */
  async during<T>(read: (keep: (bytes: number) => void) => Promise<T>): Promise<T> {
    let own = 0;
    try {
      return await read((bytes) => {
        own += bytes;
        this.#bytes += bytes;
        if (this.#bytes > this.#bytesMax) throw this.#refusal(own);
      });
    } finally {
      this.#bytes -= own;
    }
  }

  #refusal(own: number): NotDone {
    const problem = `more than the ${Math.floor(this.#bytesMax / 1e6)} MB that this process can spare`;
    const remedy = "list the keys page by page, with the options limit and after";
    return own > this.#bytesMax
      ? new NotDone("too-large", `The items need ${problem}: ${remedy}`)
      : new NotDone(OVERLOADED, `The lists in flight need ${problem}: try again, or ${remedy}`);
  }
}
