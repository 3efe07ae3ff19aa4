/**
 * Checks that a backup is this deployment's to restore (restore-7). A folder may be shared, and if
 * it has only the backups of one cluster, no comparison shows that they are a stranger's.
 */

import { type ImageHeader, isSameAddress } from "@holdfast/replica";
import { addressFlaw, isHidden } from "../basics/address.ts";
import { partsOfName } from "./backup-names.ts";

/** The deployment that is about to restore a backup. */
export interface Founders {
  /** See `NameParts`. */
  readonly deployment: string | undefined;
  readonly addresses: readonly string[];
  /** The cluster of the member at this address. Any other value if none answers. */
  readonly clusterAt: (address: string) => Promise<unknown>;
}

/** Rejects with the reason if an operator must decide about the backup with this name. */
export async function checkOwner(
  name: string,
  { clusterId, meta }: Pick<ImageHeader, "clusterId" | "meta">,
  founders: Founders,
): Promise<void> {
  const members = meta.members.nodes
    .map(({ address }) => address)
    .filter((address) => addressFlaw(address) === undefined && !isHidden(address));
  const elsewhere = members.filter(
    (one) => !founders.addresses.some((its) => isSameAddress(one, its)),
  );
  const clusters = await Promise.all(elsewhere.map(founders.clusterAt));
  const living = elsewhere[clusters.indexOf(clusterId)];
  if (living !== undefined) {
    throw new Error(
      `its cluster still has a member at ${living}: join that cluster, or stop it; if it is ` +
        "another deployment, give this one a folder of its own",
    );
  }
  const hasOtherAddresses = members.length > 0 && elsewhere.length === members.length;
  if (!isForeign(name, founders, hasOtherAddresses)) return;
  throw new Error(
    "its cluster had another DNS name or list of members: if it is another deployment, give this " +
      "one a folder of its own; if not, restore it with `holdfast snapshot restore`",
  );
}

function isForeign(name: string, { deployment }: Founders, hasOtherAddresses: boolean): boolean {
  const parts = partsOfName(name);
  if (parts?.deployment !== undefined) return parts.deployment !== deployment;
  // With discovery all addresses may change, so nothing shows whose a file is that a person named.
  return hasOtherAddresses && (parts !== undefined || deployment === undefined);
}
