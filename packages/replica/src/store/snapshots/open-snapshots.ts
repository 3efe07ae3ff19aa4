/** Opens the snapshots on disk: checks them, and removes unfinished ones. */

import { assert, sometimes } from "@holdfast/raft/internal";
import { StoreIdentityError } from "../../identity/identity-errors.ts";
import { type Disk, DiskError } from "../../ports.ts";
import { verifyPack } from "../packs/checkpoint.ts";
import { type Pack, packName } from "../packs/pack.ts";
import { readTable } from "../packs/pack-table.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import { snapshotIndexOf, TEMPORARY } from "./file-names.ts";
import { type ClusterIdentity, verifyImage } from "./image.ts";
import { isContentError } from "./incoming-snapshot.ts";
import {
  type DamagedSnapshot,
  type SnapshotOptions,
  SnapshotStore,
  type Stored,
} from "./snapshot-store.ts";

/**
 * Opens the snapshots in `disk` and verifies every byte of them. Rejects with `StoreIdentityError`
 * if they belong to another cluster. After a crash at any moment it can be called again.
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
  for (const name of names) {
    if (TEMPORARY.test(name)) await disk.remove(name);
    if (snapshotIndexOf(name) === undefined) continue;
    const found = await examineSnapshot(disk, name, options, verified);
    if ("error" in found) {
      if (found.error instanceof StoreIdentityError) throw found.error;
      sometimes("snapshots: a damaged one is found at the start");
      damaged.push(found);
    } else good.push(found);
  }
  // A rename before a crash may be visible but not durable yet. The store relies on it from now on.
  await disk.syncDirectory();
  const store = new SnapshotStore(disk, options, good, damaged, {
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

/**
 * Reads every byte of a snapshot and its packs. Without `identity`, any cluster's is accepted.
 * Rejects with a `DiskError` if the disk can't be used at all.
 */
export async function examineSnapshot(
  disk: Disk,
  name: string,
  options: { readonly identity: ClusterIdentity | undefined; readonly chunkBytes: number },
  verified: VerifiedPacks = new Map(),
): Promise<Stored | DamagedSnapshot> {
  try {
    const file = await disk.open(name);
    try {
      const header = await verifyImage(file, options.identity, options.chunkBytes);
      const { meta, clusterId } = header;
      // A copy with another name, such as a backup, may have any index.
      const isNamedRight = (snapshotIndexOf(name) ?? meta.index) === meta.index;
      if (!isNamedRight) throw new SnapshotDamagedError(name, "header belongs to another snapshot");
      if (!header.hasPacks) return { meta, clusterId, name, bytes: file.size };
      const table = await readTable(file);
      for (const pack of table.packs) await examinePack(disk, pack, verified);
      return { meta, clusterId, name, bytes: header.end + table.payloadBytes, table };
    } finally {
      await file.close();
    }
  } catch (error) {
    const canBeSkipped =
      isContentError(error) || (error instanceof DiskError && error.code === "io");
    if (canBeSkipped) return { name, error };
    throw error;
  }
}

async function examinePack(disk: Disk, pack: Pack, verified: VerifiedPacks): Promise<void> {
  if (verified.get(pack.id)?.crc === pack.crc) return;
  const name = packName(pack.id);
  const file = await disk.open(name).catch((error: unknown) => {
    const isMissing = error instanceof DiskError && error.code === "not-found";
    throw isMissing ? new SnapshotDamagedError(name, MISSING) : error;
  });
  await verifyPack(file, pack).finally(() => file.close());
  verified.set(pack.id, pack);
}
