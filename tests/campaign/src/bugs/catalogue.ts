/** The list of all planted bugs. */

import { ACTIVATION_BUGS } from "./activation.ts";
import { AUTH_BUGS } from "./auth.ts";
import type { PlantedBug } from "./bug.ts";
import { CACHE_BUGS } from "./cache.ts";
import { CLIENT_BUGS } from "./clients.ts";
import { COMMIT_BUGS } from "./commit.ts";
import { COVERED_BUGS } from "./covered.ts";
import { DEPLOYMENT_BUGS } from "./deployments.ts";
import { DISCOVERY_BUGS } from "./discovery.ts";
import { DISCOVERY_RESTORE_BUGS } from "./discovery-restores.ts";
import { serviceBugs } from "./discovery-service.ts";
import { DISK_BUGS } from "./disk.ts";
import { ELECTION_BUGS } from "./elections.ts";
import { IDENTITY_BUGS } from "./identity.ts";
import { LEASE_BUGS } from "./leases.ts";
import { LIBRARY_ATOMIC_BUGS } from "./library-atomic.ts";
import { LIBRARY_BACKUP_BUGS } from "./library-backups.ts";
import { LIBRARY_BILLING_BUGS } from "./library-billing.ts";
import { LIBRARY_BLOCK_BUGS } from "./library-blocks.ts";
import { LIBRARY_CLIENT_BUGS } from "./library-clients.ts";
import { LIBRARY_DEPLOY_BUGS } from "./library-deploys.ts";
import { LIBRARY_DIFFERENCE_BUGS } from "./library-differences.ts";
import { LIBRARY_DISASTER_BUGS } from "./library-disasters.ts";
import { LIBRARY_LEASE_BUGS } from "./library-leases.ts";
import { LIBRARY_LINKS_BUGS } from "./library-links.ts";
import { LIBRARY_MINORITY_BUGS } from "./library-minority.ts";
import { LIBRARY_ORDER_BUGS } from "./library-order.ts";
import { LIBRARY_OVERLOAD_BUGS } from "./library-overload.ts";
import { LIBRARY_PRIORITY_BUGS } from "./library-priorities.ts";
import { LIBRARY_ROLLOUT_BUGS } from "./library-rollouts.ts";
import { LIBRARY_SCHEDULE_BUGS } from "./library-schedules.ts";
import { LIBRARY_SPACE_BUGS } from "./library-space.ts";
import { LIBRARY_STATE_BUGS } from "./library-state.ts";
import { LIBRARY_WAIT_BUGS } from "./library-waits.ts";
import { LIBRARY_WORKER_BUGS } from "./library-workers.ts";
import { LONG_LOG_BUGS } from "./long-log.ts";
import { MEMBER_BUGS } from "./members.ts";
import { PACK_BUGS } from "./packs.ts";
import { RARE_GUARD_BUGS } from "./rare-guards.ts";
import { READ_BUGS } from "./reads.ts";
import { REPLICATION_BUGS } from "./replication.ts";
import { RESTORE_BUGS } from "./restores.ts";
import { SERVER_BUGS } from "./server.ts";
import { SESSION_BUGS } from "./sessions.ts";
import { SNAPSHOT_BUGS } from "./snapshots.ts";
import { STORE_BUGS } from "./store.ts";
import { STORE_SNAPSHOT_BUGS } from "./store-snapshots.ts";
import { TRANSFER_BUGS } from "./transfers.ts";
import { VOTE_BUGS } from "./votes.ts";
import { WATCH_BUGS } from "./watches.ts";

const BUGS: readonly PlantedBug[] = [
  ...VOTE_BUGS,
  ...ELECTION_BUGS,
  ...COMMIT_BUGS,
  ...REPLICATION_BUGS,
  ...SNAPSHOT_BUGS,
  ...LONG_LOG_BUGS,
  ...DISK_BUGS,
  ...CLIENT_BUGS,
  ...SESSION_BUGS,
  ...IDENTITY_BUGS,
  ...READ_BUGS,
  ...TRANSFER_BUGS,
  ...MEMBER_BUGS,
  ...STORE_BUGS,
  ...STORE_SNAPSHOT_BUGS,
  ...PACK_BUGS,
  ...CACHE_BUGS,
  ...WATCH_BUGS,
  ...LEASE_BUGS,
  ...AUTH_BUGS,
  ...LIBRARY_LEASE_BUGS,
  ...LIBRARY_SCHEDULE_BUGS,
  ...LIBRARY_WORKER_BUGS,
  ...LIBRARY_BILLING_BUGS,
  ...LIBRARY_BLOCK_BUGS,
  ...LIBRARY_STATE_BUGS,
  ...LIBRARY_ATOMIC_BUGS,
  ...LIBRARY_DIFFERENCE_BUGS,
  ...LIBRARY_DEPLOY_BUGS,
  ...LIBRARY_ROLLOUT_BUGS,
  ...LIBRARY_CLIENT_BUGS,
  ...LIBRARY_OVERLOAD_BUGS,
  ...LIBRARY_SPACE_BUGS,
  ...LIBRARY_LINKS_BUGS,
  ...LIBRARY_MINORITY_BUGS,
  ...LIBRARY_WAIT_BUGS,
  ...LIBRARY_ORDER_BUGS,
  ...LIBRARY_DISASTER_BUGS,
  ...LIBRARY_PRIORITY_BUGS,
  ...LIBRARY_BACKUP_BUGS,
  ...SERVER_BUGS,
  ...ACTIVATION_BUGS,
  ...DEPLOYMENT_BUGS,
  ...DISCOVERY_BUGS,
  ...DISCOVERY_RESTORE_BUGS,
  ...RESTORE_BUGS,
  ...COVERED_BUGS,
  ...RARE_GUARD_BUGS,
];

/** In the order in which `npm run sim -- --bugs` hunts for them. */
export const PLANTED_BUGS: readonly PlantedBug[] = [...BUGS, ...serviceBugs(BUGS)];

export function plantedBug(name: string): PlantedBug | undefined {
  return PLANTED_BUGS.find((bug) => bug.name === name);
}
