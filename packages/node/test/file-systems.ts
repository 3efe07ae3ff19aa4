/** File systems with rare but valid behavior, for tests of the real disk. */

import { type FileSystem, nodeFileSystem } from "../src/disk/file-system.ts";

export type Call = keyof FileSystem;

/** Reads and writes at most half of the bytes in each call. */
export function shortFileSystem(): FileSystem {
  const half = (bytes: Uint8Array): Uint8Array => bytes.subarray(0, Math.ceil(bytes.length / 2));
  return {
    ...nodeFileSystem,
    read: (fd, bytes, position) => nodeFileSystem.read(fd, half(bytes), position),
    write: (fd, bytes, position) => nodeFileSystem.write(fd, half(bytes), position),
  };
}

/**
 * Calls `failure` before each call to get the error code to fail with, if any. A failing call does
 * nothing, except that `close` still closes the file, as on Linux.
 */
export function failingFileSystem(failure: (call: Call) => string | undefined): FileSystem {
  const failing = Object.entries(nodeFileSystem).map(([call, method]) => [
    call,
    (...args: readonly unknown[]): unknown => {
      const code = failure(call as Call);
      if (code === undefined) return Reflect.apply(method, undefined, args);
      if (/^close/.test(call)) nodeFileSystem.closeSync(Number(args[0]));
      const error = Object.assign(new Error(`${code}: simulated failure, ${call}`), { code });
      if (SYNCHRONOUS.includes(call)) throw error;
      return Promise.reject(error);
    },
  ]);
  return Object.fromEntries(failing);
}

const SYNCHRONOUS = ["openSync", "closeSync", "sizeOf", "write", "truncate", "list"];
