/** `holdfast snapshot save` and `restore`: a backup in one file, and a new cluster from it. */

import { existsSync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import {
  CallError,
  FILE_MODE,
  fromEnv,
  NodeConfigError,
  retryWhileHeld,
  streamAt,
  syncFolder,
} from "@holdfast/node";
import { GradualSync, type Stored } from "@holdfast/replica";
import { openBackupDisk } from "../directory/backup-file.ts";
import { newestBackupIn } from "../directory/backup-folder.ts";
import { REVISION_FLAG, revisionFloor, writeNewCluster } from "../directory/new-cluster.ts";
import { imageIn, newestOf, readSnapshots, snapshotIn } from "../directory/snapshot-files.ts";
import { CliError, lineOf, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { type Settings, wholeNumber } from "../program/flags.ts";
import { bytesText, printLine, withProgress } from "../program/output.ts";
import { askAnyNode } from "../remote/any-node.ts";
import { CLUSTER_FLAGS, givenAddresses } from "../remote/cluster-flags.ts";

export const snapshotSave: Command = {
  call: "holdfast snapshot save",
  summary: "Save the state of a running member, or the newest snapshot in a directory, as a backup",
  operands: ["[DIR]", "FILE"],
  flags: CLUSTER_FLAGS,
  examples: [
    "holdfast snapshot save monday.snap --members 10.0.0.1:7101",
    "holdfast snapshot save data/1 monday.snap",
  ],
  async run(settings, operands) {
    const [file = "", dir] = operands.toReversed();
    if (dir !== undefined && givenAddresses(settings).length > 0) {
      throw new UsageError("Either --members or DIR must say where the snapshot is, not both");
    }
    if (dir !== undefined && settings.has("dir")) {
      throw new UsageError("Either --dir or DIR must say where the snapshot is, not both");
    }
    if (existsSync(file)) throw new CliError(`${file} exists already: choose another name`);
    const { bytes, meta } =
      dir === undefined ? await saveFromNode(settings, file) : await saveFromDir(dir, file);
    printLine(`Saved ${file} (${bytesText(bytes)}): the state after entry ${meta.index}`);
    return 0;
  },
};

export const snapshotRestore: Command = {
  call: "holdfast snapshot restore",
  summary: "Make the first member of a new cluster from a backup, or the newest in a folder",
  operands: ["FILE_OR_FOLDER", "DIR"],
  flags: [
    { name: "id", value: "NUMBER", help: "Id of the member in the new cluster (default 1)" },
    { name: "cluster", value: "ID", help: "Take a backup of this cluster, if there are several" },
    REVISION_FLAG,
  ],
  examples: [
    "holdfast snapshot restore monday.snap data/new",
    "holdfast snapshot restore /var/backups/holdfast data/node-2 --id 2",
  ],
  async run(settings, [file = "", dir = ""]) {
    const limits = { min: 1, max: Number.MAX_SAFE_INTEGER };
    const id = wholeNumber(settings, "id", { ...limits, fallback: numberFor(dir) });
    const wanted = settings.has("cluster") ? wholeNumber(settings, "cluster", limits) : undefined;
    const floor = revisionFloor(settings);
    const files = await readSnapshots((await newestBackupIn(file, wanted)) ?? file);
    const newest = newestOf(files);
    const { clusterId } = newest;
    if (clusterId !== (wanted ?? clusterId)) {
      throw new CliError(`${file} is from cluster ${clusterId}, not from cluster ${wanted}`);
    }
    const snapshot = snapshotIn(await openBackupDisk(files.dir), newest);
    await writeNewCluster(dir, id, { snapshot, entries: [], floor }, { clusterId });
    return 0;
  },
};

/** In the container of a member, its variables say which number its directory must have. */
function numberFor(dir: string): number {
  try {
    const member = fromEnv();
    return resolve(member.dir) === resolve(dir) ? (member.id ?? 1) : 1;
  } catch (error) {
    if (error instanceof NodeConfigError) return 1;
    throw error;
  }
}

async function saveFromDir(dir: string, file: string): Promise<Stored> {
  const newest = newestOf(await readSnapshots(dir));
  return await saveFile(file, imageIn(await openBackupDisk(dir), newest));
}

async function saveFromNode(settings: Settings, file: string): Promise<Stored> {
  try {
    return await askAnyNode(
      settings,
      (address, access) => saveFile(file, streamAt(address, { call: "snapshot" }, access)),
      () => true,
    );
  } catch (error) {
    if (!(error instanceof CliError && error.cause instanceof CallError)) throw error;
    const remedy = "Try again, or save from a directory: holdfast snapshot save DIR FILE";
    throw new CliError(`${error.message}. ${remedy}`, { cause: error });
  }
}

/** The file gets its name only when all of it is on disk and can be read. */
async function saveFile(to: string, chunks: AsyncIterable<Uint8Array>): Promise<Stored> {
  const unfinished = `${to}.tmp`;
  const file = await open(unfinished, "wx", FILE_MODE).catch((cause: NodeJS.ErrnoException) => {
    const remedy = "remove it, unless another command is writing it";
    const reason = cause.code === "EEXIST" ? `${unfinished} exists: ${remedy}` : lineOf(cause);
    throw new CliError(`Cannot save ${to}: ${reason}`, { cause });
  });
  try {
    await writeAll(file, withProgress("Saving", chunks));
    const { stored, damaged } = await readSnapshots(unfinished);
    const [whole] = stored;
    if (whole === undefined || damaged.length > 0) {
      const reason = lineOf(damaged[0]?.error);
      throw new CliError(`Nothing was saved, try another member: ${reason}`);
    }
    await retryWhileHeld(() => rename(unfinished, to));
    await syncFolder(dirname(to));
    return whole;
  } catch (error) {
    await rm(unfinished, { force: true });
    throw error;
  }
}

/** A node may use the same disk, and a single sync at the end would hold it up (machine-6). */
async function writeAll(file: FileHandle, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  let bytes = 0;
  try {
    const syncing = new GradualSync(file);
    for await (const chunk of chunks) {
      await file.appendFile(chunk);
      bytes += chunk.length;
      await syncing.wrote(chunk.length);
    }
    await syncing.finish();
  } catch (cause) {
    if (bytes === 0) throw cause;
    const reason = `${lineOf(cause)} after ${bytesText(bytes)}`;
    throw new CliError(`Nothing was saved: ${reason}`, { cause });
  } finally {
    await file.close();
  }
}
