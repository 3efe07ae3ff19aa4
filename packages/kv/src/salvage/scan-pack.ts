/**
 * Finds what is sound in a pack whose checksum doesn't match.
 *
 * The rows of a block share one checksum, and each large value has its own. The length of a block
 * follows from its rows, so damage to it costs nothing. After a block that can't be read, the next
 * one is found by its checksum, which the id of the pack seeds.
 *
 * Small values are part of the rows, so one flipped bit would cost up to 512 of them. But a CRC-32
 * tells which single bit has flipped. Other damage passes for one bit with a probability of 2^-32
 * for each bit of the rows. So the corrected rows must also be exactly what the writer would write,
 * which a damaged sector practically never is.
 */

import { compareBytes } from "../key-range.ts";
import { HEAD_BYTES, ROWS, type Row } from "../packs/pack-block.ts";
import type { Crc32, PackFile, PackReading } from "../packs/pack-files.ts";
import { LENGTH_BYTES } from "../snapshot/snapshot-frame.ts";

/** Where the fields of a block are, counted from its length. */
const CRC_AT = LENGTH_BYTES;
const ROWS_LENGTH_AT = CRC_AT + 4;
const ROWS_AT = LENGTH_BYTES + HEAD_BYTES;
/** The first byte of each row. */
export const ROW_TAG = 0x0a;
/** Values may look like blocks. The search among them ends after this many passes over the pack. */
const PASSES_MAX = 8;

export interface SalvageTools extends PackReading {
  /** Which single bit makes two checksums differ like this: see `bitsFromEnd` of the replica. */
  readonly bitsFromEnd: (difference: number, bits: number) => number | undefined;
}

/** These bytes of a pack read as `bytes`, followed by zeros. */
export interface Patch {
  readonly at: number;
  readonly length: number;
  readonly bytes: Uint8Array;
}

export interface ScannedRow {
  /** With its value, also a large one. */
  readonly row: Row;
  /** Where its value is, if that is damaged. */
  readonly damagedAt: number | undefined;
}

/** A block, or the bytes between two blocks from which no row can be read. */
export interface Span {
  readonly start: number;
  readonly end: number;
  readonly rows: readonly ScannedRow[] | undefined;
  /** What had to be corrected in its length, head or rows. */
  readonly patches: readonly Patch[];
}

/** Returns spans that cover all bytes. Makes the corrections in `bytes`, which the rows view. */
export async function scanPack(
  bytes: Uint8Array,
  pack: PackFile & { readonly rows: number },
  tools: SalvageTools,
): Promise<readonly Span[]> {
  const scanner = new Scanner(bytes, pack.id >>> 0, tools);
  const found: Span[] = [];
  for (let start = 0; start < bytes.length; start = found.at(-1)?.end ?? 0) {
    found.push(scanner.spanAt(start));
    await tools.pause();
  }
  const spans = withoutRepeated(found, (start) => scanner.word(start + CRC_AT));
  const rows = spans.flatMap((span) => span.rows ?? []);
  if (spans.some((span) => span.rows === undefined)) {
    if (rows.length <= pack.rows) return spans;
  } else if (rows.length === pack.rows) {
    // Sound blocks in another order would get the wrong bits.
    const isExplained = rows.some(({ damagedAt }) => damagedAt !== undefined);
    if (isExplained || tools.crc32(bytes) === pack.crc) return spans;
  }
  return [unreadable(0, bytes.length)];
}

/** The start of a block of this size with `rows` empty rows. Zeros may follow it. */
export function fillerBlock(size: number, rows: number, id: number, crc32: Crc32): Uint8Array {
  const block = new Uint8Array(ROWS_AT + 2 * rows);
  for (let at = ROWS_AT; at < block.length; at += 2) block[at] = ROW_TAG;
  block.set(wordOf(size - LENGTH_BYTES));
  block.set(wordOf(crc32(block.subarray(ROWS_AT), id >>> 0)), CRC_AT);
  block.set(wordOf(2 * rows), ROWS_LENGTH_AT);
  return block;
}

/** Undefined unless the bytes are rows exactly as they are written. */
export function exactRows(bytes: Uint8Array): readonly Row[] | undefined {
  const decoded = ROWS.decodeKnown(bytes);
  return decoded && compareBytes(ROWS.encode(decoded), bytes) === 0 ? decoded.rows : undefined;
}

/** Flips a bit, counted from the lowest of the first byte on. Returns the place of its byte. */
export function flipBit(bytes: Uint8Array, bit: number): number {
  const at = Math.floor(bit / 8);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << (bit % 8));
  return at;
}

class Scanner {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #seed: number;
  readonly #tools: SalvageTools;
  #searchBytesLeft: number;

