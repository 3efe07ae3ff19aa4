/** Finds and checks snapshots: all in the directory of a node, or a single file. */

import { statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { openDryDisk, packPatcher } from "@holdfast/node";
import type { Disk } from "@holdfast/replica";
import {
  type ClusterState,
  type ExaminedSnapshots,
  examineSnapshot,
  examineSnapshots,
  isStore,
  openImage,
  patchNewest,
  type Stored,
  streamImage,
} from "@holdfast/replica";
import { CliError, lineOf } from "../program/cli-error.ts";
import { showProgress, withProgress } from "../program/output.ts";
import { openBackupDisk } from "./backup-file.ts";
import { checkStoreDir } from "./store-dir.ts";

/** Without an identity, the snapshots of any cluster are read. */
const OPTIONS = { identity: undefined, chunkBytes: 1 << 20 };

export interface SnapshotFiles extends ExaminedSnapshots {
  /** The directory that contains the files. */
  readonly dir: string;
}

/** Reads every byte of the snapshots. Throws `CliError` if there are none. */
export async function readSnapshots(path: string): Promise<SnapshotFiles> {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new CliError(`There is no file or directory ${path}`);
  showProgress("Checking the data");
  if (!found.isDirectory()) return await readFile(path);
  checkStoreDir(path);
  const snapshots = await examineSnapshots(await openDryDisk(path), undefined, packPatcher());
  const isNone = snapshots.stored.length + snapshots.damaged.length === 0;
  if (isNone) throw new CliError(`${path} has no snapshots`);
  return { dir: path, ...snapshots };
}

async function readFile(path: string): Promise<SnapshotFiles> {
  const dir = dirname(path);
  const disk = await openBackupDisk(dir);
  const snapshot = await examineSnapshot(disk, basename(path), OPTIONS);
  if (!("error" in snapshot)) return { dir, stored: [snapshot], damaged: [] };
  const found = { stored: [], damaged: [snapshot] };
  const patched = await patchNewest(disk, found, { ...OPTIONS, patchPacks: packPatcher() });
  return { dir, ...found, ...(patched && { stored: [patched] }) };
}

/** The newest good snapshot. Throws `CliError` if all are damaged. */
export function newestOf({ dir, stored, damaged }: SnapshotFiles): Stored {
  const newest = stored.at(-1);
  if (newest !== undefined) return newest;
  const remedy = damaged.every(({ name }) => isStore([name]))
    ? `. If ${dir} is the directory of a member, holdfast recover saves what is sound`
    : "";
  throw new CliError(`${lineOf(damaged.at(-1)?.error)}${remedy}`);
}

/** A snapshot as the beginning of a new cluster. */
export function snapshotIn(
  disk: Disk,
  { name, meta, bytes, patched }: Stored,
): NonNullable<ClusterState["snapshot"]> {
  const chunks = streamImage(disk, name, { ...OPTIONS, patched });
  return { meta, chunks: withProgress("Writing", chunks, bytes) };
}

/** A snapshot as one file, also if it has packs. */
export async function* imageIn(disk: Disk, stored: Stored): AsyncGenerator<Uint8Array, void> {
  const image = await openImage(disk, stored);
  try {
    for (let at = 0; at < image.size; at += OPTIONS.chunkBytes) {
      yield await image.read(at, OPTIONS.chunkBytes);
    }
  } finally {
    await image.close();
  }
}
