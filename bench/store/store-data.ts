/** The keys and values with which the store is measured. */

const KEY_BYTES = 16;
const VALUE_BYTES = 256;

export const VALUE: Uint8Array = new Uint8Array(VALUE_BYTES).fill(0x5a);
/** All keys. */
export const ALL: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } = {
  key: Uint8Array.of(0),
  rangeEnd: Uint8Array.of(0),
};

/** Keys in an order that has nothing to do with theirs. */
export function makeKeys(count: number): (at: number) => Buffer {
  const bytes = Buffer.alloc(count * KEY_BYTES);
  for (let at = 0; at < count; at++) {
    bytes.write(`/key/${String((at * 7919) % count).padStart(11, "0")}`, at * KEY_BYTES, "latin1");
  }
  return (at) => bytes.subarray(at * KEY_BYTES, (at + 1) * KEY_BYTES);
}