  constructor(bytes: Uint8Array, seed: number, tools: SalvageTools) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#seed = seed;
    this.#tools = tools;
    this.#searchBytesLeft = PASSES_MAX * bytes.length;
  }

  /** 0 beyond the end. */
  word(at: number): number {
    return at + 4 <= this.#bytes.length ? this.#view.getUint32(at, true) : 0;
  }

  spanAt(start: number): Span {
    const block = this.#blockAt(start, (bytes) => ROWS.decode(bytes)?.rows);
    if (block === undefined) return this.#corrected(start) ?? unreadable(start, this.#next(start));
    if (this.#hasItsLength(block)) return block;
    const bytes = wordOf(block.end - start - LENGTH_BYTES);
    this.#bytes.set(bytes, start);
    return { ...block, patches: [{ at: start, length: bytes.length, bytes }] };
  }

  #corrected(start: number): Span | undefined {
    for (const bit of this.#suspectBits(start)) {
      const at = flipBit(this.#bytes, bit);
      const block = this.#blockAt(start, exactRows);
      if (block !== undefined && this.#hasItsLength(block)) {
        return { ...block, patches: [{ at, length: 1, bytes: this.#bytes.slice(at, at + 1) }] };
      }
      flipBit(this.#bytes, bit);
    }
    return undefined;
  }

  /** The bit that the checksum names, and each bit of the length that it depends on. */
  #suspectBits(start: number): readonly number[] {
    if (start + ROWS_AT > this.#bytes.length) return [];
    const ofLength = Array.from({ length: 32 }, (_, bit) => 8 * (start + ROWS_LENGTH_AT) + bit);
    const rows = this.#rowBytesAt(start);
    if (rows === undefined) return ofLength;
    const difference = this.#tools.crc32(rows, this.#seed) ^ this.word(start + CRC_AT);
    const back = this.#tools.bitsFromEnd(difference, 8 * rows.length + 32);
    if (back === undefined) return ofLength;
    // The count assumes that the checksum follows the rows. Here it comes before them.
    const end = back <= 32 ? start + CRC_AT : start + ROWS_AT + rows.length;
    return [8 * end + 32 - back, ...ofLength];
  }

  /** Where the next sound block begins, or the pack ends. */
  #next(after: number): number {
    const bytes = this.#bytes;
    const nextTag = (at: number): number => bytes.indexOf(ROW_TAG, at + 1);
    for (let tag = nextTag(after + ROWS_AT); tag >= 0; tag = nextTag(tag)) {
      const start = tag - ROWS_AT;
      const [length, rowBytes] = [this.word(start), this.word(start + ROWS_LENGTH_AT)];
      if (length < HEAD_BYTES + rowBytes || start + LENGTH_BYTES + length > bytes.length) continue;
      this.#searchBytesLeft -= rowBytes;
      if (this.#searchBytesLeft < 0) break;
      if (this.#blockAt(start, exactRows) !== undefined) return start;
    }
    return bytes.length;
  }

  #blockAt(
    start: number,
    decode: (bytes: Uint8Array) => readonly Row[] | undefined,
  ): Span | undefined {
    const { crc32 } = this.#tools;
    const bytes = this.#rowBytesAt(start);
    if (bytes === undefined || crc32(bytes, this.#seed) !== this.word(start + CRC_AT)) return;
    let end = start + ROWS_AT + bytes.length;
    const rows = decode(bytes)?.map((row): ScannedRow => {
      if (row.valueBytes <= 0) return { row, damagedAt: undefined };
      const at = end;
      end += row.valueBytes;
      const value = this.#bytes.subarray(at, end);
      return { row: { ...row, value }, damagedAt: crc32(value) === row.valueCrc ? undefined : at };
    });
    return rows && end <= this.#bytes.length ? { start, end, rows, patches: [] } : undefined;
  }

  #rowBytesAt(start: number): Uint8Array | undefined {
    const [from, length] = [start + ROWS_AT, this.word(start + ROWS_LENGTH_AT)];
    const isInside = length > 0 && from + length <= this.#bytes.length;
    return isInside ? this.#bytes.subarray(from, from + length) : undefined;
  }

  #hasItsLength({ start, end }: Span): boolean {
    return this.word(start) === end - start - LENGTH_BYTES;
  }
}

/** A misdirected write can repeat a block, and nothing tells which of the two is in its place. */
function withoutRepeated(
  spans: readonly Span[],
  crcAt: (start: number) => number,
): readonly Span[] {
  const counts = new Map<number, number>();
  for (const { start, rows } of spans) {
    if (rows !== undefined) counts.set(crcAt(start), (counts.get(crcAt(start)) ?? 0) + 1);
  }
  return spans.map((span) =>
    (counts.get(crcAt(span.start)) ?? 0) > 1 ? unreadable(span.start, span.end) : span,
  );
}

function unreadable(start: number, end: number): Span {
  return { start, end, rows: undefined, patches: [] };
}

function wordOf(word: number): Uint8Array {
  return Uint8Array.of(word, word >>> 8, word >>> 16, word >>> 24);
}
