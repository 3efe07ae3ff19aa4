/** Reads a file to check it, at a pace that the caller sets. */

import { IdentityDamagedError } from "../basics/identity-errors.ts";
import { type Disk, DiskError, type ReadableFile } from "../ports.ts";
import { isContentError } from "../store/snapshots/incoming-snapshot.ts";
import { WalDamagedError } from "../store/store-errors.ts";

/** Called with the size of each read. Resolves when the next may follow; false ends the check. */
export type Pace = (bytes: number) => Promise<boolean>;

/** Passes through `verify` when its check is to end. */
const ENDED = new Error("The check of a file has ended early");

/**
 * What `verify` finds wrong with the file `name`, or why that can't be read. Undefined if it is
 * sound, and if the check ends without a result.
 */
export async function damageIn(
  disk: Disk,
  name: string,
  pace: Pace,
  verify: (file: ReadableFile) => Promise<unknown>,
): Promise<Error | undefined> {
  try {
    const file = await disk.open(name);
    const read: ReadableFile["read"] = async (position, length, into) => {
      const bytes = await file.read(position, length, into);
      if (!(await pace(bytes.length))) throw ENDED;
      return bytes;
    };
    await verify({ name, size: file.size, read }).finally(() => file.close());
    return undefined;
  } catch (error) {
    if (error instanceof DiskError) {
      // Other errors, such as too many open files, say nothing about this file.
      return error.code === "io" || error.code === "not-found" ? error : undefined;
    }
    const isDamage = error instanceof WalDamagedError || error instanceof IdentityDamagedError;
    if (isDamage || isContentError(error)) return error;
    if (error === ENDED) return undefined;
    throw error;
  }
}
