/** Keeps damaged files that a node no longer needs, under names that no start looks at (H14). */

import { type Disk, DiskError } from "../ports.ts";

export function damagedName(name: string): string {
  return `${name}.damaged`;
}

/** Durable only after `syncDirectory`. Does nothing if the damage is that the file is missing. */
export async function setAsideDamaged(disk: Disk, name: string): Promise<void> {
  try {
    await disk.rename(name, damagedName(name));
  } catch (error) {
    if (!(error instanceof DiskError && error.code === "not-found")) throw error;
  }
}
