/** Copies folders with each file compressed. A log is mostly preallocated zeros. */

import {
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";

const ENDING = ".br";
/** The highest quality takes minutes for large files, and saves little. */
const QUALITY = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

/** Leaves out what isn't a regular file, such as the sockets that lock a directory. */
export function compressFolder(from: string, to: string): void {
  for (const name of filesIn(from)) {
    write(join(to, name + ENDING), brotliCompressSync(readFileSync(join(from, name)), QUALITY));
  }
}

/** Reverses {@link compressFolder}. */
export function expandFolder(from: string, to: string): void {
  for (const name of filesIn(from)) {
    const bytes = brotliDecompressSync(readFileSync(join(from, name)), { chunkSize: 1 << 20 });
    const path = join(to, name.slice(0, -ENDING.length));
    // A hole reads as zeros, and needs no writing.
    write(path, withoutLastZeros(bytes));
    truncateSync(path, bytes.length);
  }
}

function withoutLastZeros(bytes: Buffer): Buffer {
  const zeros = Buffer.alloc(1 << 16);
  let end = bytes.length;
  while (end >= zeros.length && zeros.equals(bytes.subarray(end - zeros.length, end))) {
    end -= zeros.length;
  }
  return bytes.subarray(0, end);
}

/** The regular files in a folder and below, relative to it. */
export function filesIn(folder: string): readonly string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.filter((name) => statSync(join(folder, name)).isFile()).sort();
}

/** Writes a file, and makes its folder if necessary. */
export function write(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}
