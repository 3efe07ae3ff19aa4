/** Reads the rows of a pack from its file, and skips its values (cache-6). */

import { LENGTH_BYTES } from "../snapshot/snapshot-frame.ts";
import { damaged, HEAD_BYTES, soundRowsOf } from "./pack-block.ts";
import type { Crc32, PackFile, ReadPack } from "./pack-files.ts";

const ROWS_AT = LENGTH_BYTES + HEAD_BYTES;
/** Blocks are alike, so one read usually gets the rows if it is this much longer than the last. */
const SPARE_BYTES = 4096;

/** The head and the rows of a block, and the position of that head. Valid until the next one. */
export interface BlockStart {
  readonly bytes: Uint8Array;
  readonly at: number;
}

/** Throws if the blocks don't fill the pack, or one is repeated. Doesn't check the rows. */
export async function* blockStartsOf(
  { length }: PackFile,
  read: ReadPack,
): AsyncGenerator<BlockStart, void> {
  const checksums = new Set<number>();
  // New buffers cause full garbage collections.
  let shared = new Uint8Array(0);
  const readShared = (at: number, bytes: number): Promise<Uint8Array> => {
    if (shared.length < bytes) shared = new Uint8Array(bytes + 2 * SPARE_BYTES);
    return read(at, bytes, shared);
  };
  for (let at = 0, rowBytes = 0; at < length; ) {
    let bytes = await readShared(at, rowBytes + SPARE_BYTES);
    if (bytes.length < ROWS_AT) throw damaged();
    const words = new DataView(bytes.buffer, bytes.byteOffset, ROWS_AT);
    const end = at + LENGTH_BYTES + words.getUint32(0, true);
    const crc = words.getUint32(LENGTH_BYTES, true);
    rowBytes = words.getUint32(ROWS_AT - 4, true);
    // A misdirected write can repeat a block, whose checksums are then valid.
    if (end > length || at + ROWS_AT + rowBytes > end || checksums.has(crc)) throw damaged();
    checksums.add(crc);
    if (bytes.length < ROWS_AT + rowBytes) bytes = await readShared(at, ROWS_AT + rowBytes);
    yield { bytes: bytes.subarray(LENGTH_BYTES, ROWS_AT + rowBytes), at: at + LENGTH_BYTES };
    at = end;
  }
}

/** Rejects if anything but a value is damaged, and like `read`. */
export async function verifyRows(file: PackFile, read: ReadPack, crc32: Crc32): Promise<void> {
  for await (const { bytes } of blockStartsOf(file, read))
    soundRowsOf(bytes, { id: file.id, crc32 });
}
