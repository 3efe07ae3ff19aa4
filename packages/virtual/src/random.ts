/**
 * Seeded random numbers in named streams. The same seed and names give the same numbers on
 * every machine.
 */

/** The calls that the workload of a program may make on its random numbers. */
export interface RandomStream {
  /** An independent stream for one purpose. */
  fork(name: string | number): RandomStream;
  /** An integer in [0, 2^32). */
  word(): number;
  /** A number in [0, 1) with 53 random bits. */
  fraction(): number;
  /** An integer in [0, limit). `limit` is at most 2^32. */
  below(limit: number): number;
  /** True with a probability of `part / whole`. */
  chance(part: number, whole: number): boolean;
  /** Random bytes. */
  bytes(count: number): Uint8Array;
}

/**
 * A small, fast generator (sfc32). A stream made by {@link Random.fork} depends only on the seed
 * and the names, not on how many numbers were drawn before. So an additional draw in one place
 * changes nothing elsewhere.
 */
export class Random implements RandomStream {
  readonly #path: string;
  #a: number;
  #b: number;
  #c: number;
  #count = 1;

  /** The seed. A number and a string with the same digits give the same stream. */
  constructor(seed: number | string) {
    this.#path = String(seed);
    this.#a = hashText(this.#path, 0x9e3779b9);
    this.#b = hashText(this.#path, 0x243f6a88);
    this.#c = hashText(this.#path, 0xb7e15162);
    for (let i = 0; i < 12; i++) this.word();
  }

  fork(name: string | number): Random {
    return new Random(`${this.#path}/${name}`);
  }

  word(): number {
    const sum = (this.#a + this.#b + this.#count) | 0;
    this.#count = (this.#count + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  fraction(): number {
    return ((this.word() >>> 5) * 67108864 + (this.word() >>> 6)) / 9007199254740992;
  }

  below(limit: number): number {
    return Math.floor((this.word() / 4294967296) * limit);
  }

  chance(part: number, whole: number): boolean {
    return this.below(whole) < part;
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.word() & 0xff;
    return bytes;
  }
}

/** Hashes a string to 32 bits, mixed well enough to seed the generator. */
function hashText(text: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x85ebca6b);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) | 0;
}
