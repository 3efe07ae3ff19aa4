/** Checks the records of a segment in small reads, without decoding them. */

import type { ReadableFile } from "../ports.ts";
import { readFrames } from "../store/wal/read-entries.ts";
import { HEADER_BYTES_MAX, readHeader, type StoreIdentity } from "../store/wal/segment-header.ts";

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
  for (let base = end; base < usedBytes; ) {
    base += (await readFrames(file, { key, base, end: usedBytes })).length;
  }
}
