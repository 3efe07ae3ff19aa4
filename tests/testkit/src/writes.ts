/** Writes and identities for the tests of stores. */

import type { NodeId, Write } from "@holdfast/raft";
import type { ClusterIdentity, Founding, StoreIdentity } from "@holdfast/replica";

/** The identity in tests with a single store. */
export const IDENTITY: StoreIdentity & ClusterIdentity = { nodeId: 3, storeId: 7, clusterId: 7 };

/** A cluster to which the directory of `IDENTITY` may belong. */
export function foundedBy(ids: readonly NodeId[]): Founding {
  const { clusterId, storeId, nodeId } = IDENTITY;
  const founders = ids.map((id) => ({ id, storeId: storeId + id - nodeId, address: "" }));
  return { clusterId, founders };
}

/** A write with only these parts. */
export function write(parts: Partial<Write> = {}): Write {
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
