/** Tells the operator of a member that can't start which of its scheduled backups to restore. */

import { existsSync } from "node:fs";
import { Catalog, type HostedBackups } from "@holdfast/member";
import { StoreGapError } from "@holdfast/replica";
import { openDryDisk } from "../disk/dry-disk.ts";

/** Adds the newest backup to an error about lost snapshots. Never rejects. */
export async function nameNeededBackup(
  error: unknown,
  dataDir: string,
  { pathOf }: HostedBackups,
): Promise<void> {
  if (!(error instanceof StoreGapError)) return;
  try {
    const catalog = new Catalog(await openDryDisk(dataDir));
    await catalog.load();
    const newest = catalog.all.findLast(({ name, isDone }) => isDone && existsSync(pathOf(name)));
    if (newest === undefined) return;
    const date = new Date(newest.date).toISOString();
    const { message, stack = "" } = error;
    error.message += `. Its newest backup is ${pathOf(newest.name)}, from ${date}`;
    // An uncaught error shows only its stack.
    error.stack = stack.replace(message, () => error.message);
  } catch {
    // The error says enough without it.
  }
}
