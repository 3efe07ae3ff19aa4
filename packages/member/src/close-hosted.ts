/** The order in which every host closes what it runs around a replica. */

import type { Replica } from "@holdfast/replica";
import type { Membership } from "./membership/membership.ts";
import type { PeerPort } from "./peer-port/peer-port.ts";

interface HostedParts {
  readonly port: Pick<PeerPort, "close">;
  readonly replica: Pick<Replica<unknown>, "close">;
  readonly membership: Pick<Membership, "close">;
}

/** A host that runs a member calls this after `Member.close`. Rejects like `Replica.close`. */
export async function closeHosted({ port, replica, membership }: HostedParts): Promise<void> {
  port.close();
  try {
    await replica.close();
  } finally {
    // A change of members may still complete while the replica hands over.
    membership.close();
  }
}
