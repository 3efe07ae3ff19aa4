/** The checksum of long inputs is that of zlib, with and without WebAssembly. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { longCrc32 } from "../src/system/long-crc32.ts";

const BYTES = createHash("shake128", { outputLength: 1 << 21 }).digest();
const PROGRAM = `
import { longCrc32 } from "${new URL("../src/system/long-crc32.js", import.meta.url)}";
let instances = 0;
if (globalThis.WebAssembly) {
  WebAssembly.Instance = class extends WebAssembly.Instance { nth = ++instances; };
}
const bytes = Buffer.alloc(100_000, "abc");
console.log(JSON.stringify({ crc: longCrc32(bytes, longCrc32(bytes, 0)), instances }));
`;

test("any length, offset and seed gives the checksum of zlib", () => {
  // These are around the shortest input that is divided, and around the end of its third block.
  const edges = [65_536, 78_528].flatMap((edge) =>
    Array.from({ length: 35 }, (_, nth) => edge - 17 + nth),
  );
  for (let nth = 0; nth < 300; nth++) {
    const seed = BYTES.readUInt32LE(4 * nth);
    const bytes = BYTES.subarray(nth, nth + (edges[nth] ?? seed >>> 12));
    const expected = crc32(bytes, seed);
    assert.equal(longCrc32(bytes, seed), expected);
    assert.equal(crc32(bytes, seed), expected, "the input is unchanged");
  }
});

const skip = process.platform !== "linux" && "needs Linux";
for (const [name, command, instances] of [
  ["a process on x64 makes one instance", '"$0"', Number(process.arch === "x64")],
  ["without WebAssembly, zlib does the work", '"$0" --jitless', 0],
  ["Bun keeps its own zlib", '"$0" --import "data:text/javascript,process.versions.bun=1"', 0],
  ["a limited address space is left to the application", 'ulimit -v 30000000; "$0"', 0],
]) {
  test(`${name}`, { skip }, () => {
    const args = ["-c", `${command} --input-type=module`, process.execPath];
    const output = execFileSync("sh", args, { input: PROGRAM, stdio: "pipe", encoding: "utf8" });
    const bytes = Buffer.alloc(100_000, "abc");
    assert.deepEqual(JSON.parse(output), { crc: crc32(bytes, crc32(bytes)), instances });
  });
}
