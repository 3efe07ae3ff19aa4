/** Stops a process from changing a directory whose lock it has lost. See `directory-marks.ts`. */

import type { DirectoryLock } from "./directory-lock.ts";
import type { FileSystem } from "./file-system.ts";

/**
 * Checks the lock before each change. It also checks after each sync, because a write may be
 * acknowledged only if the next holder will find it.
 */
export function fenced(fs: FileSystem, { fence }: Pick<DirectoryLock, "fence">): FileSystem {
  if (fence === undefined) return fs;
  const confirm = (): void => fence.confirm();
  const checked =
    <A extends unknown[], R>(change: (...args: A) => R) =>
    (...args: A): R => {
      fence.check();
      return change(...args);
    };
  return {
    ...fs,
    // Opening may create or empty a file.
    open: (path, flags) => (flags === "r" ? fs.open : checked(fs.open))(path, flags),
    write: checked(fs.write),
    truncate: checked(fs.truncate),
    rename: checked(fs.rename),
    remove: checked(fs.remove),
    sync: (fd) => fs.sync(fd).then(confirm),
    syncData: (fd) => fs.syncData(fd).then(confirm),
    syncDataNow: (fd) => fs.syncDataNow(fd)?.then(confirm) ?? void confirm(),
  };
}
