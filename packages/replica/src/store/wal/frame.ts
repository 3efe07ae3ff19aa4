/**
 * The frame around each record in a segment. Its checks depend on the segment and the offset. So a
 * record can be recognized on its own, even after damage, and a record from elsewhere is never
 * accepted. The reasons: docs/internals/crash-safety.md.
 */

import { ByteReader, u32At } from "../../bytes/byte-reader.ts";
import { type ByteWriter, countBytes } from "../../bytes/byte-writer.ts";
import { crc32Of } from "../../bytes/crc32.ts";
import { putRecord, recordBytes, type WalRecord } from "./record.ts";

const CHECK_BYTES = 2;
const CRC_BYTES = 4;

/** Maximum size of a frame without the record, in bytes: check, two lengths, checksum. */
export const FRAME_BYTES_MAX: number = CHECK_BYTES + 2 * 8 + CRC_BYTES;

/** The end of the records in a segment; advances with each record. */
export interface FrameChain {
  /** The checksum of the header. It is different in each segment, even if a file is reused. */
  readonly key: number;
  /** Offset of the next record in the file, in bytes. */
  offset: number;
  /** Checksum over the checksums of all records so far, see `sumWith`. */
  sum: number;
}

/**
 * Size of `record` with its frame, in bytes, at `offset` in a batch that begins at `batchStart`.
 */
export function frameBytes(record: WalRecord, offset: number, batchStart: number): number {
  const body = recordBytes(record);
  return CHECK_BYTES + countBytes(body) + countBytes(offset - batchStart) + body + CRC_BYTES;
}

/** Appends `record` to `writer`, whose next byte goes to `chain.offset` in the file. */
export function putFrame(
  writer: ByteWriter,
  record: WalRecord,
  chain: FrameChain,
  batchStart: number,
): void {
  const from = writer.length;
  const length = recordBytes(record);
  const back = chain.offset - batchStart;
  writer.u16(checkOf(length, back, chain.offset, chain.key));
  writer.count(length);
  writer.count(back);
  putRecord(writer, record);
  const crc = writer.crc32(from, chain.key ^ chain.offset);
  writer.u32(crc);
  chain.sum = writer.crc32(writer.length - CRC_BYTES, chain.sum);
  chain.offset += writer.length - from;
}

/**
 * The sum over a segment after adding `frame`, which is in `bytes`. The header of the next segment
 * repeats it.
 */
export function sumWith(sum: number, bytes: DataView, frame: Frame): number {
  return crc32Of(bytes, sum, frame.bodyEnd, frame.end);
}

export interface Frame {
  readonly start: number;
  /**
   * Start of the batch that contains the record. Everything before it was durable when this record
   * was written.
   */
  readonly batchStart: number;
  readonly bodyStart: number;
  readonly bodyEnd: number;
  readonly end: number;
  readonly crc: number;
}

/**
 * The frame at `start`, if its short check is right and it fits into `bytes`. Doesn't verify
 * the checksum.
 */
export function uncheckedFrameAt(bytes: Uint8Array, start: number, key: number): Frame | undefined {
  // A record is never empty, so the first byte of its length is never zero. This rejects free space
  // quickly.
  if (bytes[start + CHECK_BYTES] === 0) return undefined;
  const reader = new ByteReader(bytes, start, bytes.length);
  const check = reader.u16();
  const length = reader.count();
  const back = reader.count();
  if (!reader.ok || check !== checkOf(length, back, start, key) || back > start) return undefined;
  const bodyEnd = reader.offset + length;
  const end = bodyEnd + CRC_BYTES;
  if (end > bytes.length) return undefined;
  const crc = u32At(bytes, bodyEnd);
  return { start, batchStart: start - back, bodyStart: reader.offset, bodyEnd, end, crc };
}

/**
 * The frame at `start`, if it is complete and its checksum is right. Callers that read many frames
 * pass a `view` of the same bytes.
 */
export function frameAt(
  bytes: Uint8Array,
  start: number,
  key: number,
  view?: DataView,
): Frame | undefined {
  const frame = uncheckedFrameAt(bytes, start, key);
  if (frame === undefined) return undefined;
  const crc = crc32Of(view ?? viewOf(bytes), key ^ start, start, frame.bodyEnd);
  return crc === frame.crc ? frame : undefined;
}

