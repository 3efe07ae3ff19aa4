/** The names that release fc882c7 exported here. Those without a successor are internal parts. */

export {
  /** @deprecated */
  assert,
} from "../assert.ts";
export {
  /** @deprecated */
  checkMembers,
} from "../config.ts";
export type {
  /** @deprecated */
  ChunkRequest as SnapshotLoad,
  /** @deprecated Use `SnapshotChunk`. */
  SnapshotChunk as SnapshotPiece,
} from "../effects.ts";
export {
  /** @deprecated */
  EMPTY,
  /** @deprecated */
  entryBytes,
  /** @deprecated */
  isCount,
  /** @deprecated */
  isNodeId,
  /** @deprecated Use `NO_NODE`. */
  NO_NODE as NOBODY,
} from "../entry.ts";
export {
  /** @deprecated */
  checkShape,
} from "../invariants.ts";
export {
  /** @deprecated */
  isVoter,
  /** @deprecated */
  majorityOf,
} from "../quorum.ts";
export {
  /** @deprecated */
  seedWord,
} from "../random.ts";
export {
  /** @deprecated */
  sometimes,
} from "../sometimes.ts";
export {
  /** @deprecated */
  hearMarks,
} from "./hear-marks.ts";
export {
  /** @deprecated */
  type Mark,
  /** @deprecated */
  RAFT_MARKS,
} from "./marks.ts";
