/**
 * Lets a member on Windows replace and remove files that it still reads, as it does elsewhere.
 *
 * Windows refuses to rename a file over one that is open, and a removed file may keep its name
 * until it is closed. But an open file can itself be renamed, so such a file is first moved aside.
 * Replacing a file then takes two renames. No other call runs between them, and if the process dies
 * there, the next start gives the old file its name back.
 */

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { codeOf } from "../system/error-code.ts";
import type { FileSystem } from "./file-system.ts";
import { retryWhileHeld } from "./held-files.ts";

const REPLACED = ".holdfast-replaced";
const REMOVED = ".holdfast-removed";

/** Wraps `fs` for the files in `dir`. The caller must hold the lock of that directory. */
export async function forWindows<T extends FileSystem>(fs: T, dir: string): Promise<T> {
  await recover(fs, dir);
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <R>(call: () => Promise<R>): Promise<R> => {
    const result = last.then(call);
    last = result.catch(() => {});
    return result;
  };
  return {
    ...fs,
    open: (path, flags) => inTurn(() => fs.open(path, flags)),
    rename: (from, to) => inTurn(() => replace(fs, from, to)),
    remove: (path) => inTurn(() => remove(fs, path)),
    list(path) {
      const names = fs.list(path).filter((name) => !name.endsWith(REMOVED));
      return [...new Set(names.map((name) => name.replace(REPLACED, "")))];
    },
  };
}

async function recover(fs: FileSystem, dir: string): Promise<void> {
  const names = fs.list(dir);
  for (const name of names) {
    const [path, original] = [join(dir, name), name.replace(REPLACED, "")];
    if (name.endsWith(REMOVED)) await fs.remove(path).catch(() => {});
    else if (!names.includes(original)) await rename(fs, path, join(dir, original));
    else if (name !== original) await remove(fs, path);
  }
}

async function replace(fs: FileSystem, from: string, to: string): Promise<void> {
  let isAside = false;
  await retryWhileHeld(async () => {
    try {
      await fs.rename(from, to);
    } catch (error) {
      if (codeOf(error) !== "EPERM") throw error;
      await fs.rename(to, to + REPLACED).catch(() => Promise.reject(error));
      isAside = true;
    }
  }, true);
  if (!isAside) return;
  try {
    await rename(fs, from, to);
  } catch (error) {
    await rename(fs, to + REPLACED, to);
    throw error;
  }
  await remove(fs, to + REPLACED);
}

async function remove(fs: FileSystem, path: string): Promise<void> {
  const aside = `${path}.${randomUUID()}${REMOVED}`;
  await rename(fs, path, aside);
  await retryWhileHeld(() => fs.remove(aside), true);
}

function rename(fs: FileSystem, from: string, to: string): Promise<void> {
  return retryWhileHeld(() => fs.rename(from, to), true);
}