/**
 * Like `frameAt`, for `bytes` that are only a part of a segment: `place.offset` is where
 * `bytes[start]` is in the file. Returns the end of the frame in `bytes`.
 */
export function frameEndIn(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  { key, offset }: Pick<FrameChain, "key" | "offset">,
): number | undefined {
  const reader = new ByteReader(bytes, start, bytes.length);
  const check = reader.u16();
  const length = reader.count();
  const isChecked = check === checkOf(length, reader.count(), offset, key);
  const bodyEnd = reader.offset + length;
  if (!reader.ok || !isChecked || bodyEnd + CRC_BYTES > bytes.length) return undefined;
  const isValid = crc32Of(view, key ^ offset, start, bodyEnd) === u32At(bytes, bodyEnd);
  return isValid ? bodyEnd + CRC_BYTES : undefined;
}

/** The records in `frames`, which are whole and verified. */
export function* bodiesIn(frames: Uint8Array): Generator<Uint8Array> {
  for (const reader = new ByteReader(frames); reader.offset < frames.length; reader.u32()) {
    reader.u16();
    const length = reader.count();
    reader.count();
    yield reader.raw(length);
  }
}

/** Another view of the same bytes. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/**
 * The first valid record after `from` whose batch also began after `from`. When it was written,
 * everything up to `from` was durable. So an unreadable record at `from` was not torn by a crash,
 * but damaged later. Looks only for records that begin in `part`.
 */
export function laterBatch(
  bytes: Uint8Array,
  from: number,
  key: number,
  part: { readonly start: number; readonly end: number },
): Frame | undefined {
  const view = viewOf(bytes);
  for (let { start } = part; ; start += 1) {
    // The key is passed as a signed number, because V8 boxes integers from 2^31 on.
    start = nextCandidate(view, start, part.end, key | 0);
    if (start >= part.end) return undefined;
    const candidate = uncheckedFrameAt(bytes, start, key);
    if (candidate === undefined || candidate.batchStart <= from) continue;
    const frame = frameAt(bytes, start, key);
    if (frame !== undefined) return frame;
  }
}

/**
 * Skips the offsets whose short check is certainly wrong. A start tries each byte of the megabytes
 * of old records in a recycled segment, which takes about a second with a `ByteReader`.
 */
function nextCandidate(view: DataView, from: number, end: number, key: number): number {
  // In a segment below this size, each of the two counts of a frame fits into a word.
  if (view.byteLength >= 2 ** 28) return from;
  const last = Math.min(end, view.byteLength - CHECK_BYTES - 8);
  let start = from;
  for (; start < last; start += 1) {
    const first = view.getInt32(start + CHECK_BYTES, true);
    const mask = countMask(first);
    const second = view.getInt32(start + CHECK_BYTES + 4 - (Math.clz32(mask) >>> 3), true);
    const expected = checkOf(
      countIn(first & mask),
      countIn(second & countMask(second)),
      start,
      key,
    );
    if (view.getUint16(start, true) === expected) break;
  }
  return start;
}

/** The bits of the count that a word begins with: up to the first byte without its high bit. */
function countMask(word: number): number {
  const ends = ~word & 0x80808080;
  return ends ^ (ends - 1);
}

function countIn(word: number): number {
  const low = (word & 0x7f) | ((word >>> 1) & 0x3f80);
  return low | ((word >>> 2) & 0x1fc000) | ((word >>> 3) & 0xfe00000);
}

/** Where the zeros at the end begin, but not before `from`. Preallocation leaves megabytes. */
export function endOfData(bytes: Uint8Array, from: number): number {
  const view = viewOf(bytes);
  let end = bytes.length;
  for (; end - 16 >= from; end -= 16) {
    const low = view.getInt32(end - 16, true) | view.getInt32(end - 12, true);
    if ((low | view.getInt32(end - 8, true) | view.getInt32(end - 4, true)) !== 0) break;
  }
  while (end > from && bytes[end - 1] === 0) end -= 1;
  return end;
}

/** A 16-bit check over the fields before the body, so that searching for records is fast. */
function checkOf(length: number, back: number, offset: number, key: number): number {
  let hash = Math.imul(key ^ length, 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 15) ^ back, 0xc2b2ae35);
  hash = Math.imul(hash ^ (hash >>> 13) ^ offset, 0x27d4eb2f);
  return (hash ^ (hash >>> 16)) & 0xffff;
}
