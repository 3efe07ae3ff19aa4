/**
 * Writes the directory of the first node of a new cluster that begins with the state of an old one:
 * from a backup, or from what a lost majority has left.
 */

import {
  assert,
  EMPTY,
  type Entry,
  type HardState,
  NO_NODE,
  type NodeId,
  type SnapshotMeta,
} from "@holdfast/raft";
import { FORMATS } from "../basics/formats.ts";
import type { Moment } from "../basics/machine.ts";
import type { Disk } from "../ports.ts";
import { type Founder, type Founding, foundingMembers, type Origin } from "./founding.ts";
import { MARK_LIMIT, markedId } from "./founding-mark.ts";
import { drawId, writeIdentity } from "./identity.ts";
import { writeOf } from "./open-store.ts";
import { skipEntry } from "./skip-entry.ts";
import type { ClusterIdentity } from "./snapshots/image.ts";
import { openSnapshots } from "./snapshots/open-snapshots.ts";
import { openWal } from "./wal/open-wal.ts";
import type { LogPoint } from "./wal/record.ts";
import type { StoreIdentity } from "./wal/segment-header.ts";
import { StoredEntries } from "./wal/stored-entries.ts";

const CHUNK_BYTES = 1 << 20;
const SEGMENT_BYTES = 8 << 20;
/** A pending write takes several times the memory of its entry, and a log may have millions. */
const WRITES_MAX = 10_000;
const WRITTEN_BYTES_MAX = 8 << 20;
/** 2025. The clock of a machine that has lost its time shows an earlier date. */
const DATE_MIN = 1_735_689_600_000;
/** Leaves 10^15 safe integers for revisions. The clock reaches it in 2223. */
export const FLOOR_MAX = 8e15;

/** The state of a cluster: a snapshot, and the entries after it. */
export interface ClusterState {
  readonly snapshot:
    | { readonly meta: SnapshotMeta; readonly chunks: AsyncIterable<Uint8Array> }
    | undefined;
  /** Begin at index 1 if there is no snapshot. */
  readonly entries: readonly Entry[] | StoredEntries;
  /** How many of the last ones aren't known as committed. Default 0. */
  readonly unconfirmed?: number;
}

/** What a new cluster begins with. */
export interface Beginning extends ClusterState {
  readonly floor: number;
  /** The cluster that has had this state, and the present date in ms since 1970. */
  readonly from?: Omit<Origin, "index">;
}

/** What one node has of it. */
export interface NodeState extends Pick<ClusterState, "snapshot"> {
  readonly entries: Iterable<Entry> | AsyncIterable<Entry>;
  readonly hardState: HardState;
}

/**
 * Founds a cluster with `nodeId` as its only member, in an empty directory. The cluster and the
 * directory get new random ids, so the nodes of the old cluster can't take part (recovery-1). The
 * log goes on after the snapshot, so a node that joins can't miss what came before (recovery-2).
 * Its last entry raises the counters of the state machine to `floor` (recovery-5).
 *
 * Rejects with a `DiskError`, or with the error that reading the snapshot throws. After that, or
 * after a crash, a start on the directory is refused with `STORE_INCOMPLETE`.
 */
export async function foundCluster(
  disk: Disk,
  nodeId: NodeId,
  beginning: Beginning,
  random: () => number,
): Promise<Founding> {
  const { snapshot, entries, floor, from, unconfirmed = 0 } = beginning;
  const last = lastOf(beginning);
  assert(last.index > 0, "new cluster: there is no state");
  const storeId = drawId(random);
  const origin = from && { ...from, index: last.index };
  const founding = restoredFounding({ id: nodeId, storeId }, drawId(random), origin);
  const members = foundingMembers(founding);
  const state = {
    hardState: { term: last.term, vote: NO_NODE },
    snapshot: snapshot && { ...snapshot, meta: { ...snapshot.meta, members } },
    entries: newEntries(entries, snapshot?.meta, (end) => skipEntry(end, floor, unconfirmed)),
  };
  // The state may be of any format that this release reads (formats-2).
  const format = FORMATS.newest;
  await writeState(disk, { clusterId: founding.clusterId, format }, { nodeId, storeId }, state);

  // Last, because a directory with an identity may be used. One start counts as done, so the log
  // must be there from now on.
  const start = { starts: 1, words: [drawId(random)] };
  await writeIdentity(disk, { number: nodeId, storeId, founding, format, ...start });
  return founding;
}

/**
 * `drawnId` is random. The id keeps the mark of the earlier cluster, so that members with its
 * settings may join (identity-12).
 */
export function restoredFounding(
  founder: Omit<Founder, "address">,
  drawnId: number,
  origin: Origin | undefined,
): Founding {
  const founders = [{ ...founder, address: "" }];
  if (origin === undefined) return { clusterId: drawnId, founders };
  return { clusterId: markedId(drawnId, origin.clusterId % MARK_LIMIT), founders, origin };
}

/** Whether revisions can continue from this date, in ms since 1970 (recovery-5). */
export function isPlausibleDate(date: number): boolean {
  return date >= DATE_MIN && date * 1000 <= FLOOR_MAX;
}

/** The position of the last entry in a state. */
export function lastOf({ snapshot, entries }: ClusterState): LogPoint {
  const last = entries instanceof StoredEntries ? entries.last : entries.at(-1);
  return last ?? snapshot?.meta ?? { index: 0, term: 0 };
}

/** Writes a snapshot and a log to an empty directory. */
export async function writeState(
  disk: Disk,
  cluster: ClusterIdentity,
  identity: StoreIdentity,
  { hardState, snapshot, entries }: NodeState,
): Promise<void> {
  const snapshots = await openSnapshots(disk, { identity: cluster, chunkBytes: CHUNK_BYTES });
  if (snapshot !== undefined) await snapshots.save(snapshot.meta, snapshot.chunks);
  await snapshots.close();

  const options = { identity, segmentBytes: SEGMENT_BYTES, preallocate: false };
  const { wal } = await openWal(disk, options);
  try {
    await wal.append(writeOf({ snapshot: snapshot?.meta, hardState }));
    let pending: Promise<void>[] = [];
    let bytes = 0;
    for await (const entry of entries) {
      const written = wal.append(writeOf({ entries: [entry] }));
      // Reading the next entry may take turns, in which this write can fail.
      written.catch(() => {});
      pending.push(written);
      bytes += entry.data.length;
      if (pending.length < WRITES_MAX && bytes < WRITTEN_BYTES_MAX) continue;
      await Promise.all(pending);
      [pending, bytes] = [[], 0];
    }
    await Promise.all(pending);
  } finally {
    await wal.close();
  }
}

async function* newEntries(
  entries: ClusterState["entries"],
  snapshot: Moment | undefined,
  skipAfter: (last: Moment) => Entry,
): AsyncGenerator<Entry> {
  let last = snapshot;
  for await (const entry of entries) {
    yield withoutMembers(entry);
    last = entry;
  }
  yield skipAfter(last as Moment);
}

/** The members of the old cluster mean nothing in the new one (recovery-1). */
function withoutMembers(entry: Entry): Entry {
  const { index, term, time, kind } = entry;
  return kind === "members" ? { index, term, time, kind: "noop", data: EMPTY } : entry;
}
