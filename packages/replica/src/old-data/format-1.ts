/**
 * Reads the log and the snapshots of release fc882c7, and changes nothing. The differences from
 * today's formats: docs/internals/disk-format.md, "Format 1".
 */

import type { Entry, HardState, NodeId } from "@holdfast/raft";
import { StoreIdentityError } from "../basics/identity-errors.ts";
import { ByteReader } from "../bytes/byte-reader.ts";
import { crc32 } from "../bytes/crc32.ts";
import { type Disk, DiskError } from "../ports.ts";
import { snapshotIndexOf } from "../store/snapshots/file-names.ts";
import { readPayload, SLICE_BYTES } from "../store/snapshots/image.ts";
import {
  SnapshotDamagedError,
  StoreGapError,
  StoreIncompleteError,
  WalDamagedError,
} from "../store/store-errors.ts";
import { type Recovered, readLog } from "../store/wal/open-wal.ts";
import { type LogPoint, readRecord } from "../store/wal/record.ts";
import { type PlacedHeader, segmentName } from "../store/wal/segment-header.ts";

/** What a node of fc882c7 would start with. */
export interface OldState {
  readonly clusterId: number;
  readonly hardState: HardState;
  readonly snapshot: OldSnapshot | undefined;
  /** The entries after the snapshot. */
  readonly entries: readonly Entry[];
}

export interface OldSnapshot extends LogPoint {
  readonly clusterId: number;
  readonly voters: readonly NodeId[];
  /** Throws `SnapshotDamagedError` after the last chunk if the checksum is wrong. */
  chunks(): AsyncGenerator<Uint8Array>;
}

/** Magic, version and the length of the fields. */
const PREFIX_BYTES = 9;
const CRC_BYTES = 4;
const KINDS = ["command", "noop"] as const;

/**
 * Rejects where fc882c7 refused to start: with `StoreIdentityError`, `StoreIncompleteError`,
 * `StoreGapError`, `WalDamagedError` or a `DiskError`.
 */
export async function readOldState(disk: Disk, nodeId: NodeId): Promise<OldState> {
  let cluster: number | undefined;
  const { recovered, problem } = await readLog(disk, undefined, {
    readHeader: (name, bytes) => {
      const placed = readOldHeader(name, bytes);
      const found = placed.header.identity;
      cluster ??= found.storeId;
      requireSame(name, "cluster", cluster, found.storeId);
      requireSame(name, "node", nodeId, found.nodeId);
      return placed;
    },
    readRecord: (reader) => readRecord(reader, readOldEntries),
  });
  if (problem !== undefined) throw problem;
  if (recovered === undefined || cluster === undefined) throw new StoreIncompleteError("log");
  const { snapshot, damage } = await newestSnapshot(disk, cluster);
  const base = snapshot ?? { index: 0, term: 0 };
  if (recovered.start.index > base.index) {
    throw new StoreGapError(base.index, recovered.start.index, damage);
  }
  // After a crash during its installation, a snapshot is ahead of the log.
  const isAhead = base.term > recovered.hardState.term;
  const hardState = isAhead ? { term: base.term, vote: 0 } : recovered.hardState;
  return { clusterId: cluster, hardState, snapshot, entries: entriesAfter(recovered, base) };
}

/** None if the log doesn't contain the entry at `base`, or doesn't begin right after it. */
function entriesAfter({ start, entries }: Recovered, base: LogPoint): readonly Entry[] {
  const count = base.index - start.index;
  return (entries[count - 1] ?? start).term === base.term ? entries.slice(count) : [];
}

/** `storeId` is the id of the cluster, which had its place. Throws `WalDamagedError`. */
export function readOldHeader(name: string, bytes: Uint8Array): PlacedHeader {
  const reader = new ByteReader(bytes);
  const isSegment = reader.ascii(5) === "HFWL\x01";
  const header = {
    recycled: reader.byte() === 1,
    createdBytes: reader.u32(),
    previousSum: reader.u32(),
    identity: { storeId: reader.count(), nodeId: reader.count() },
    sequence: reader.count(),
    previousEnd: reader.count(),
    allocatedBytes: 0,
  };
  const crc = crc32(bytes, 0, 0, Math.min(reader.offset, bytes.length));
  if (!isSegment || reader.u32() !== crc || !reader.ok || segmentName(header.sequence) !== name) {
    throw new WalDamagedError(name, 0, "invalid header");
  }
  return { header, end: reader.offset, crc };
}

/** Entries had no time, and the members never changed. */
function readOldEntries(reader: ByteReader): readonly Entry[] {
  const count = reader.count();
  const first = reader.count();
  const entries: Entry[] = [];
  let term = -1;
  for (let index = first; index < first + count && reader.ok; index += 1) {
    const word = reader.count();
    const kind = KINDS[word % 4];
    if ((word & 4) === 0) term = reader.count();
    const data = reader.raw(Math.floor(word / 8));
    if (kind === undefined || term < 0) reader.fail("Invalid kind or term");
    else entries.push({ index, term, time: 0, kind, data });
  }
  return entries;
}

async function newestSnapshot(
  disk: Disk,
  clusterId: number,
): Promise<{ readonly snapshot?: OldSnapshot; readonly damage?: Error | undefined }> {
  const names = (await disk.list()).filter((name) => snapshotIndexOf(name) !== undefined);
  let damage: Error | undefined;
  for (const name of names.toReversed()) {
    try {
      const snapshot = await openSnapshot(disk, name);
      requireSame(name, "cluster", clusterId, snapshot.clusterId);
      for await (const _chunk of snapshot.chunks());
      return { snapshot, damage };
    } catch (error) {
      const isUnreadable = error instanceof DiskError && error.code === "io";
      if (!(error instanceof SnapshotDamagedError || isUnreadable)) throw error;
      damage ??= error;
    }
  }
  return { damage };
}

async function openSnapshot(disk: Disk, name: string): Promise<OldSnapshot> {
  const file = await disk.open(name);
  const bytes = await file.read(0, Math.min(file.size, SLICE_BYTES)).finally(() => file.close());
  const reader = new ByteReader(bytes);
  const isSnapshot = reader.ascii(5) === "HFSN\x01";
  const end = PREFIX_BYTES + reader.u32() + CRC_BYTES;
  const payload = { payloadBytes: reader.u32() + reader.u32() * 2 ** 32, payloadCrc: reader.u32() };
  const [clusterId, index, term] = [reader.count(), reader.count(), reader.count()];
  const voters = reader.list(() => reader.count());
  const crc = crc32(bytes, 0, 0, Math.min(reader.offset, bytes.length));
  const isWhole = isSnapshot && reader.u32() === crc && reader.ok && reader.offset === end;
  if (!isWhole || snapshotIndexOf(name) !== index) {
    throw new SnapshotDamagedError(name, "invalid header");
  }
  async function* chunks(): AsyncGenerator<Uint8Array> {
    const source = await disk.open(name);
    try {
      yield* readPayload(source, { ...payload, end }, SLICE_BYTES);
    } finally {
      await source.close();
    }
  }
  return { clusterId, index, term, voters, chunks };
}

function requireSame(name: string, what: "cluster" | "node", wanted: number, found: number): void {
  if (found !== wanted) throw new StoreIdentityError(name, what, wanted, found);
}
