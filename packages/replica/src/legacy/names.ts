/** The names that release fc882c7 exported here. Those without a successor are internal parts. */

import { FORMATS } from "../basics/formats.ts";

export {
  /** @deprecated */
  type Checksum,
  /** @deprecated */
  crc32,
} from "../bytes/crc32.ts";
export {
  /** @deprecated */
  decideMaybe,
} from "../maybe.ts";
export {
  /** @deprecated */
  joinProbes,
  /** @deprecated */
  type Probe,
} from "../probe.ts";
export type {
  /** @deprecated Use `CallOptions`. */
  CallOptions as ProposeOptions,
} from "../requests/call-options.ts";
export {
  /** @deprecated */
  snapshotIndexOf,
} from "../store/snapshots/file-names.ts";
export {
  /** @deprecated */
  type ImageHeader,
  /** @deprecated */
  readImage,
} from "../store/snapshots/image.ts";
export {
  /** @deprecated */
  openSnapshots,
} from "../store/snapshots/open-snapshots.ts";
export {
  /** @deprecated */
  type SnapshotOptions,
  /** @deprecated */
  SnapshotStore,
} from "../store/snapshots/snapshot-store.ts";
export type {
  /** @deprecated */
  DamagedSnapshot,
} from "../store/snapshots/stored.ts";
export type {
  /** @deprecated */
  Recovered,
} from "../store/wal/open-wal.ts";
export {
  /** @deprecated */
  type PlacedRecord,
  /** @deprecated */
  recordAt,
} from "../store/wal/placed-record.ts";
export type {
  /** @deprecated */
  Head,
  /** @deprecated */
  LogPoint,
  /** @deprecated */
  WalRecord,
} from "../store/wal/record.ts";
export {
  /** @deprecated */
  type PlacedHeader,
  /** @deprecated */
  readHeader as readSegmentHeader,
  /** @deprecated */
  type SegmentHeader,
  /** @deprecated */
  type StoreIdentity,
  /** @deprecated */
  sequenceOf as segmentSequenceOf,
} from "../store/wal/segment-header.ts";
export type {
  /** @deprecated */
  WalOptions,
} from "../store/wal/segment-writer.ts";
export {
  /** @deprecated */
  Wal,
} from "../store/wal/wal.ts";
export {
  /** @deprecated */
  CodecError,
} from "../wire/codec-error.ts";
export type {
  /** @deprecated */
  ForwardRefusal as ForwardReason,
  /** @deprecated */
  ForwardRequest,
  /** @deprecated */
  ForwardResponse,
} from "../wire/forward-packets.ts";
export {
  /** @deprecated */
  FRAME_HEADER_BYTES,
  /** @deprecated */
  FrameError,
  /** @deprecated */
  FrameReader,
  /** @deprecated */
  writeFrame,
} from "../wire/framing.ts";
export {
  /** @deprecated */
  decodePacket,
  /** @deprecated */
  encodePacket,
  /** @deprecated */
  laneOf,
  /** @deprecated */
  PACKET_KINDS,
  /** @deprecated */
  type Packet,
  /** @deprecated */
  peekKind,
} from "../wire/packet.ts";
export {
  /** @deprecated */
  REPLICA_MARKS,
} from "./marks.ts";
export {
  /** @deprecated */
  MAYBE_POINTS,
  /** @deprecated */
  type MaybePoint,
  /** @deprecated */
  maybe,
} from "./maybe-points.ts";
export {
  /** @deprecated */
  openWal,
} from "./open-wal.ts";

/** @deprecated The newest format of packets. A cluster uses that in `status().format`. */
export const WIRE_VERSION: number = FORMATS.newest;
