/**
 * `owners.txt`: the last processes that have run a member in this directory (locks-14).
 *
 * Whoever has the lock on the directory knows that all who had it before are gone, or have closed
 * their member. But that holds only for this very directory under this kernel: the original of a
 * copy may still be in use. Process ids prove nothing, as each container has its own.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LeaseOwner } from "@holdfast/library";
import { createForOwner } from "../disk/data-owner.ts";
import type { DirectoryDisk } from "../disk/disk.ts";
import { FILE_MODE } from "../disk/permissions.ts";
import { bootId, placeOf } from "../disk/place.ts";

const FILE_NAME = "owners.txt";
/** A process may end before it has freed the leases of the one before. */
const OWNERS_MAX = 16;
/** The place comes last, so that a torn line counts for nothing. */
const LINE = /^([\da-f]{1,16}) (.+) ([\da-f]{32})$/;

/**
 * Adds `owner` to the file, and returns the earlier ones that are certainly gone. The file isn't
 * synced, as it proves nothing after a reboot. Never throws: without it, leases end by their TTL.
 */
export function succeedOwners(
  { dir, lockSpansContainers }: Pick<DirectoryDisk, "dir" | "lockSpansContainers">,
  owner: LeaseOwner,
  readBootId: () => string = bootId,
): readonly LeaseOwner[] {
  if (!lockSpansContainers) return [];
  const file = join(dir, FILE_NAME);
  let former: readonly LeaseOwner[] = [];
  try {
    const place = placeOf(dir, readBootId());
    former = ownersIn(existsSync(file) ? readFileSync(file, "utf8") : "", place);
    const lines = [...former, owner]
      .slice(-OWNERS_MAX)
      .map(({ firstLeaseId, holder }) => `${firstLeaseId.toString(16)} ${holder} ${place}\n`);
    createForOwner(file);
    writeFileSync(file, lines.join(""), { mode: FILE_MODE });
  } catch {
    // The system has no boot id, or the disk is full.
  }
  return former;
}

/**
 * For a member that closes while its tasks keep their names. The next one in the directory must not
 * free those, so it finds no owner, and leases end by their TTL. Throws if it can't write.
 */
export function forgetOwners({ dir }: Pick<DirectoryDisk, "dir">): void {
  createForOwner(join(dir, FILE_NAME));
  writeFileSync(join(dir, FILE_NAME), "", { mode: FILE_MODE });
}

function ownersIn(text: string, place: string): readonly LeaseOwner[] {
  return text.split("\n").flatMap((line) => {
    const [, id, holder = "", at] = LINE.exec(line) ?? [];
    return at === place ? [{ holder, firstLeaseId: BigInt(`0x${id}`) }] : [];
  });
}
