/** The random numbers of a command: the same on every member, and in every later release. */

import { nextWord, seedWord } from "@holdfast/raft";

/** Returns the next 32 bits. */
export type Words = () => number;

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
