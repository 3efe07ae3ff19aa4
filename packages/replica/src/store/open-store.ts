/**
 * Opens everything that a replica has on disk and checks that it fits together. Doubtful data is
 * refused with a typed error, never guessed (fault:snapshot-log-gap, E6, E15).
 */

import type {
  HardState,
  Index,
  NodeId,
  RaftConfig,
  Restored,
  SnapshotMeta,
  Write,
} from "@holdfast/raft";
import { NO_NODE, sometimes } from "@holdfast/raft";
import { StoreIdentityError } from "../basics/identity-errors.ts";
import { type Clock, type Disk, isFull } from "../ports.ts";
import { notedAsDurable } from "./applied-file.ts";
import { missingSkip, nameRestored, RESTORING_NAME } from "./finish-restore.ts";
import type { Founding } from "./founding.ts";
import { markedId } from "./founding-mark.ts";
import { IDENTITY_NAME, type Identity, openIdentity } from "./identity.ts";
import { finishSetAside, isDamage, setAside } from "./lost-store.ts";
import type { PackUser } from "./packs/pack.ts";
import type { PatchPacks } from "./packs/patches.ts";
import { foundsAtStart } from "./phase.ts";
import { openSnapshots } from "./snapshots/open-snapshots.ts";
import type { SnapshotStore } from "./snapshots/snapshot-store.ts";
import { ShortLogError, StoreGapError, StoreIncompleteError } from "./store-errors.ts";
import { KeptEntries, type KeptLimits } from "./wal/kept-entries.ts";
import { hasWal, openWal, type Recovered } from "./wal/open-wal.ts";
import { isSegmentError, salvageLog } from "./wal/salvage.ts";
import type { WalOptions } from "./wal/segment-writer.ts";
import type { Wal } from "./wal/wal.ts";

export interface StoreOptions {
  readonly config: RaftConfig;
  readonly addresses: Readonly<Record<NodeId, string>>;
  readonly founding?: Founding;
  readonly foundingMark?: number | undefined;
  /** Present if the others are found by DNS. Nothing in it matters to the files. */
  readonly neighborhood?: object | undefined;
  readonly restoring?: { readonly firstVeto: string | undefined } | undefined;
  readonly segmentBytes: number;
  readonly preallocate: boolean;
  /** Limits the entries that are restored to memory. Default: all that the disk has. */
  readonly kept?: KeptLimits;
  /** See `WalOptions`. */
  readonly clock?: Pick<Clock, "soon">;
  /** See `WalOptions`. At the start, a full disk is an error. */
  readonly pauseWhenFull?: () => Promise<void>;
  readonly snapshotChunkBytes: number;
  readonly snapshotsKept: number;
  readonly patchPacks?: PatchPacks | undefined;
  readonly packUser?: PackUser | undefined;
  readonly random: () => number;
}

export interface OpenStore {
  readonly identity: Identity;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  /** Damage in the log that has cost nothing, because the snapshot covers it. */
  readonly covered?: Error | undefined;
}

type Log = Pick<Recovered, "hardState" | "start" | "entries" | "unloaded">;

export interface Opened {
  readonly store: OpenStore;
  readonly restored: Restored;
  /** The damage for which earlier data was set aside just now. */
  readonly damage?: Error;
}

/**
 * Opens identity, log and snapshots, and makes the log match the newest snapshot. Damaged data is
 * set aside if there are other nodes that may have it.
 *
 * Rejects with `StoreIdentityError`, `IdentityDamagedError`, `StoreVersionError`, `WalFailedError`
 * or a `DiskError`. If the damage can't be healed, rejects with `StoreIncompleteError`,
 * `StoreGapError` or `WalDamagedError`.
 */
export async function openStore(disk: Disk, options: StoreOptions): Promise<Opened> {
  await finishSetAside(disk, options.random);
  try {
    return await openUndamaged(disk, options);
  } catch (error) {
    const hasOthers = !isAlone(options);
    if (!hasOthers || !isDamage(error) || !(await setAside(disk, options.random))) throw error;
    return { ...(await openUndamaged(disk, options)), damage: error };
  }
}

async function openUndamaged(disk: Disk, options: StoreOptions): Promise<Opened> {
  const { snapshotChunkBytes: chunkBytes, snapshotsKept: kept, patchPacks, packUser } = options;
  const identity = await openMember(disk, options);
  const mayHaveCopy = options.restoring !== undefined || identity.founding?.origin !== undefined;
  if (mayHaveCopy && (await disk.list()).includes(RESTORING_NAME))
    await nameRestored(disk, identity);
  const snapshots = await openSnapshots(disk, {
    identity,
    chunkBytes,
    kept,
    packOwner: identity,
    patchPacks,
    packUser,
  });
  // Without its log the node would look new, and could vote again in terms in which it has already
  // voted.
  if (identity.wasStarted && !(await hasWal(disk))) {
    await snapshots.close();
    throw new StoreIncompleteError("log", snapshots.damaged.at(-1)?.error);
  }
  // A first checkpoint that a crash has cut short may have left packs that fill the disk.
  const onFullWithWholeLog = (): Promise<void> =>
    snapshots.packs.removeUnlisted(() => snapshots.stored);
  const walOptions = { ...options, identity: identity.directory, onFullWithWholeLog };
  const durable = identity.wasStarted ? await notedAsDurable(disk, identity.storeId) : 0;
  const { wal, recovered, covered } = await withSpaceFrom(snapshots, (mayKeepInPlace) =>
    openLog(disk, { ...walOptions, mayKeepInPlace }, snapshots.newest(), durable),
  );
  const store = { identity, wal, snapshots, covered };
  try {
    const { start } = recovered;
    const snapshotIndex = snapshots.newest()?.index ?? 0;
    if (start.index > snapshotIndex) {
      sometimes("start: refused, entries are missing after the snapshot");
      throw new StoreGapError(snapshotIndex, start.index, snapshots.damaged.at(-1)?.error);
    }
    const restored = await reconcile(store, recovered, options.random());
    return { store, restored };
  } catch (error) {
    await closeStore(store);
    throw error;
  }
}

