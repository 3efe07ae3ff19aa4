/**
 * The default codec of typed machines. Encodes plain data, maps, sets, dates, bytes and bigints
 * without loss. Format: docs/reference/value-format.md.
 */

import { joined } from "./value-bytes.ts";
import type { Purpose } from "./value-errors.ts";
import { ValueReader } from "./value-reader.ts";
import { isFlat, ValueWriter } from "./value-writer.ts";

const PLAIN: Purpose = {
  root: "value",
  refusal: "can't be encoded",
  remedy: "convert it to plain data",
};

/** Encodes a value at once. Throws `ValueError`. */
export function encodeValue(value: unknown, purpose: Purpose): Uint8Array {
  if (isFlat(value, purpose)) return new ValueWriter(purpose).writeFlat(value);
  const [first = new Uint8Array(), ...others] = encodeChunks(value, purpose);
  return others.length === 0 ? first : joined([first, ...others]);
}

/**
 * Like `encodeValue`, but stops beyond `bytesMax` and returns undefined. So even a huge value costs
 * little time.
 */
export function encodeUpTo(
  bytesMax: number,
  value: unknown,
  purpose: Purpose,
): Uint8Array | undefined {
  if (isFlat(value, purpose)) {
    const whole = new ValueWriter(purpose).writeFlat(value);
    return whole.length > bytesMax ? undefined : whole;
  }
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for (const chunk of encodeChunks(value, purpose)) {
    bytes += chunk.length;
    if (bytes > bytesMax) return undefined;
    chunks.push(chunk);
  }
  const [first] = chunks;
  return first !== undefined && chunks.length === 1 ? first : joined(chunks);
}

/** Decodes the output of `encodeValue`. Throws `ValueBytesError`. */
export function decodeValue(bytes: Uint8Array): unknown {
  return new ValueReader(bytes, true).read().next().value;
}

/** Like `decodeValue`, for a state, which may have version 2. */
export function decodeState(bytes: Uint8Array): unknown {
  return new ValueReader(bytes, true, true).read().next().value;
}

/**
 * Encodes a value in chunks as they are read. Use it in a machine's own `snapshot`, after
 * converting the state to plain data. The value must not change until the last chunk has been read.
 * Throws `ValueError`.
 *
 * @example
 * ```ts
 * const chunks = [...encodeChunks({ since: new Date(), names: new Set(["ann"]) })];
 * ```
 */
export function encodeChunks(
  value: unknown,
  purpose: Purpose = PLAIN,
): Generator<Uint8Array, void, void> {
  return new ValueWriter(purpose).write(value);
}

/**
 * Decodes the output of `encodeChunks`. The bytes may be split into different chunks. Throws
 * `ValueBytesError`.
 *
 * @example
 * ```ts
 * async function* saved() {
 *   yield* encodeChunks(new Map([["ann", 5]]));
 * }
 * const state = await decodeChunks(saved());
 * ```
 */
export async function decodeChunks(chunks: AsyncIterable<Uint8Array>): Promise<unknown> {
  const reading = new ValueReader(new Uint8Array(), false, true).read();
  reading.next();
  for await (const chunk of chunks) reading.next(chunk);
  return reading.next().value;
}
