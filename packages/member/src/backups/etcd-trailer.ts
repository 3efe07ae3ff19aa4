/**
 * A backup that a client of etcd has saved ends with a trailer: zeros up to a multiple of 512
 * bytes, and a SHA-256. A restore ignores the trailer, because the image has checksums of its own.
 */

import { imageBytesIn } from "@holdfast/replica";
import type { TargetFile } from "./backup-options.ts";

const BLOCK_BYTES = 512;
const CHECKSUM_BYTES = 32;
/** These first bytes of an image include its length. */
const START_BYTES = 32;

/** The number of zeros that follow an image of this size. */
export function paddingAfter(bytes: number): number {
  return (BLOCK_BYTES - (bytes % BLOCK_BYTES)) % BLOCK_BYTES;
}

/** The size of the file without its trailer. That is the whole size if the file has none. */
export async function bytesBeforeTrailer(file: Pick<TargetFile, "size" | "read">): Promise<number> {
  const { size } = file;
  if (size % BLOCK_BYTES !== CHECKSUM_BYTES) return size;
  const bytes = imageBytesIn(await file.read(0, START_BYTES));
  return bytes !== undefined && bytes + paddingAfter(bytes) + CHECKSUM_BYTES === size
    ? bytes
    : size;
}
