/** Opens the snapshots on disk: checks them, and removes unfinished ones. */

import { assert, sometimes } from "@holdfast/raft";
import { StoreIdentityError } from "../../basics/identity-errors.ts";
import { type Disk, DiskError, type DiskFile } from "../../ports.ts";
import { verifyPack } from "../packs/checkpoint.ts";
import { DamagedImage } from "../packs/damaged-image.ts";
import { type Pack, type PackUser, packName } from "../packs/pack.ts";
import { VERIFY_NAME } from "../packs/pack-reader.ts";
import { readTable } from "../packs/pack-table.ts";
import type { PatchPacks } from "../packs/patches.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import { snapshotIndexOf, TEMPORARY } from "./file-names.ts";
import { type ClusterIdentity, verifyImage } from "./image.ts";
import { isContentError } from "./incoming-snapshot.ts";
import { type SnapshotOptions, SnapshotStore } from "./snapshot-store.ts";
import type { DamagedSnapshot, Stored } from "./stored.ts";

/**
 * Opens the snapshots in `disk` and verifies every byte of them, except values that stay on disk.
 * Rejects with `StoreIdentityError` if they belong to another cluster. After a crash at any moment
 * it can be called again.
 */
export async function openSnapshots(disk: Disk, options: SnapshotOptions): Promise<SnapshotStore> {
  assert(
    Number.isSafeInteger(options.chunkBytes) && options.chunkBytes > 0,
    "snapshots: chunkBytes",
  );
  const good: Stored[] = [];
  const damaged: DamagedSnapshot[] = [];
  const verified: VerifiedPacks = new Map();
  const names = await disk.list();
  const rows = rowCheckOf(names, options);
  for (const name of names) {
    if (TEMPORARY.test(name)) await disk.remove(name);
    if (snapshotIndexOf(name) === undefined) continue;
    const found = await examineSnapshot(disk, name, options, verified, rows);
    if ("error" in found) {
      if (found.error instanceof StoreIdentityError) throw found.error;
      sometimes("snapshots: a damaged one is found at the start");
      damaged.push(found);
    } else good.push(found);
  }
  const patched = await patchNewest(disk, { stored: good, damaged }, options, verified);
  if (patched !== undefined) good.push(patched);
  if (names.includes(VERIFY_NAME) && damaged.length === 0) await disk.remove(VERIFY_NAME);
  // A rename before a crash may be visible but not durable yet. The store relies on it from now on.
  await disk.syncDirectory();
  const unusable = damaged.filter(({ name }) => name !== patched?.name);
  const store = new SnapshotStore(disk, options, good, unusable, {
    sound: good.flatMap(({ table }) => table?.packs ?? []),
    names,
  });
  // Old snapshots may have come back after a crash, or fewer may be kept than before.
  await store.dropOld();
  return store;
}

const MISSING =
  "the file is missing (a copied .snap file lacks its packs: make copies with holdfast snapshot save DIR FILE)";

/** Packs by id that need not be read again for another checkpoint. */
export type VerifiedPacks = Map<number, Pack>;

/** Verifies only the rows of the packs of large checkpoints. */
interface RowCheck {
  readonly user: PackUser;
  readonly verified: VerifiedPacks;
}

function rowCheckOf(names: readonly string[], { packUser }: SnapshotOptions): RowCheck | undefined {
  if (packUser === undefined || names.includes(VERIFY_NAME)) return undefined;
  return { user: packUser, verified: new Map() };
}

/**
 * Reads every byte of a snapshot and its packs. Without `identity`, any cluster's is accepted.
 * Rejects with a `DiskError` if the disk can't be used at all.
 */
