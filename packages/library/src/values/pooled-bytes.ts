/** Short byte strings in shared memory, as in Node: an `ArrayBuffer` costs more than filling it. */

const POOL_BYTES = 4 << 10;
const POOLED_BYTES_MAX = 512;

let pool = new ArrayBuffer(POOL_BYTES);
let usedBytes = 0;

/** Zeros. A short result keeps the memory of others alive, so don't hold it for long. */
export function pooledBytes(length: number): Uint8Array {
  if (length > POOLED_BYTES_MAX) return new Uint8Array(length);
  if (usedBytes + length > POOL_BYTES) {
    pool = new ArrayBuffer(POOL_BYTES);
    usedBytes = 0;
  }
  usedBytes += length;
  return new Uint8Array(pool, usedBytes - length, length);
}
