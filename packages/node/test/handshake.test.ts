/** Encoding handshakes, and rejecting everything else. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Lane } from "@holdfast/replica";
import {
  encodeHandshake,
  type Handshake,
  HandshakeError,
  HandshakeReader,
} from "../src/network/handshake.ts";

const HELLO: Handshake = { lane: "append", body: Buffer.from("whoever you are") };

const failsAs =
  (why: string) =>
  (error: unknown): boolean =>
    error instanceof HandshakeError && error.code === "WIRE_BAD_HANDSHAKE" && error.why === why;

function read(bytes: Buffer): Handshake | undefined {
  return new HandshakeReader().push(bytes)?.handshake;
}

test("a handshake can be decoded, for every lane and length", () => {
  const lanes: readonly Lane[] = ["vote", "append", "snapshot"];
  for (const lane of lanes) {
    for (const length of [0, 1, 300, 64 << 10]) {
      const body = Buffer.alloc(length, 7);
      assert.deepEqual(read(encodeHandshake({ lane, body })), { lane, body });
    }
  }
});

test("every flipped bit after the magic is detected", () => {
  const bytes = encodeHandshake(HELLO);
  for (let bit = 64; bit < bytes.length * 8; bit++) {
    const damaged = Buffer.from(bytes);
    damaged.writeUInt8(damaged.readUInt8(bit >>> 3) ^ (1 << (bit & 7)), bit >>> 3);
    // With a longer length, the reader waits for more bytes until the time limit.
    const isLength = bit >= 96 && bit < 128;
    if (isLength && isLonger(damaged, bytes)) continue;
    assert.throws(() => read(damaged), failsAs(bit < 72 ? "other-version" : "damaged"), `${bit}`);
  }
});

function isLonger(damaged: Buffer, bytes: Buffer): boolean {
  const length = damaged.readUInt32LE(12);
  return length > bytes.readUInt32LE(12) && length <= 64 << 10;
}

test("a length above the limit is rejected before the body arrives", () => {
  const bytes = encodeHandshake(HELLO);
  bytes.writeUInt32LE((64 << 10) + 1, 12);
  assert.throws(() => read(bytes.subarray(0, 16)), failsAs("damaged"));
});

test("HandshakeReader: accepts chunks of any size and returns the bytes after the handshake", () => {
  const hello = encodeHandshake(HELLO);
  const stream = Buffer.concat([hello, Buffer.from("rest")]);
  for (let cut = 1; cut < stream.length; cut++) {
    const reader = new HandshakeReader();
    const early = reader.push(stream.subarray(0, cut));
    assert.equal(early !== undefined, cut >= hello.length);
    const found = early ?? reader.push(stream.subarray(cut));
    assert.deepEqual(found?.handshake, HELLO);
    const follows = early === undefined ? "rest" : "rest".slice(0, cut - hello.length);
    assert.equal(found?.rest.toString(), follows);
  }
});

test("HandshakeReader: recognizes a peer with TLS by its first byte", () => {
  for (const record of [0x16, 0x15]) {
    assert.throws(() => new HandshakeReader().push(Buffer.of(record)), failsAs("tls"));
  }
});

test("HandshakeReader: rejects the first invalid byte", () => {
  for (const text of ["G", "GET / HTTP/1.1", "HOLDFASS", "\0", "HO_"]) {
    const reader = new HandshakeReader();
    assert.throws(() => reader.push(Buffer.from(text, "latin1")), failsAs("not-a-peer"));
  }
});

test("a handshake names the release in package.json", () => {
  const manifest = readFileSync(new URL("../../package.json", import.meta.url), "utf8");
  const [major, minor] = JSON.parse(manifest).version.split(".").map(Number);
  assert.deepEqual([...encodeHandshake(HELLO).subarray(10, 12)], [major, minor]);
});
