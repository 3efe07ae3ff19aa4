/**
 * Keeps a folder as one ZIP archive. A log is mostly preallocated zeros, which Brotli shrinks far
 * more than ZIP's own method does, so each file in the archive is compressed with Brotli.
 */

import {
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, sep } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { unzipSync, zipSync } from "fflate";

const ENDING = ".br";
/** The highest quality takes minutes for large files, and saves little. */
const QUALITY = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

/** Leaves out what isn't a regular file, such as the sockets that lock a directory. */
export function compressFolder(from: string, archive: string): void {
  const files = filesIn(from).map((name) => [
    name.replaceAll(sep, "/") + ENDING,
    brotliCompressSync(readFileSync(join(from, name)), QUALITY),
  ]);
  write(archive, zipSync(Object.fromEntries(files), { level: 0 }));
}

/**
 * Reverses {@link compressFolder}, or expands only one `folder` of the archive. With several
 * targets, each gets a copy, and each file is decompressed only once.
 */
export function expandFolder(archive: string, to: string | readonly string[], folder = ""): void {
  const prefix = folder && `${folder}/`;
  for (const [name, compressed] of Object.entries(unzipSync(readFileSync(archive)))) {
    if (!name.startsWith(prefix)) continue;
    const bytes = brotliDecompressSync(compressed, { chunkSize: 1 << 20 });
    // A hole reads as zeros, and needs no writing.
    const content = withoutLastZeros(bytes);
    for (const target of [to].flat()) {
      const path = join(target, name.slice(prefix.length, -ENDING.length));
      write(path, content);
      truncateSync(path, bytes.length);
    }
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
