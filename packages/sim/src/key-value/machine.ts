/** The state machine of campaigns: a key-value store with an incremental hash of its state. */

import type { Index } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Machine, Position, ResultCodec } from "@holdfast/replica";
import { putU32At } from "@holdfast/replica";
import { decodeCommand } from "./command.ts";

/** `get` returns the value, `put` null, `delete` and `cas` whether they changed anything. */
export type Result = number | boolean | null;

const OTHERS: readonly (boolean | null)[] = [null, false, true];

const MAGIC = 0x484b5631;

export class KeyValueMachine implements Machine<Result> {
  /** Whether commands go on while a snapshot is read. */
  readonly #isFrozen: boolean;
  /** Index of the last applied command, and how many were applied. */
  #lastIndex: Index = 0;
  #applied = 0;
  /** Values by key; 0 means absent. */
  #values: number[] = [];
  /** Sums over all keys, so that the hash depends on the state and not on its history. */
  #low = 0;
  #high = 0;

  /** Four bytes for a number, one for any other result. */
  readonly results: ResultCodec<Result> = {
    encode(result) {
      if (typeof result !== "number") return Uint8Array.of(OTHERS.indexOf(result));
      const bytes = new Uint8Array(4);
      new DataView(bytes.buffer).setUint32(0, result, true);
      return bytes;
    },
    decode(bytes) {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
      return bytes.length === 4 ? view.getUint32(0, true) : (OTHERS[view.getUint8(0)] ?? null);
    },
  };
  constructor(isFrozen: boolean = false) {
    this.#isFrozen = isFrozen;
  }

  apply(bytes: Uint8Array, { index }: Position): Result {
    const { kind, key, value, to } = decodeCommand(bytes);
    assert(index > this.#lastIndex, "machine: applied twice or out of order");
    this.#lastIndex = index;
    this.#applied++;
    const before = this.#values[key] ?? 0;
    switch (kind) {
      case "get":
        return this.get(key);
      case "put":
        this.#set(key, value);
        return null;
      case "delete":
        this.#set(key, 0);
        return before !== 0;
      case "cas":
        if (before === value) this.#set(key, to);
        return before === value;
    }
  }

  /** The same as the result of a `get`. */
  get(key: number): Result {
    return this.#values[key] || null;
  }

  /** Four chunks of uneven size, each encoded when it is read. */
  *snapshot(resume: () => void): Generator<Uint8Array> {
    const head = encodeWords([MAGIC, this.#lastIndex, this.#applied]);
    const values = [...this.#values];
    if (this.#isFrozen) resume();
    const half = values.length >> 1;
    yield head.subarray(0, 3);
    yield head.subarray(3);
    yield encodeWords(values.slice(0, half));
    yield encodeWords(values.slice(half));
  }

  /** Parses the bytes only when all chunks are there, as reading them from a disk may fail. */
  async restore(chunks: AsyncIterable<Uint8Array>, { index }: Position): Promise<void> {
    const bytes: number[] = [];
    for await (const chunk of chunks) for (const byte of chunk) bytes.push(byte);
    assert(bytes.length >= 12 && bytes.length % 4 === 0, "machine: a snapshot ends early");
    const view = new DataView(Uint8Array.from(bytes).buffer);
    const words = Array.from({ length: bytes.length / 4 }, (_, at) => view.getUint32(4 * at, true));
    const [magic, lastIndex = 0, applied = 0, ...values] = words;
    assert(magic === MAGIC, "machine: not a snapshot of this machine");
    assert(lastIndex <= index, "machine: a snapshot from after its index");
    this.#lastIndex = lastIndex;
    this.#applied = applied;
    this.#values = [];
    this.#low = 0;
    this.#high = 0;
    for (const [key, value] of values.entries()) this.#set(key, value);
  }

  /** A safe integer. Different states have the same hash only by chance. */
  stateHash(index: Index = this.#lastIndex): number | undefined {
    if (index < this.#lastIndex) return undefined;
    const low = (this.#low + mix(this.#lastIndex, this.#applied, 0x3c6ef372)) | 0;
    const high = (this.#high + mix(this.#applied, this.#lastIndex, 0x6a09e667)) | 0;
    return (high & 0x1fffff) * 4_294_967_296 + (low >>> 0);
  }

  #set(key: number, value: number): void {
    while (this.#values.length <= key) this.#values.push(0);
    this.#count(key, this.#values[key] ?? 0, -1);
    this.#count(key, value, 1);
    this.#values[key] = value;
  }

  /** Absent values (0) add nothing. */
  #count(key: number, value: number, sign: 1 | -1): void {
    if (value === 0) return;
    this.#low = (this.#low + sign * mix(key, value, 0x51ed270b)) | 0;
    this.#high = (this.#high + sign * mix(value, key, 0x2545f491)) | 0;
  }
}

function encodeWords(words: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(4 * words.length);
  for (const [at, word] of words.entries()) putU32At(bytes, 4 * at, word);
  return bytes;
}

/** Hashes two numbers to 32 bits. Their order matters. */
function mix(one: number, other: number, seed: number): number {
  let hash = Math.imul(one ^ seed, 0x85ebca6b);
  hash ^= hash >>> 15;
  hash = Math.imul(hash ^ (other + (hash << 6)), 0xc2b2ae35);
  hash ^= hash >>> 13;
  hash = Math.imul(hash + seed, 0x9e3779b1);
  return hash ^ (hash >>> 16);
}
