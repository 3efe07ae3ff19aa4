/** Checks the records of a segment in small reads, without decoding them. */

import type { ReadableFile } from "../../ports.ts";
import { SLICE_BYTES } from "../snapshots/image.ts";
import { WalDamagedError } from "../store-errors.ts";
import { frameEndIn, viewOf } from "../wal/frame.ts";
import { HEADER_BYTES_MAX, readHeader, type StoreIdentity } from "../wal/segment-header.ts";

/**
 * Checks the first `usedBytes` of a segment, which must be durable. Rejects with `WalDamagedError`,
 * like `readHeader`, or with a `DiskError`.
 */
export async function verifySegment(
  file: ReadableFile,
  identity: StoreIdentity,
  usedBytes: number,
): Promise<void> {
  const { name } = file;
  const { end, crc: key } = readHeader(name, await file.read(0, HEADER_BYTES_MAX), identity);
  let length = SLICE_BYTES;
  for (let base = end; base < usedBytes; ) {
    const bytes = await file.read(base, Math.min(length, usedBytes - base));
    const valid = validBytes(bytes, base, key);
    if (valid === 0 && bytes.length < length) {
      throw new WalDamagedError(name, base, "unreadable record");
    }
    // The first record may be longer than what was read.
    length = valid === 0 ? 2 * length : SLICE_BYTES;
    base += valid;
  }
}

/** Length of the valid frames at the start of `bytes`, which are at `base` in their segment. */
function validBytes(bytes: Uint8Array, base: number, key: number): number {
  const view = viewOf(bytes);
  let valid = 0;
  for (;;) {
    const end = frameEndIn(bytes, view, valid, { key, offset: base + valid });
    if (end === undefined) return valid;
    valid = end;
  }
}
