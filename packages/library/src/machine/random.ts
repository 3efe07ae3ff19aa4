/** The random numbers of a command: the same on every member, and in every later release. */

import { nextWord, seedWord } from "@holdfast/raft";
import { Hash } from "../values/hash.ts";

/** Returns the next 32 bits. */
export type Words = () => number;

/**
 * Returns 32 bytes that follow from the key and the data. All members of a cluster need the same
 * one.
 */
export type KeyedHash = (key: string, data: string | Uint8Array) => Uint8Array;

const HASH_WORDS = 8;

/** A keyed hash for tests and simulations. Its results are repeatable, and easy to guess. */
export function weakHash(key: string, data: string | Uint8Array): Uint8Array {
  const hashOf = (nth: number): number => {
    const hash = new Hash().word(nth);
    return (typeof data === "string" ? hash.text(data) : hash.bytes(data)).text(key).value;
  };
  const next = wordsAt(hashOf(1), hashOf(2), hashOf(3));
  return Uint8Array.from({ length: 4 * HASH_WORDS }, next);
}

/** The words of the hashes of `place` with a counter. Only who has `key` can predict them. */
export function keyedWords(hash: KeyedHash, key: string, place: string): Words {
  let count = 0;
  let bytes: Uint8Array = new Uint8Array();
  return () => {
    const nth = count % HASH_WORDS;
    if (nth === 0) bytes = hash(key, `${place} ${count}`);
    count++;
    let word = 0;
    for (let at = 4 * nth; at < 4 * nth + 4; at++) word = (word << 8) | (bytes[at] as number);
    return word >>> 0;
  };
}

/** For commands before the ledger, which must replay with their old results. 32 bits of state. */
export function oldWords(index: number, date: number): Words {
  let word = 0;
  return () => {
    word = nextWord(word === 0 ? seedWord(index, date) : word);
    return word;
  };
}

/**
 * The generator sfc32, with 128 bits of state. Each step is reversible, so no two commands have the
 * same sequence. `nth` tells apart the timers that fire at one entry.
 */
export function wordsAt(index: number, date: number, nth: number): Words {
  let a = index | 0;
  let b = Math.floor(index / 2 ** 32) ^ (Math.floor(date / 2 ** 32) << 21);
  let c = date | 0;
  let counter = nth | 0;
  const next = (): number => {
    const word = (a + b + counter) | 0;
    counter = (counter + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + word) | 0;
    return word >>> 0;
  };
  // The seeds of neighboring commands differ in a few bits only.
  for (let round = 0; round < 20; round++) next();
  return next;
}

/** From 0 to 1, exclusive, with 53 bits: as many as a number has. */
export function fractionOf(next: Words): number {
  return ((next() >>> 5) * 2 ** 26 + (next() >>> 6)) / 2 ** 53;
}

/** A UUID of version 4 (RFC 9562). */
export function uuidOf(next: Words): string {
  const words = [next(), (next() & ~0xf000) | 0x4000, (next() >>> 2) | 0x8000_0000, next()];
  const digits = words.map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}
