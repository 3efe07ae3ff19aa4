/** Picks the backup in a folder that `snapshot restore` takes (restore-4). */

import { statSync } from "node:fs";
import { join } from "node:path";
import { BackupFolder, candidatesIn, clustersText } from "@holdfast/node";
import { isStore } from "@holdfast/replica";
import { CliError, failWith, lineOf } from "../program/cli-error.ts";
import { printError, printLine, showProgress } from "../program/output.ts";
import { openBackupDisk } from "./backup-file.ts";

/**
 * The path of the newest backup that verifies, of the cluster `wanted` if that is given. Undefined
 * if `folder` is a file or the directory of a node. Throws `CliError`.
 */
export async function newestBackupIn(
  folder: string,
  wanted: number | undefined,
): Promise<string | undefined> {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return undefined;
  const disk = await openBackupDisk(folder).catch(failWith);
  if (isStore(await disk.list())) return undefined;
  showProgress("Checking the backups");
  const { holdings, unusable } = await new BackupFolder(disk).read().catch(failWith);
  for (const { name, error } of unusable) printError(`Passed over ${name}: ${lineOf(error)}`);
  const all = candidatesIn(holdings);
  const candidates = wanted
    ? candidatesIn(holdings.filter((one) => one.clusterId === wanted))
    : all;
  const [only, another] = candidates;
  if (another !== undefined) {
    throw new CliError(
      `${folder} has backups of ${clustersText(candidates)}. Which one do you want back? Name it ` +
        "with --cluster ID. You probably want the one that was running just before you lost the data",
    );
  }
  if (only?.newest === undefined) {
    const cluster = only?.clusterId ?? wanted;
    const missing = cluster === undefined ? "(*.snap)" : `of cluster ${cluster}`;
    const others = holdings.filter(({ newest }) => newest !== undefined);
    const hint = others.length === 0 ? "" : `; --cluster can name ${clustersText(others)}`;
    throw new CliError(`${folder} has no sound backup ${missing}${hint}`);
  }
  printLine(`The newest sound backup of cluster ${only.clusterId} is ${only.newest.name}.`);
  const rivals = all.filter((one) => one.clusterId !== only.clusterId && !one.newest?.isEmpty);
  if (rivals.length > 0) {
    printLine(
      `While ${clustersText(rivals)} has backups here, each restore will ask which to take.`,
    );
  }
  return join(folder, only.newest.name);
}
