/** `openWal` as release fc882c7 had it, where a log belonged to a cluster, not to a directory. */

import type { Disk } from "../ports.ts";
import { openWal as openLog } from "../store/wal/open-wal.ts";
import type { StoreIdentity } from "../store/wal/segment-header.ts";
import type { WalOptions } from "../store/wal/segment-writer.ts";

type Options = Omit<WalOptions, "identity"> & {
  readonly identity: StoreIdentity | { readonly nodeId: number; readonly clusterId: number };
};

/** The id of the cluster takes the place of the directory's, so a foreign log is still refused. */
export function openWal(disk: Disk, options: Options): ReturnType<typeof openLog> {
  const given = options.identity;
  const storeId = "storeId" in given ? given.storeId : given.clusterId;
  return openLog(disk, { ...options, identity: { nodeId: given.nodeId, storeId } });
}
