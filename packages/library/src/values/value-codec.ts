/**
 * The default codec of typed machines. Encodes plain data, maps, sets, dates, bytes and bigints
 * without loss. Format: docs/internals/value-format.md.
 */

import { concatBytes } from "@holdfast/replica";
import { readSmallValue } from "./small-value.ts";
import { type Purpose, ValueBytesError } from "./value-errors.ts";
import { ValueReader } from "./value-reader.ts";
import { Tape } from "./value-tape.ts";
import { ValueWalker } from "./value-walker.ts";
import { ValueWriter } from "./value-writer.ts";

/** Memory for the part of a state that has been read and not yet encoded. */
const AHEAD_BYTES_MAX = 64 << 20;

const PLAIN: Purpose = {
  root: "value",
  refusal: "can't be encoded",
  remedy: "convert it to plain data",
};

/**
 * Encodes a value at once. Throws `ValueError`. Copy the bytes to keep them for long: a short
 * result keeps 4 KiB of others in memory.
 */
export function encodeValue(value: unknown, purpose: Purpose): Uint8Array {
  return encodeUpTo(Number.POSITIVE_INFINITY, value, purpose) as Uint8Array;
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
  const writer = new ValueWriter(purpose);
  const walker = new ValueWalker(value, purpose, writer);
  const chunks: Uint8Array[] = [];
  try {
    for (let bytes = 0; ; ) {
      const isWhole = walker.walk();
      bytes += writer.size;
      if (bytes > bytesMax) return undefined;
      if (isWhole && chunks.length === 0) return writer.takePooled();
      chunks.push(writer.take());
      if (isWhole) return concatBytes(chunks);
    }
  } finally {
    writer.release();
  }
}

/** Decodes the output of `encodeValue`. Throws `ValueBytesError`. */
export function decodeValue(bytes: Uint8Array): unknown {
  return readSmallValue(bytes) ?? new ValueReader(bytes, false).end();
}

/** For bytes from another process. Undefined unless they are a list that this release can read. */
export function decodeList(bytes: Uint8Array): unknown[] | undefined {
  try {
    const value = decodeValue(bytes);
    return Array.isArray(value) ? value : undefined;
  } catch (error) {
    if (error instanceof ValueBytesError) return undefined;
    throw error;
  }
}

/** Like `decodeValue`, for a state, which may have version 2. */
export function decodeState(bytes: Uint8Array): unknown {
  return new ValueReader(bytes, true).end();
}

/** Like `decodeState`, but yields after each chunk. */
export function* decodeInSteps(chunks: Iterable<Uint8Array>): Generator<void, unknown> {
  const reader = new ValueReader(new Uint8Array(), true);
  for (const chunk of chunks) {
    reader.push(chunk);
    yield;
  }
  return reader.end();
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
export function encodeChunks(value: unknown): Generator<Uint8Array, void, void> {
  return encodeChunksFor(value, PLAIN);
}

/** Does the work of `encodeChunks`, by the rules of a purpose. Programs can't choose one. */
export function* encodeChunksFor(
  value: unknown,
  purpose: Purpose,
): Generator<Uint8Array, void, void> {
  const writer = new ValueWriter(purpose);
  const walker = new ValueWalker(value, purpose, writer);
  try {
    while (!walker.walk()) yield writer.take();
    yield writer.take();
  } finally {
    writer.release();
  }
}

/** What `encodeAhead` needs besides the state. */
export interface Ahead {
  /** Called as soon as the state may change again. */
  readonly resume: () => void;
  /** Gives other work a turn. */
  readonly pause: () => Promise<void>;
  /** Default 64 MiB. */
  readonly bytesMax?: number | undefined;
}

/**
 * The bytes of `encodeChunks`, but reads the state ahead of whoever takes them. `purpose` must be
 * that of a state: a limit on the depth would also count what the tape repeats.
 */
export async function* encodeAhead(
  state: unknown,
  purpose: Purpose,
  { resume, pause, bytesMax = AHEAD_BYTES_MAX }: Ahead,
): AsyncGenerator<Uint8Array, void, void> {
  const tape = new Tape(purpose);
  const walker = new ValueWalker(state, purpose, tape);
  const writer = new ValueWriter(purpose);
  try {
    while (!walker.walk()) {
      while (!tape.replay(writer, bytesMax)) yield writer.take();
      await pause();
      tape.extend();
    }
    resume();
    while (!tape.replay(writer, 0)) yield writer.take();
    while (tape.checkWide()) await pause();
    yield writer.take();
  } finally {
    writer.release();
  }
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
  const reader = new ValueReader(new Uint8Array(), true);
  for await (const chunk of chunks) reader.push(chunk);
  return reader.end();
}
