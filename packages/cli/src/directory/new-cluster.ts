/** Writes the first node of a new cluster, for `snapshot restore` and `recover`. */

import { randomInt } from "node:crypto";
import type { NodeId } from "@holdfast/raft";
import { type ClusterState, foundCluster } from "@holdfast/replica/internal";
import { type DirectoryDisk, openDirectoryDisk } from "holdfast/internal";
import { CliError, lineOf } from "../program/cli-error.ts";
import { printLine } from "../program/output.ts";

/** `dir` must be empty or not exist. Prints what was written. Throws `CliError`. */
export async function writeNewCluster(
  dir: string,
  nodeId: NodeId,
  state: ClusterState,
): Promise<void> {
  const disk = await openEmpty(dir);
  try {
    const { clusterId } = await foundCluster(disk, nodeId, state, () => randomInt(2 ** 32));
    const last = state.entries.at(-1) ?? state.snapshot?.meta;
    printLine(
      `Wrote ${dir}: node ${nodeId}, the only member of the new cluster ${clusterId}.\n` +
        `It has everything up to entry ${last?.index}. Start it with only itself in --peers, ` +
        "then add members.",
    );
  } catch (cause) {
    const remedy = `${dir} is unfinished: remove it before you try again`;
    throw new CliError(`${lineOf(cause)}; ${remedy}`, { cause });
  } finally {
    await disk.close();
  }
}

async function openEmpty(dir: string): Promise<DirectoryDisk> {
  let disk: DirectoryDisk;
  try {
    disk = await openDirectoryDisk(dir);
  } catch (cause) {
    throw new CliError(lineOf(cause), { cause });
  }
  if ((await disk.list()).length === 0) return disk;
  await disk.close();
  throw new CliError(`${dir} isn't empty: choose a new directory`);
}
