/** Whose the files of a node are, and who may read them. They hold all data and password hashes. */

import { existsSync, lstatSync, readdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { DiskError, isError } from "@holdfast/replica";
import { codeOf } from "../system/error-code.ts";

/** The mode of each directory that Holdfast creates, as in etcd. A umask can only remove bits. */
export const DIRECTORY_MODE = 0o700;
/** The mode of each file that Holdfast creates. */
export const FILE_MODE = 0o600;

const OF_OTHERS = 0o077;
const DENIED = ["EACCES", "EPERM"];

/** The warning for a directory that is open to other users, as the predicate of a sentence. */
export function openDirectoryWarning(dir: string): string | undefined {
  // Windows has access lists instead of modes.
  if (process.platform === "win32") return undefined;
  const mode = statSync(dir).mode & 0o777;
  if ((mode & OF_OTHERS) === 0) return undefined;
  return (
    `keeps its data in ${dir}, which is open to other users (mode ${mode.toString(8)}): ` +
    `close it with chmod 700 ${dir}`
  );
}

/**
 * Turns a denied access to `dir` into a `DiskError` that names the owner, if that is another user
 * than `self`. Returns any other error as it is.
 */
export function namingOwner(
  error: unknown,
  dir: string,
  self: number | undefined = process.geteuid?.(),
): unknown {
  if (self === undefined || !isError(error) || !isDenied(error)) return error;
  const fault = ownerFault(resolve(dir), self);
  if (fault === undefined) return error;
  return new DiskError("io", `${error.message}. ${fault}`, { cause: error });
}

/** Whether the system has refused an access, as the error or one of its causes says. */
export function isDenied(error: unknown): boolean {
  return isError(error) && (DENIED.includes(codeOf(error)) || isDenied(error.cause));
}

function ownerFault(dir: string, self: number): string | undefined {
  let nearest = dir;
  while (!existsSync(nearest) && nearest !== dirname(nearest)) nearest = dirname(nearest);
  // The remedy never names a directory above, which may be one like /var/lib.
  const remedy =
    nearest === dir
      ? `start it as that user, or run chown -R ${self} ${dir}`
      : `create ${dir} for user ${self} where it can reach it, or choose another directory`;
  // Files first: a volume may belong to root, and be writable for a group.
  for (const [path, owner] of [...ownersIn(nearest, nearest === dir)].reverse()) {
    if (owner === self) continue;
    return `${path} belongs to user ${owner}, but this process runs as user ${self}: ${remedy}`;
  }
  return undefined;
}

/** Not of directories in it: a volume has a lost+found of root. */
function ownersIn(dir: string, withFiles: boolean): ReadonlyMap<string, number> {
  const owners = new Map<string, number>();
  try {
    owners.set(dir, statSync(dir).uid);
    for (const name of withFiles ? readdirSync(dir) : []) {
      const stats = lstatSync(join(dir, name));
      if (!stats.isDirectory()) owners.set(join(dir, name), stats.uid);
    }
  } catch {
    // What this process may not see can't be named.
  }
  return owners;
}
