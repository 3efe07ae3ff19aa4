/** The keys of recipes, in the layout of etcd's own clients, and text as bytes. */

import type { KeyRange, KeyValue } from "@holdfast/kv";
import { decodeLossyUtf8, encodeUtf8, keyText } from "@holdfast/kv";
import { pooledBytes } from "../values/pooled-bytes.ts";

const TERM_TAG = 0x1eadn;
const TAG_SHIFT = 48n;
/** `TextEncoder` is faster than `encodeInto` for longer text. */
const COPIED_LENGTH_MAX = 1024;

/** All keys that begin with `name/`. */
export function keysBelow(name: string): Required<KeyRange> {
  // "0" follows "/" in the order of bytes.
  return { key: bytesOf(`${name}/`), rangeEnd: bytesOf(`${name}0`) };
}

/** The key of one who holds a name, or waits for it. Who waits longest holds it. */
export function queueKey(name: string, lease: bigint): string {
  return `${name}/${lease.toString(16)}`;
}

/** The name for which a key is in a queue; undefined for all other keys. */
export function queueOf({ key, lease }: Pick<KeyValue, "key" | "lease">): string | undefined {
  if (lease === 0n) return undefined;
  const text = textOf(key);
  const end = queueKey("", lease);
  return text.endsWith(end) ? text.slice(0, -end.length) : undefined;
}

/** For a key in a queue: a text that is the same only for the keys of that queue. */
export function queueIdOf({ key, lease }: Pick<KeyValue, "key" | "lease">): string {
  return keyText(key.subarray(0, -queueKey("", lease).length));
}

/**
 * The id of a lease for `lead` begins with the digits 1ead, and no other that recipes grant does.
 * Operators can tell leaders from locks that way, while keys and values stay as all clients know
 * them.
 */
export function leaseIdFor(drawn: bigint, isTerm: boolean): bigint {
  if (isTerm) return (TERM_TAG << TAG_SHIFT) | BigInt.asUintN(Number(TAG_SHIFT), drawn);
  return isTermLease(drawn) ? drawn + (1n << TAG_SHIFT) : drawn;
}

export function isTermLease(id: bigint): boolean {
  return id >> TAG_SHIFT === TERM_TAG;
}

/** In UTF-8. */
export function bytesOf(text: string): Uint8Array {
  if (text.length > COPIED_LENGTH_MAX) return encodeUtf8(text);
  return encodeInto(text, new Uint8Array(text.length));
}

/** The same for bytes that are dropped soon: see `pooledBytes`. */
export function pooledBytesOf(text: string): Uint8Array {
  if (text.length > COPIED_LENGTH_MAX) return encodeUtf8(text);
  return encodeInto(text, pooledBytes(text.length));
}

/** Never throws. Bytes that aren't UTF-8 become U+FFFD, so the text doesn't identify a key. */
export function textOf(bytes: Uint8Array): string {
  return decodeLossyUtf8(bytes);
}

/**
 * Copies ASCII into `bytes`, and leaves all other text to `TextEncoder`, which allocates memory
 * outside the heap for each result. With that class alone, `kv.put` took 21 % more CPU time,
 * measured on Node 20 with 64 callers, values of 8 bytes, and a cluster of one in `/dev/shm`.
 */
function encodeInto(text: string, bytes: Uint8Array): Uint8Array {
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit >= 0x80) return encodeUtf8(text);
    bytes[at] = unit;
  }
  return bytes;
}

/** `kv.lease` takes a lock on such a name, which no other process waits for. */
export function isPlainLease(name: string): boolean {
  return /^lease\/[\da-f]{1,16}$/.test(name);
}
