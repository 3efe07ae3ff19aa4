/**
 * Bounds the memory of messages that are half received or not sent yet. At the limit, the client
 * that has kept the server waiting longest loses its call, so slow ones can't keep out the others.
 */

/** The call that some bytes belong to. */
export interface Debtor {
  /** Ends the call, and frees its memory. */
  evict(): void;
}

const BYTES_MAX = 128 << 20;

export class Backlog {
  readonly bytesMax: number;
  /** Longest waiting first. */
  readonly #held = new Map<Debtor, number>();
  #bytes = 0;

  constructor(bytesMax: number = BYTES_MAX) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Notes what a call holds now. The latest one stays, however much that is. */
  set(debtor: Debtor, bytes: number): void {
    this.#bytes += bytes - (this.#held.get(debtor) ?? 0);
    if (bytes === 0) this.#held.delete(debtor);
    else this.#held.set(debtor, bytes);
    if (bytes === 0 || this.#bytes <= this.bytesMax) return;
    for (const oldest of this.#held.keys()) {
      if (this.#bytes <= this.bytesMax || this.#held.size === 1) return;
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
