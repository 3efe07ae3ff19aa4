/** Compares CRC-32 with its definition and with published values. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crc32 as zlibCrc32 } from "node:zlib";
import { crc32, useNativeCrc32 } from "@holdfast/replica";
import fc from "fast-check";
import { crc32OfWord, wholeSteps } from "../src/bytes/crc32.ts";

/** Divides the message by the polynomial, bit by bit. */
function crc32Bitwise(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) {
      crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    }
  }
  return ~crc >>> 0;
}

describe("crc32", () => {
  it("equals the published check values", () => {
    const of = (text: string): string => crc32(new TextEncoder().encode(text)).toString(16);
    assert.equal(of(""), "0");
    assert.equal(of("a"), "e8b7be43");
    assert.equal(of("123456789"), "cbf43926");
    assert.equal(of("The quick brown fox jumps over the lazy dog"), "414fa339");
  });

  it("equals the bitwise definition at every length", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 70 }), (bytes) => {
        assert.equal(crc32(bytes), crc32Bitwise(bytes));
      }),
      { seed: 1 },
    );
  });

  it("continues from the checksum of the bytes before, also inside a larger buffer", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 70 }), fc.nat(70), fc.nat(70), (bytes, a, b) => {
        const [from, end] = [Math.min(a, b, bytes.length), Math.min(Math.max(a, b), bytes.length)];
        const seed = crc32(bytes, 0, 0, from);
        assert.equal(crc32(bytes, seed, from, end), crc32Bitwise(bytes.subarray(0, end)));
      }),
      { seed: 1 },
    );
  });

  it("is the same when long parts are left to zlib", () => {
    let calls = 0;
    useNativeCrc32((bytes, seed) => {
      calls++;
      return zlibCrc32(bytes, seed);
    });
    const bytes = Uint8Array.from({ length: 3000 }, (_, at) => at * 7).subarray(3);
    for (const from of [0, 1, 100, 2000, 2900]) {
      // The log's seeds are signed.
      const seed = crc32Bitwise(bytes.subarray(0, from)) | 0;
      assert.equal(crc32(bytes, seed, from, 2990), crc32Bitwise(bytes.subarray(0, 2990)));
    }
    assert.equal(calls, 4);
    for (const length of [64, 65, 511, 512, 2990]) {
      assert.equal(
        crc32(bytes.subarray(1, 1 + length), crc32(bytes, 0, 0, 1)),
        crc32Bitwise(bytes.subarray(0, 1 + length)),
      );
    }
    assert.equal(calls, 8);
  });

  it("takes steps of 16 bytes until fewer than 16 are left, also in ranges over 2 GiB", () => {
    // Only the bounds depend on the size. Reading that many bytes would take seconds.
    const size = fc.oneof(fc.nat(40), fc.integer({ min: 2 ** 31 - 40, max: 2 ** 33 }));
    fc.assert(
      fc.property(fc.nat(70), size, (from, bytes) => {
        const whole = wholeSteps(from, from + bytes);
        assert.equal((whole - from) % 16, 0);
        const rest = from + bytes - whole;
        assert(rest >= 0 && rest < 16, `${rest} bytes are left of ${bytes}`);
        assert(whole >= from);
      }),
      { seed: 1 },
    );
  });

  it("the checksum of a word is that of its four bytes, lowest first", () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 0xffff_ffff }), (word) => {
        const bytes = Uint8Array.of(word, word >>> 8, word >>> 16, word >>> 24);
        assert.equal(crc32OfWord(word), crc32Bitwise(bytes));
      }),
      { seed: 1 },
    );
  });
});
