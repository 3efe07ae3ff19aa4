/** Reads the files that a node has set aside as `*.lost`. They may be the best copy left. */

import { openDryDisk, packPatcher } from "@holdfast/node";
import type { Disk } from "@holdfast/replica";
import { type ExaminedStore, examineStore, IDENTITY_NAME, isStore, LOST } from "@holdfast/replica";

/** Whether this is the name of a node's file that was set aside. */
export function isSetAside(name: string): boolean {
  return name.endsWith(LOST) && isStore([name.slice(0, -LOST.length)]);
}

/** What people call these files. */
export function setAsideName(dir: string): string {
  return `${dir.replace(/[\\/]+$/, "")}/*${LOST}`;
}

/** Undefined if the directory has no such files. */
export async function examineSetAside(dir: string): Promise<ExaminedStore | undefined> {
  const names = await (await openDryDisk(dir)).list();
  return names.some(isSetAside)
    ? await examineStore(() => openSetAside(dir), packPatcher())
    : undefined;
}

/** A dry disk that shows the directory as it was before the files were set aside. */
export async function openSetAside(dir: string): Promise<Disk> {
  const disk = await openDryDisk(dir);
  const names = await disk.list();
  // Without a new identity, a crash has interrupted the renaming, and the other files are old too.
  const newer = names.includes(IDENTITY_NAME) ? names.filter((name) => !isSetAside(name)) : [];
  for (const name of newer) await disk.remove(name);
  for (const name of names.filter(isSetAside)) await disk.rename(name, name.slice(0, -LOST.length));
  return disk;
}
