/**
 * Makes a running node with an empty directory the first member of a cluster that continues a
 * backup (restore-8). The founders must compare their backups first, and they can do that only
 * while they run. The result is the same as that of `foundCluster` and a start.
 */

import type { SnapshotMeta } from "@holdfast/raft";
import { assert, beginFromSnapshot } from "@holdfast/raft";
import { FORMATS } from "../basics/formats.ts";
import type { Disk } from "../ports.ts";
import type { Probe } from "../probe.ts";
import { RESTORING_NAME } from "../store/finish-restore.ts";
import { type Founding, foundingMembers } from "../store/founding.ts";
import { markedId } from "../store/founding-mark.ts";
import { restoredFounding } from "../store/new-cluster.ts";
import { type OpenStore, reconcile } from "../store/open-store.ts";
import { mayFound } from "../store/phase.ts";
import { writeImage } from "../store/snapshots/image.ts";
import type { Core } from "../turn/core.ts";
import type { Entrance } from "./entrance.ts";
import type { Finder } from "./founding-meeting.ts";

/** The code that decides whether a founder restores a backup. It is in `member/src/backups`. */
export interface Restoring {
  /** Called once, before the replica connects to any node. */
  attach(node: RestoringNode): void;
  /** `Entrance.veto` at the start. */
  readonly firstVeto: string | undefined;
}

export interface RestoringNode {
  readonly disk: Disk;
  readonly store: OpenStore;
  readonly driver: Core & { readonly isRunning: boolean; hasNews: boolean };
  readonly pump: { restore(meta: SnapshotMeta): void };
  readonly entrance: Entrance;
  readonly finder: Finder;
  readonly foundingMark: number | undefined;
  readonly probe: Probe | undefined;
}

export interface Backup {
  readonly clusterId: number;
  readonly meta: SnapshotMeta;
  /** Its payload. Throws if that is damaged. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * Copies the backup, which may take long, and then asks `isStillRight`. Resolves with whether the
 * node has left its empty state. If it rejects, nothing has changed. `date` is in ms since 1970.
 */
export async function restoreInPlace(
  node: RestoringNode,
  backup: Backup,
  date: number,
  isStillRight: () => Promise<boolean>,
): Promise<boolean> {
  const { disk, driver, entrance } = node;
  const { identity } = node.store;
  const origin = { clusterId: backup.clusterId, index: backup.meta.index, date };
  const founder = { id: identity.number, storeId: identity.storeId };
  const drawn = restoredFounding(founder, identity.newId(), origin);
  const founding = { ...drawn, clusterId: markedId(drawn.clusterId, node.foundingMark) };
  const meta = { ...backup.meta, members: foundingMembers(founding) };
  let bytes: number | undefined;
  try {
    const file = await disk.create(RESTORING_NAME);
    const cluster = { clusterId: founding.clusterId, format: FORMATS.newest };
    const image = await writeImage(file, cluster, meta, backup.chunks).finally(() => file.close());
    await disk.syncDirectory();
    if ((await isStillRight()) && mayFound(entrance.phase) && driver.isRunning) bytes = image.bytes;
  } finally {
    // If this fails, the next start removes the file.
    if (bytes === undefined) await disk.remove(RESTORING_NAME).catch(() => {});
  }
  if (bytes === undefined) return false;
  await begin(node, founding, meta, bytes).catch((error: unknown) => {
    driver.diskFailed("restoring a backup", error);
  });
  return true;
}

async function begin(
  { store, driver, entrance, pump, probe }: RestoringNode,
  founding: Founding,
  meta: SnapshotMeta,
  bytes: number,
): Promise<void> {
  const { raft } = driver;
  const { log, term, vote } = raft;
  assert(term === 0 && log.lastIndex === 0, "restore: the node has taken part in a cluster");
  await entrance.commitRestore(founding);
  await store.snapshots.adopt(meta, bytes, RESTORING_NAME);
  const empty = { hardState: { term, vote }, start: { index: 0, term: 0 }, entries: [] };
  const restored = await reconcile(store, empty, store.identity.newId());
  beginFromSnapshot(raft, restored, driver.now());
  probe?.opened?.(raft);
  pump.restore(meta);
  driver.hasNews = true;
  driver.requestTurn();
}
