/** The order in which every host closes what it runs around a replica. */

import type { Replica } from "@holdfast/replica";
import type { Membership } from "./membership/membership.ts";
import type { PeerPort } from "./peer-port/peer-port.ts";

interface HostedParts {
  readonly port: Pick<PeerPort, "close">;
  readonly replica: Pick<Replica<unknown>, "close" | "status" | "standing">;
  readonly membership: Pick<Membership, "close">;
}

/**
 * A host that runs a member calls this after `Member.close`. `waitMs` is the time that the handle
 * has left to wait for a majority that is gone. Rejects like `Replica.close`.
 */
export async function closeHosted(
  { port, replica, membership }: HostedParts,
  waitMs: number = Number.POSITIVE_INFINITY,
): Promise<void> {
  port.close();
  try {
    const { troubleCode } = replica.status();
    const isCutOff = troubleCode === "no-leader" || troubleCode === "no-quorum";
    const isShort = isCutOff && waitMs < 2 * replica.standing.electionTimeoutMs;
    // Without any grace period, the replica wouldn't save the state.
    await replica.close(isShort ? { graceMs: Math.max(1, waitMs) } : {});
  } finally {
    // A change of members may still complete while the replica hands over.
    membership.close();
  }
}
