/**
 * Repairs a flipped bit in the identity or in the header of a segment, without which nothing else
 * can be read. Both are short, so other damage passes for one bit at most once in 100,000 times.
 */

import type { Disk } from "../ports.ts";
import { IDENTITY_NAME } from "./identity.ts";
import { decodeIdentity } from "./identity-bytes.ts";
import { flip } from "./wal/flipped-bit.ts";
import { HEADER_BYTES_MAX, readHeader, sequenceOf } from "./wal/segment-header.ts";

const IDENTITY_BYTES_MAX = 4096;

/** Returns the names of the repaired files. `disk` must keep its changes in memory. */
export async function restoreHeaderBits(disk: Disk): Promise<readonly string[]> {
  const repaired: string[] = [];
  for (const name of await disk.list()) {
    const isIdentity = name === IDENTITY_NAME;
    if (!isIdentity && sequenceOf(name) === undefined) continue;
    // Whoever examines the directory reports a file that can't be read.
    if (await restoreIn(disk, name, isIdentity).catch(() => false)) repaired.push(name);
  }
  return repaired;
}

async function restoreIn(disk: Disk, name: string, isIdentity: boolean): Promise<boolean> {
  const file = await disk.open(name);
  try {
    const length = isIdentity ? IDENTITY_BYTES_MAX : HEADER_BYTES_MAX;
    const bytes = new Uint8Array(await file.read(0, length));
    const isSound = (): boolean => {
      try {
        if (isIdentity) decodeIdentity(name, bytes);
        else readHeader(name, bytes, undefined);
        return true;
      } catch {
        return false;
      }
    };
    if (isSound()) return false;
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      flip(bytes, bit);
      if (isSound()) {
        file.write(0, bytes);
        return true;
      }
      flip(bytes, bit);
    }
    return false;
  } finally {
    await file.close();
  }
}