/** A start begins a new segment. On a full disk, the older snapshots make way for it (space-2). */
async function withSpaceFrom<T>(
  snapshots: SnapshotStore,
  open: (isLastTry: boolean) => Promise<T>,
): Promise<T> {
  const { stored, damaged } = snapshots;
  const isLastTry = stored.length < 2 || damaged.length > 0;
  try {
    return await open(isLastTry);
  } catch (error) {
    if (!isFull(error) || isLastTry) throw error;
    const index = snapshots.newest()?.index ?? 0;
    // Otherwise the start has just verified every byte of the newest one.
    if (stored.at(-1)?.hasUnreadValues) for await (const _chunk of snapshots.stream(index, true));
    snapshots.giveUpBefore(index);
    await snapshots.dropOld();
    return await open(true);
  }
}

/** Opens the log, which must reach `durable`, also if it is damaged where `snapshot` covers it. */
async function openLog(
  disk: Disk,
  options: WalOptions & Pick<StoreOptions, "kept">,
  snapshot: SnapshotMeta | undefined,
  durable: Index,
): Promise<{ readonly wal: Wal; readonly recovered: Recovered; readonly covered?: Error }> {
  const { kept } = options;
  const covered = snapshot?.index ?? 0;
  const open = (): ReturnType<typeof openWal> =>
    openWal(disk, options, kept && new KeptEntries(covered, kept), durable > covered ? durable : 0);
  try {
    return await open();
  } catch (error) {
    if (!isSegmentError(error) || error instanceof ShortLogError || !snapshot) throw error;
    if (!(await salvageLog(disk, options.identity, snapshot))) throw error;
    return { ...(await open()), covered: error };
  }
}

/**
 * Opens the identity. A cluster of one node is founded at once; in a larger one the founders have
 * to meet first.
 */
async function openMember(disk: Disk, options: StoreOptions): Promise<Identity> {
  const { config, founding, random } = options;
  const mayRenumber = options.neighborhood !== undefined;
  const identity = await openIdentity(disk, { number: config.id, founding, random, mayRenumber });
  const hasVeto = options.restoring?.firstVeto !== undefined;
  if (foundsAtStart(identity.clusterId, isAlone(options), hasVeto)) {
    const address = options.addresses[config.id] ?? "";
    const founders = [{ id: config.id, storeId: identity.storeId, address }];
    const clusterId = markedId(identity.newId(), options.foundingMark);
    await identity.saveFounding({ clusterId, founders });
  }
  if (founding !== undefined && founding.clusterId !== identity.clusterId) {
    const { clusterId } = founding;
    throw new StoreIdentityError(IDENTITY_NAME, "cluster", clusterId, identity.clusterId);
  }
  return identity;
}

function isAlone({ config, neighborhood }: StoreOptions): boolean {
  return config.members.voters.length === 1 && neighborhood === undefined;
}

/**
 * Waits for pending work, then closes the files. Errors don't matter here: nothing was promised
 * about that work.
 */
export async function closeStore({ wal, snapshots }: OpenStore): Promise<void> {
  await snapshots.close().catch(() => {});
  await wal.close();
}

/** Makes the log follow the newest snapshot, and completes that of a restore. */
export async function reconcile(store: OpenStore, log: Log, random: number): Promise<Restored> {
  const restored = await followSnapshot(store.wal, log, store.snapshots.newest(), random);
  const entries = missingSkip(store.identity, restored);
  if (entries.length === 0) return restored;
  await store.wal.append(writeOf({ entries }));
  return { ...restored, entries };
}

/** Starts a new log after the snapshot if the log doesn't contain its last entry. */
async function followSnapshot(
  wal: Pick<Wal, "append">,
  recovered: Log,
  snapshot: SnapshotMeta | undefined,
  random: number,
): Promise<Restored> {
  const { hardState, start, entries, unloaded } = recovered;
  if (snapshot === undefined || holds(recovered, snapshot)) {
    return { hardState, snapshot, start, entries, unloaded, random };
  }
  sometimes("start: the snapshot is ahead of the log");
  // A crash came after the snapshot was installed and before the log followed. The entries in the
  // log are either old or were never committed, because a snapshot covers committed entries only.
  const newState = raiseTerm(hardState, snapshot);
  await wal.append(writeOf({ snapshot, hardState: newState }));
  const { index, term } = snapshot;
  return { hardState: newState, snapshot, start: { index, term }, entries: [], random };
}

/** Whether the log contains the last entry of the snapshot. */
function holds({ start, entries }: Log, { index, term }: SnapshotMeta): boolean {
  if (index === start.index) return term === start.term;
  return entries[index - start.index - 1]?.term === term;
}

/**
 * Raises the term to that of the snapshot. This node has never voted in that term, so there is no
 * vote to keep.
 */
function raiseTerm(hardState: HardState, { term }: SnapshotMeta): HardState {
  return term > hardState.term ? { term, vote: NO_NODE } : hardState;
}

/** A write with only these parts. */
export function writeOf(parts: Partial<Write>): Write {
  return {
    seq: 0,
    hardState: undefined,
    snapshot: undefined,
    truncateFrom: 0,
    entries: [],
    compactTo: 0,
    compactTerm: 0,
    thenSend: [],
    ...parts,
  };
}
