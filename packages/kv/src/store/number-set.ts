/** A set of small whole numbers: one entry for 32 of them, as a large `Set` stops the process. */

export class NumberSet {
  /** The numbers from 32 x key on, as bits. */
  readonly #masks = new Map<number, number>();

  add(value: number): void {
    const at = value >>> 5;
    this.#masks.set(at, (this.#masks.get(at) ?? 0) | (1 << (value & 31)));
  }

  delete(value: number): void {
    const at = value >>> 5;
    const mask = (this.#masks.get(at) ?? 0) & ~(1 << (value & 31));
    if (mask === 0) this.#masks.delete(at);
    else this.#masks.set(at, mask);
  }

  *[Symbol.iterator](): Generator<number, void> {
    for (const [at, mask] of this.#masks) {
      for (let bit = 0; bit < 32; bit++) {
        if ((mask & (1 << bit)) !== 0) yield at * 32 + bit;
      }
    }
  }
}
