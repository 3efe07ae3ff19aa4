/** Writes the first node of a new cluster, for `snapshot restore` and `recover`. */

import { randomInt } from "node:crypto";
import { type DirectoryDisk, openDirectoryDisk } from "@holdfast/node";
import type { NodeId } from "@holdfast/raft";
import {
  type ClusterState,
  FLOOR_MAX,
  foundCluster,
  isPlausibleDate,
  lastOf,
} from "@holdfast/replica";
import { CliError, failWith, lineOf } from "../program/cli-error.ts";
import { type Flag, type Settings, wholeNumber } from "../program/flags.ts";
import { printLine } from "../program/output.ts";

export const REVISION_FLAG: Flag = {
  name: "revision",
  value: "NUMBER",
  help: "Continue revisions and tokens from here (default: microseconds since 1970)",
};

/**
 * Where the revisions of a new cluster continue. No file says what a lost cluster has given out,
 * but none counts faster than a clock in microseconds (recovery-5). Throws `CliError`.
 */
export function revisionFloor(settings: Settings): number {
  if (settings.has("revision"))
    return wholeNumber(settings, "revision", { min: 2, max: FLOOR_MAX });
  const now = Date.now();
  if (isPlausibleDate(now)) return now * 1000;
  throw new CliError(
    `The clock says ${new Date(now).toISOString()}, and new revisions are derived from it: ` +
      "set the clock, or pass --revision with a number above all revisions so far",
  );
}

/** `dir` must be empty or not exist. Prints what was written. Throws `CliError`. */
export async function writeNewCluster(
  dir: string,
  nodeId: NodeId,
  state: ClusterState & { readonly floor: number },
  origin: { readonly clusterId: number; readonly isRecovered?: true },
): Promise<void> {
  const disk = await openEmpty(dir);
  try {
    const from = { ...origin, date: Math.max(0, Date.now()) };
    const random = (): number => randomInt(2 ** 32);
    const { clusterId } = await foundCluster(disk, nodeId, { ...state, from }, random);
    printLine(
      `Wrote ${dir}: member ${nodeId}, the only member of the new cluster ${clusterId}.\n` +
        `It has everything up to entry ${lastOf(state).index}. New revisions and tokens are above ` +
        `${state.floor}.\nStart it as member ${nodeId}, and the other members with empty ` +
        "directories, all with their usual settings. They join by themselves.",
    );
  } catch (cause) {
    const remedy = `${dir} is unfinished: remove it before you try again`;
    throw new CliError(`${lineOf(cause)}; ${remedy}`, { cause });
  } finally {
    await disk.close();
  }
}

async function openEmpty(dir: string): Promise<DirectoryDisk> {
  const disk = await openDirectoryDisk(dir).catch(failWith);
  // A member may have written this file, and `rm dir/*` leaves it.
  if ((await disk.list()).every((name) => name === ".gitignore")) return disk;
  await disk.close();
  throw new CliError(`${dir} isn't empty: choose a new directory`);
}
