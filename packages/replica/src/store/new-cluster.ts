/**
 * Writes the directory of the first node of a new cluster that begins with the state of an old one:
 * from a backup, or from what a lost majority has left.
 */

import {
  type Entry,
  type HardState,
  NO_NODE,
  type NodeId,
  type SnapshotMeta,
} from "@holdfast/raft";
import { assert, EMPTY } from "@holdfast/raft/internal";
import { type Founding, foundingMembers } from "../identity/founding.ts";
import { drawId, writeIdentity } from "../identity/identity.ts";
import { skipEntry } from "../machine/skip.ts";
import type { Disk } from "../ports.ts";
import { writeOf } from "./open-store.ts";
import type { ClusterIdentity } from "./snapshots/image.ts";
import { openSnapshots } from "./snapshots/open-snapshots.ts";
import { openWal } from "./wal/open-wal.ts";
import type { StoreIdentity } from "./wal/segment-header.ts";

const CHUNK_BYTES = 1 << 20;
const SEGMENT_BYTES = 8 << 20;

/** The state of a cluster: a snapshot, and the entries after it. */
export interface ClusterState {
  readonly snapshot:
    | { readonly meta: SnapshotMeta; readonly chunks: AsyncIterable<Uint8Array> }
    | undefined;
  /** Begin at index 1 if there is no snapshot. */
  readonly entries: readonly Entry[];
  /** How many of the last ones aren't known as committed. Default 0. */
  readonly unconfirmed?: number;
}

/** What one node has of it. */
export interface NodeState extends ClusterState {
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
  { snapshot, entries, floor, unconfirmed = 0 }: ClusterState & { readonly floor: number },
  random: () => number,
): Promise<Founding> {
  const storeId = drawId(random);
  const founding = { clusterId: drawId(random), founders: [{ id: nodeId, storeId, address: "" }] };
  const members = foundingMembers(founding);
  const last = entries.at(-1) ?? snapshot?.meta;
  assert(last !== undefined, "new cluster: there is no state");
  const state = {
    hardState: { term: last.term, vote: NO_NODE },
    snapshot: snapshot && { ...snapshot, meta: { ...snapshot.meta, members } },
    entries: [...entries.map(withoutMembers), skipEntry(last, floor, unconfirmed)],
  };
  await writeState(disk, founding, { nodeId, storeId }, state);

  // Last, because a directory with an identity may be used. One start counts as done, so the log
  // must be there from now on.
  const start = { starts: 1, words: [drawId(random)] };
  await writeIdentity(disk, { number: nodeId, storeId, founding, ...start });
  return founding;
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
  const begin = writeOf({ snapshot: snapshot?.meta, hardState });
  const rest = entries.map((entry) => writeOf({ entries: [entry] }));
  await Promise.all([begin, ...rest].map((write) => wal.append(write))).finally(() => wal.close());
}

/** The members of the old cluster mean nothing in the new one (recovery-1). */
function withoutMembers(entry: Entry): Entry {
  const { index, term, time, kind } = entry;
  return kind === "members" ? { index, term, time, kind: "noop", data: EMPTY } : entry;
}
