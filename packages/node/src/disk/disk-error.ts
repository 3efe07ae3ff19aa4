/** Converts errors of the operating system into those of the Disk port. */

import { DiskError, type DiskErrorCode, messageOf } from "@holdfast/replica";
import { codeOf } from "../system/error-code.ts";

/** Runs `action`, and converts anything it throws into a {@link DiskError}. */
export async function attempt<T>(what: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw asDiskError(what, error);
  }
}

export function asDiskError(what: string, cause: unknown): DiskError {
  if (cause instanceof DiskError) return cause;
  const reason = messageOf(cause);
  const [code, message = reason] = MEANINGS[codeOf(cause)] ?? ["io"];
  return new DiskError(code, `${what}: ${message}`, { cause });
}

/** The code for each system error, and for some a message that says how to fix it. */
const MEANINGS: Record<string, readonly [DiskErrorCode, string?]> = {
  ENOENT: ["not-found"],
  ENOSPC: ["no-space", "no space left on device (ENOSPC), free up space or enlarge the disk"],
  EDQUOT: ["no-space", "disk quota exceeded (EDQUOT), free up space or raise the quota"],
  EMFILE: [
    "no-descriptors",
    "this process has too many open files and connections, raise its limit (ulimit -n)",
  ],
  ENFILE: [
    "no-descriptors",
    "the system has too many open files, raise its limit (sysctl fs.file-max)",
  ],
};
