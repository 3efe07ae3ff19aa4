/**
 * CRC-32 for long inputs, such as the chunks of a snapshot. Node's zlib computes it without vector
 * instructions on x64, and a transfer passes each byte through it three times.
 *
 * The polynomial of CRC-32 divides x^300 + x^155 + x^117 + x^89 + 1 (Sam Russell, "Chorba", 2024).
 * Squaring only doubles the exponents, so that also holds with a vector of 16 bytes for each bit.
 * Dividing by this multiple takes four XORs per vector, and leaves a short remainder that has the
 * checksum of the whole input. zlib then computes that.
 */

import { crc32 } from "node:zlib";
import { softLimit } from "./soft-limit.ts";

const VECTOR_BYTES = 16;
const DEGREE = 300;
const LOWER_EXPONENTS = [155, 117, 89, 0];
const REMAINDER_BYTES = DEGREE * VECTOR_BYTES;
/** The input is divided in blocks that fit into the processor's first cache. */
const BLOCK_BYTES = 24 << 10;
/** A shorter input would gain little. */
const LONG_BYTES = 64 << 10;
/** zlib inverts its seed, so this one adds nothing to the input. */
const NO_SEED = 0xffff_ffff;

/** The instructions of WebAssembly that `divide` needs. JavaScript has no vectors. */
const LOOP = [0x03, 0x40];
const REPEAT_IF = [0x0d, 0];
const END = 0x0b;
const GET = 0x20;
const SET = 0x21;
const CONSTANT = 0x41;
const IS_LESS = 0x49;
const ADD = 0x6a;
const LOAD_VECTOR = [0xfd, 0x00, 4];
const STORE_VECTOR = [0xfd, 0x0b, 4];
const XOR_VECTORS = [0xfd, 0x51];

interface Divider {
  readonly memory: Buffer;
  /** Eliminates the first `length` bytes of the memory. The remainder follows them. */
  divide(length: number): void;
}

/** The types of Node don't declare WebAssembly. */
declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new (
    module: object,
  ) => { readonly exports: { d: Divider["divide"]; m: { buffer: ArrayBuffer } } };
};

/** Made for the first long input. Null if this process does without one. */
let divider: Divider | null | undefined;

/** Returns the same as zlib's `crc32`. */
export function longCrc32(bytes: Uint8Array, seed: number): number {
  if (bytes.length < LONG_BYTES) return crc32(bytes, seed);
  if (divider === undefined) divider = makeDivider();
  if (divider === null) return crc32(bytes, seed);
  const { memory, divide } = divider;
  const start = bytes.length % VECTOR_BYTES;
  const before = start === 0 ? seed : crc32(bytes.subarray(0, start), seed);
  memory.set(bytes.subarray(start, start + REMAINDER_BYTES));
  memory.writeInt32LE(memory.readInt32LE() ^ ~before);
  for (let at = start + REMAINDER_BYTES; at < bytes.length; at += BLOCK_BYTES) {
    const block = bytes.subarray(at, at + BLOCK_BYTES);
    memory.set(block, REMAINDER_BYTES);
    divide(block.length);
    memory.copyWithin(0, block.length, block.length + REMAINDER_BYTES);
  }
  return crc32(memory.subarray(0, REMAINDER_BYTES), NO_SEED);
}

function makeDivider(): Divider | null {
  // Deno and Bun have a faster zlib, and other processors may have an instruction for CRC-32.
  const { arch, versions } = process;
  if (arch !== "x64" || "deno" in versions || "bun" in versions) return null;
  // V8 reserves 10 GB of addresses for even the smallest memory, and the application may need them.
  if (softLimit("address space") !== undefined) return null;
  try {
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(moduleWith(divideCode())));
    return { memory: Buffer.from(exports.m.buffer), divide: exports.d };
  } catch {
    // WebAssembly is missing with `--jitless`, and an old processor has no vectors for it.
    return null;
  }
}

function divideCode(): readonly number[] {
  const [length, at, vector] = [0, 1, 2];
  const xors = LOWER_EXPONENTS.map((exponent) => {
    const offset = varint((DEGREE - exponent) * VECTOR_BYTES);
    return [GET, at, GET, at, LOAD_VECTOR, offset, GET, vector, XOR_VECTORS, STORE_VECTOR, offset];
  });
  return [
    LOOP,
    [GET, at, LOAD_VECTOR, 0, SET, vector],
    ...xors,
    [GET, at, CONSTANT, VECTOR_BYTES, ADD, SET, at],
    [GET, at, GET, length, IS_LESS, REPEAT_IF],
    END,
  ].flat(2);
}

/** Exports a memory `m` of 64 KiB, and a function `d` with one argument and two variables. */
function moduleWith(code: readonly number[]): Uint8Array {
  const [integer, vector] = [0x7f, 0x7b];
  const sized = (...bytes: number[]): number[] => [...varint(bytes.length), ...bytes];
  const sections = {
    types: [1, ...sized(1, 0x60, 1, integer, 0)],
    functions: [3, ...sized(1, 0)],
    memories: [5, ...sized(1, 1, 1, 1)],
    exports: [7, ...sized(2, 1, ...Buffer.from("d"), 0, 0, 1, ...Buffer.from("m"), 2, 0)],
    code: [10, ...sized(1, ...sized(2, 1, integer, 1, vector, ...code, END))],
  };
  return Uint8Array.of(...Buffer.from("\0asm"), 1, 0, 0, 0, ...Object.values(sections).flat());
}

/** For numbers below 2^14. */
function varint(value: number): number[] {
  return [(value & 0x7f) | 0x80, value >>> 7];
}
