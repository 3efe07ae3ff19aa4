/** Makes many copies in a few blocks, because allocating a buffer takes longer than filling it. */

const BLOCK_BYTES = 16 << 10;
/** A longer copy gets its own buffer, so that it doesn't leave much of a block unused. */
const SHARED_BYTES_MAX = BLOCK_BYTES / 4;
const NO_BLOCK = new ArrayBuffer(0);

/**
 * Returns a function that copies bytes. Each copy keeps its whole block in memory. If the number of
 * `copies` is known, the last block is only about as large as they need.
 */
export function sharedCopier(
  copies: number = Number.POSITIVE_INFINITY,
): (bytes: Uint8Array) => Uint8Array {
  let left = copies;
  let block = NO_BLOCK;
  let free = 0;
  return (bytes) => {
    const { length } = bytes;
    const expectedBytes = Math.max(1, left--) * length;
    if (length > SHARED_BYTES_MAX) return bytes.slice();
    if (length > free) {
      free = Math.min(BLOCK_BYTES, expectedBytes);
      block = new ArrayBuffer(free);
    }
    free -= length;
    const copy = new Uint8Array(block, free, length);
    copy.set(bytes);
    return copy;
  };
}
