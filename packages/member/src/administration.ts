/** The parts that manage the cluster itself, as opposed to its data. A bare node has them too. */

import type { Clock, Replica } from "@holdfast/replica";
import type { Health } from "./health/health.ts";
import type { PreferredLeader } from "./leadership/preferred-leader.ts";
import { Membership } from "./membership/membership.ts";
import { ClientGuard } from "./peers/client-guard.ts";
import type { PeerAccess } from "./peers/peer-calls.ts";

export interface Administration {
  readonly health: Health;
  readonly guard: ClientGuard;
  readonly membership: Membership;
  /** Undefined on a bare node, and on a member whose host has no peers. */
  readonly preferred?: PreferredLeader | undefined;
}

interface BareNode {
  readonly replica: Replica<unknown>;
  readonly health: Health;
  readonly clock: Clock;
  readonly peers: PeerAccess;
}

export function createAdministration({ replica, health, clock, peers }: BareNode): Administration {
  const guard = new ClientGuard({ ...peers, replica });
  const membership = new Membership({ replica, clock, random: peers.random, call: guard.call });
  return { health, guard, membership };
}
