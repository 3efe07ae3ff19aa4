/**
 * Bounds the memory of messages that are half received or not sent yet. At the limit, the client
 * that has kept the server waiting longest loses its call, so slow ones can't keep out the others.
 */

import { Chain, Link } from "@holdfast/replica";

/** The call that some bytes belong to. */
export interface Debtor {
  /** Ends the call, and frees its memory. */
  evict(): void;
  /** Only for the backlog. */
  debt?: Debt | undefined;
}

class Debt extends Link<Debtor> {
  bytes = 0;
}

const BYTES_MAX = 128 << 20;

export class Backlog {
  readonly bytesMax: number;
  /** Longest waiting first. */
  readonly #held = new Chain<Debtor>();
  #bytes = 0;

  constructor(bytesMax: number = BYTES_MAX) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Notes what a call holds now. The latest one stays, however much that is. */
  set(debtor: Debtor, bytes: number): void {
    debtor.debt ??= new Debt(debtor);
    const { debt } = debtor;
    this.#bytes += bytes - debt.bytes;
    debt.bytes = bytes;
    if (bytes === 0) this.#held.delete(debt);
    else this.#held.add(debt);
    while (bytes > 0 && this.#bytes > this.bytesMax && this.#held.size > 1) {
      const oldest = this.#held.first as Debtor;
      this.set(oldest, 0);
      oldest.evict();
    }
  }
}

/** Bounds memory that can't be taken back. At the limit, large items are refused and small pass. */
export class Allowance {
  readonly #smallBytes: number;
  #leftBytes: number;

  constructor(bytesMax: number, smallBytes: number) {
    this.#leftBytes = bytesMax;
    this.#smallBytes = smallBytes;
  }

  /** If it returns true, call `release` later. */
  reserve(bytes: number): boolean {
    if (bytes <= this.#smallBytes) return true;
    if (bytes > this.#leftBytes) return false;
    this.#leftBytes -= bytes;
    return true;
  }

  release(bytes: number): void {
    if (bytes > this.#smallBytes) this.#leftBytes += bytes;
  }
}
