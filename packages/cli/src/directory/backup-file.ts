/** Opens a backup file, whether `holdfast` or a client of etcd has saved it. */

import { bytesBeforeTrailer, openDryDisk } from "@holdfast/node";
import type { Disk, DiskFile } from "@holdfast/replica";
import { CliError } from "../program/cli-error.ts";

/** Enough to know the format. */
const START_BYTES = 32;
/** Follows the header of the first page in a database of bbolt, which etcd's snapshots are. */
const BBOLT = { at: 16, magic: "edda0ced" };

/**
 * A dry disk whose files lack what etcd's API appends to a backup. Opening a snapshot of etcd
 * itself throws `CliError`.
 */
export async function openBackupDisk(dir: string): Promise<Disk> {
  const disk = await openDryDisk(dir);
  return {
    list: () => disk.list(),
    open: async (name) => await withoutTrailer(await disk.open(name)),
    create: (name) => disk.create(name),
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => disk.remove(name),
    syncDirectory: () => disk.syncDirectory(),
  };
}

async function withoutTrailer(file: DiskFile): Promise<DiskFile> {
  const start = await file.read(0, START_BYTES);
  if (Buffer.from(start).toString("hex", BBOLT.at, BBOLT.at + 4) === BBOLT.magic) {
    await file.close();
    const remedy = "start an etcd from it, and copy its keys with holdfast import --from URL";
    throw new CliError(`${file.name} is a snapshot of etcd, which Holdfast can't read: ${remedy}`);
  }
  const size = await bytesBeforeTrailer(file);
  if (size === file.size) return file;
  return {
    name: file.name,
    size,
    read: (position, length) => file.read(position, Math.min(length, size - position)),
    write: (position, bytes) => file.write(position, bytes),
    sync: () => file.sync(),
    truncate: (to) => file.truncate(to),
    close: () => file.close(),
  };
}
