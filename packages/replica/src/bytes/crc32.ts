/** CRC-32 as in zlib and Ethernet (reflected polynomial EDB88320), sixteen bytes per step. */

const POLYNOMIAL = 0xedb88320;
const TABLES: Int32Array = makeTables();
/** Up to here a DataView costs more than it saves, above all of an array on V8's heap. */
const SHORT_BYTES = 64;
/** A shorter input would take at most one step, which saves nothing. */
const STEPPED_BYTES = 32;
/** Native code needs a new view for a part of an array, which pays off from this length on. */
const LONG_BYTES = 512;
/** zlib takes a length of 32 bits. */
const NATIVE_BYTES_MAX = 2 ** 31;

/** Computes the CRC-32 of `bytes`, as zlib does, continuing from the checksum `seed`. */
export type Checksum = (bytes: Uint8Array, seed: number) => number;

let native: Checksum | undefined;

/** Leaves long inputs to the platform from now on. zlib is up to four times as fast. */
export function useNativeCrc32(checksum: Checksum): void {
  native = checksum;
}

/**
 * The checksum of `bytes[from, end)`, as an unsigned integer. `seed` is the checksum of the data
 * before it, so `crc32(b, crc32(a))` is the checksum of `a` followed by `b`.
 */
export function crc32(bytes: Uint8Array, seed = 0, from = 0, end: number = bytes.length): number {
  const isWhole = from === 0 && end === bytes.length;
  if (native !== undefined && isWhole && end > SHORT_BYTES && end < NATIVE_BYTES_MAX) {
    return native(bytes, seed >>> 0);
  }
  if (end - from > SHORT_BYTES || end > bytes.length) {
    return crc32Of(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), seed, from, end);
  }
  let crc = ~seed;
  for (let at = from; at < end; at += 1) {
    crc = (TABLES[(crc ^ (bytes[at] as number)) & 255] as number) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/**
 * Like `crc32`, for callers that already have a DataView. Creating one takes as long as
 * checksumming a hundred bytes.
 */
export function crc32Of(view: DataView, seed: number, from: number, end: number): number {
  const length = end - from;
  const isLong = length >= LONG_BYTES && length < NATIVE_BYTES_MAX;
  if (native !== undefined && isLong && end <= view.byteLength) {
    return native(new Uint8Array(view.buffer, view.byteOffset + from, length), seed >>> 0);
  }
  let crc = ~seed;
  let at = from;
  if (length >= STEPPED_BYTES) {
    at = wholeSteps(from, end);
    crc = overSteps(view, crc, from, at);
  }
  for (; at < end; at += 1) crc = (TABLES[(crc ^ view.getUint8(at)) & 255] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** The end of the last whole step in a range. Not `& ~15`, which is negative from 2 GiB on. */
export function wholeSteps(from: number, end: number): number {
  return end - ((end - from) % 16);
}

/**
 * Keep the loop at the end of this function. V8 may optimize it during the very first call, without
 * knowing any code that follows, and would then fall back to slow code there in every long call.
 */
function overSteps(view: DataView, before: number, from: number, end: number): number {
  const table = TABLES;
  let crc = before;
  // The index of each lookup is below 4096, so `as number` is safe.
  for (let at = from; at < end; at += 16) {
    const a = crc ^ view.getInt32(at, true);
    const b = view.getInt32(at + 4, true);
    const c = view.getInt32(at + 8, true);
    const d = view.getInt32(at + 12, true);
    crc =
      (table[0xf00 | (a & 255)] as number) ^
      (table[0xe00 | ((a >>> 8) & 255)] as number) ^
      (table[0xd00 | ((a >>> 16) & 255)] as number) ^
      (table[0xc00 | (a >>> 24)] as number) ^
      (table[0xb00 | (b & 255)] as number) ^
      (table[0xa00 | ((b >>> 8) & 255)] as number) ^
      (table[0x900 | ((b >>> 16) & 255)] as number) ^
      (table[0x800 | (b >>> 24)] as number) ^
      (table[0x700 | (c & 255)] as number) ^
      (table[0x600 | ((c >>> 8) & 255)] as number) ^
      (table[0x500 | ((c >>> 16) & 255)] as number) ^
      (table[0x400 | (c >>> 24)] as number) ^
      (table[0x300 | (d & 255)] as number) ^
      (table[0x200 | ((d >>> 8) & 255)] as number) ^
      (table[0x100 | ((d >>> 16) & 255)] as number) ^
      (table[d >>> 24] as number);
  }
  return crc;
}

/**
 * The checksum of the four bytes of an unsigned integer, low byte first. It is different for
 * each integer.
 */
export function crc32OfWord(word: number): number {
  const crc = ~word;
  const high = (TABLES[0x100 | ((crc >>> 16) & 255)] as number) ^ (TABLES[crc >>> 24] as number);
  const low =
    (TABLES[0x300 | (crc & 255)] as number) ^ (TABLES[0x200 | ((crc >>> 8) & 255)] as number);
  return ~(low ^ high) >>> 0;
}

/**
 * Which single flipped bit makes the computed and the stored checksum differ by `difference` (xor).
 * Counts from 1, back from the end of data that is followed by its checksum, low bits first.
 * Undefined if it is none of the last `bits`.
 */
export function bitsFromEnd(difference: number, bits: number): number | undefined {
  let effect = 1 << 31;
  for (let back = 1; back <= bits; back += 1) {
    if (effect === (difference | 0)) return back;
    effect = overBit(effect);
  }
  return undefined;
}

function overBit(crc: number): number {
  return (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
}

/** Table k (of 16, with 256 words each) advances the checksum of a byte over k more zero bytes. */
function makeTables(): Int32Array {
  const tables = new Int32Array(16 * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit += 1) crc = overBit(crc);
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at += 1) {
    const before = tables[at - 256] as number;
    tables[at] = (before >>> 8) ^ (tables[before & 255] as number);
  }
  return tables;
}