export async function examineSnapshot(
  disk: Disk,
  name: string,
  options: { readonly identity: ClusterIdentity | undefined; readonly chunkBytes: number },
  verified: VerifiedPacks = new Map(),
  rows?: RowCheck,
): Promise<Stored | DamagedSnapshot> {
  try {
    const file = await disk.open(name);
    try {
      const header = await verifyImage(file, options.identity, options.chunkBytes);
      const { meta, clusterId, format } = header;
      if (!isNamedRight(name, meta.index)) {
        throw new SnapshotDamagedError(name, "header belongs to another snapshot");
      }
      const named = { meta, clusterId, name, ...(format !== undefined && { format }) };
      if (!header.hasPacks) return { ...named, bytes: file.size };
      const table = await readTable(file);
      const stored = { ...named, bytes: header.end + table.payloadBytes, table };
      if (rows !== undefined && stored.bytes > rows.user.skipsValuesFrom) {
        for (const pack of table.packs) await examinePack(disk, pack, rows.verified, rows.user);
        return { ...stored, hasUnreadValues: true };
      }
      for (const pack of table.packs) await examinePack(disk, pack, verified);
      return stored;
    } finally {
      await file.close();
    }
  } catch (error) {
    if (isSnapshotDamage(error)) return { name, error };
    throw error;
  }
}

export interface PatchOptions {
  readonly identity: ClusterIdentity | undefined;
  readonly patchPacks?: PatchPacks | undefined;
}

/**
 * The newest damaged snapshot that can be read with patches (packs-6), unless a sound one is newer.
 * Rejects with a `DiskError` if the disk can't be used at all.
 */
export async function patchNewest(
  disk: Disk,
  found: { readonly stored: readonly Stored[]; readonly damaged: readonly DamagedSnapshot[] },
  { identity, patchPacks }: PatchOptions,
  verified: VerifiedPacks = new Map(),
): Promise<Stored | undefined> {
  if (patchPacks === undefined) return undefined;
  // Names sort in the order of the indexes.
  for (const { name, error } of found.damaged.toSorted((a, b) => (a.name < b.name ? 1 : -1))) {
    if (found.stored.some((sound) => sound.name > name)) break;
    try {
      const image = await DamagedImage.open(disk, name, identity);
      const { meta, table, bytes } = image;
      if (!isNamedRight(name, meta.index)) continue;
      const patched = await image.patch(patchPacks);
      const packs = await damagedAmong(disk, table?.packs ?? [], verified);
      const { clusterId, format } = image.header;
      const stored = { meta, clusterId, format, name, bytes };
      return { ...stored, ...(table && { table }), patched: { ...patched, packs, error } };
    } catch (cause) {
      if (!isSnapshotDamage(cause)) throw cause;
    }
  }
  return undefined;
}

async function damagedAmong(
  disk: Disk,
  packs: readonly Pack[],
  verified: VerifiedPacks,
): Promise<readonly Pack[]> {
  const damaged: Pack[] = [];
  for (const pack of packs) {
    await examinePack(disk, pack, verified).catch((error: unknown) => {
      if (!isSnapshotDamage(error)) throw error;
      damaged.push(pack);
    });
  }
  return damaged;
}

/** A copy with another name, such as a backup, may have any index. */
function isNamedRight(name: string, index: number): boolean {
  return (snapshotIndexOf(name) ?? index) === index;
}

/** Whether this error is about one snapshot, and not about the whole disk. */
export function isSnapshotDamage(error: unknown): error is Error {
  return isContentError(error) || (error instanceof DiskError && error.code === "io");
}

/** With `user`, only the rows. */
async function examinePack(
  disk: Disk,
  pack: Pack,
  verified: VerifiedPacks,
  user?: PackUser,
): Promise<void> {
  if (verified.get(pack.id)?.crc === pack.crc) return;
  const name = packName(pack.id);
  const file = await disk.open(name).catch((error: unknown) => {
    const isMissing = error instanceof DiskError && error.code === "not-found";
    throw isMissing ? new SnapshotDamagedError(name, MISSING) : error;
  });
  await (user ? verifyRows(file, pack, user) : verifyPack(file, pack)).finally(() => file.close());
  verified.set(pack.id, pack);
}

async function verifyRows(file: DiskFile, pack: Pack, user: PackUser): Promise<void> {
  if (file.size !== pack.length) throw new SnapshotDamagedError(file.name, "length does not match");
  await user
    .verifyRows(pack, (at, length, into) => file.read(at, length, into))
    .catch((error: unknown) => {
      throw error instanceof DiskError
        ? error
        : new SnapshotDamagedError(file.name, "rows are damaged");
    });
}
