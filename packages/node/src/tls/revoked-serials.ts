/**
 * The serial numbers in a revocation list, as a hash table of offsets into its entries. A `Set`
 * with a string for each of 100,000 entries would block the event loop while it is built.
 */

import { bodyAt, endAt, INTEGER, LONG_TIME, need, SEQUENCE, SHORT_TIME } from "./der.ts";

export class RevokedSerials {
  readonly #entries: Buffer;
  /** Where each serial number begins in `#entries`, with linear probing. 0 is a free slot. */
  readonly #slots: Uint32Array;
  /** Entries of the list. */
  readonly size: number;

  /** Throws `RangeError` unless all of `entries` is well-formed. */
  constructor(entries: Buffer) {
    const serials: number[] = [];
    for (let at = 0; at < entries.length; at = endAt(entries, at, entries.length)) {
      serials.push(serialAt(entries, at));
    }
    this.#entries = entries;
    this.#slots = new Uint32Array(2 * serials.length + 1);
    this.size = serials.length;
    for (const at of serials) {
      const end = endAt(entries, at, entries.length);
      this.#slots[this.#slotOf(entries, bodyAt(entries, at), end)] = at;
    }
  }

  /** Takes a result of `serialText`. */
  has(serial: string): boolean {
    const bytes = Buffer.from(serial, "hex");
    return this.#slots[this.#slotOf(bytes, 0, bytes.length)] !== 0;
  }

  /** The slot that has the number in this range of `bytes`, or else the free one for it. */
  #slotOf(bytes: Buffer, from: number, to: number): number {
    const entries = this.#entries;
    const slots = this.#slots;
    const start = afterZeros(bytes, from, to);
    // This is FNV-1a.
    let hash = 0x811c9dc5;
    for (let at = start; at < to; at++) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
    for (let slot = (hash >>> 1) % slots.length; ; slot = (slot + 1) % slots.length) {
      const other = slots[slot] ?? 0;
      if (other === 0) return slot;
      const end = endAt(entries, other, entries.length);
      // Nearly all other numbers differ in the last byte, which is much cheaper to compare.
      if (to > start && bytes[to - 1] !== entries[end - 1]) continue;
      const first = afterZeros(entries, bodyAt(entries, other), end);
      // In Deno, `compare` throws for valid offsets.
      if (bytes.subarray(start, to).equals(entries.subarray(first, end))) return slot;
    }
  }
}

/** The body of an integer, as openssl prints it. */
export function serialText(body: Buffer): string {
  return body.toString("hex", afterZeros(body, 0, body.length)).toUpperCase();
}

/** Skips the leading zeros of a number, but not its last byte. */
function afterZeros(bytes: Buffer, from: number, to: number): number {
  let at = from;
  while (at < to - 1 && bytes[at] === 0) at++;
  return at;
}

/** Checks all parts of an entry: one whose length is damaged could swallow the next one. */
function serialAt(entries: Buffer, entry: number): number {
  const end = endAt(entries, entry, entries.length);
  const serial = bodyAt(entries, entry);
  const date = endAt(entries, serial, end);
  const extensions = endAt(entries, date, end);
  need(entries[entry] === SEQUENCE && entries[serial] === INTEGER);
  need(entries[date] === SHORT_TIME || entries[date] === LONG_TIME);
  if (extensions === end) return serial;
  need(entries[extensions] === SEQUENCE && endAt(entries, extensions, end) === end);
  for (let at = bodyAt(entries, extensions); at < end; at = endAt(entries, at, end)) {
    need(entries[at] === SEQUENCE);
  }
  return serial;
}
