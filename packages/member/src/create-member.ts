/**
 * The one assembly of a member: the application's machine and the store on one log. Production,
 * `testCluster` and the simulator differ only in the host that they pass.
 */

import {
  type ClusterPort,
  FailureCounts,
  JoinedSignal,
  type KeyedHash,
  ReadMemory,
} from "@holdfast/library";
import type { Clock, ReplayHook, Replica, ReplicaHooks, ReplicaOptions } from "@holdfast/replica";
import type { Administration } from "./administration.ts";
import { MemberApplication } from "./application/member-application.ts";
import { Releases } from "./application/releases.ts";
import { UpgradeCopies } from "./application/upgrade-copies.ts";
import type { HostedBackups } from "./backups/backup-options.ts";
import { Backups } from "./backups/backups.ts";
import type { Restorer } from "./backups/restorer.ts";
import { MemberCalls } from "./calls/member-calls.ts";
import { isPaced } from "./calls/paced-proposals.ts";
import type { Discovery } from "./discovery/discovery.ts";
import { CallTimeouts } from "./health/call-timeouts.ts";
import { Health } from "./health/health.ts";
import { PreferredLeader } from "./leadership/preferred-leader.ts";
import { Membership } from "./membership/membership.ts";
import { Meetings } from "./origin/meetings.ts";
import { ClientGuard } from "./peers/client-guard.ts";
import { NO_PEERS, type PeerAccess } from "./peers/peer-calls.ts";
import { createPeerParts, type PeerParts } from "./peers/peer-parts.ts";
import { Priorities } from "./peers/priorities.ts";
import { Headroom } from "./self-checks/headroom.ts";
import type { Repairs } from "./self-checks/repairs.ts";
import { Upkeep } from "./self-checks/upkeep.ts";
import type { MemberMachineOptions } from "./state/machine-options.ts";
import { MemberMachine } from "./state/member-machine.ts";
import { MemberStore } from "./store/member-store.ts";

/** What a member needs of its platform. */
export interface MemberHost {
  readonly clock: Clock;
  /** The wall clock, in ms since 1970. */
  readonly date: () => number;
  /** An integer from 0 to 2^32 - 1 that outsiders can't guess. */
  readonly random: () => number;
  /** Makes the ids of `at.uuid()` from the cluster's seed. */
  readonly keyedHash: KeyedHash;
  /** Default: the member stays alone, so it calls no other and compares no priorities. */
  readonly peers?: PeerAccess | undefined;
  /** Finds the other members, and needs `peers`. Default: the host gives the replica a list. */
  readonly discovery?: Discovery | undefined;
  /** Looks at the backups of earlier clusters, and needs `peers`. Default: nothing does. */
  readonly restorer?: Restorer | undefined;
  /**
   * Opens a replica with these options, on the host's disk and network. That replays the log into
   * `machine`, which the host may observe meanwhile.
   */
  openReplica(
    options: Required<Pick<ReplicaOptions<unknown>, "machine" | "release">> &
      ReplicaHooks &
      ReplayHook,
    machine: MemberMachine,
  ): Promise<Replica<unknown>>;
}

export interface MemberOptions
  extends Omit<MemberMachineOptions, "clock" | "date" | "hashSeed" | "keyedHash"> {
  /** Default: the member writes no backups. */
  readonly backups?: HostedBackups | undefined;
}

export interface Member extends ClusterPort, Administration, Pick<PeerParts, "reports"> {
  readonly replica: Replica<unknown>;
  readonly machine: MemberMachine;
  readonly calls: MemberCalls;
  readonly application: MemberApplication;
  readonly store: MemberStore;
  readonly failedCalls: FailureCounts;
  /** The large answers that wait for the clients of this member. */
  readonly unsent: ReadMemory;
  readonly repairs: Pick<Repairs, "adopt" | "adoptFile">;
  readonly backups: Pick<Backups, "status" | "close"> | undefined;
  readonly discovery: Discovery | undefined;
  readonly restorer: Restorer | undefined;
  readonly meetings: Meetings | undefined;
  /** Ends what the member does by itself. The host closes the replica afterwards. */
  close(): Promise<void>;
}

/** Rejects with `ConfigError` if the declared machine can't be used, and like `openReplica`. */
export async function createMember(host: MemberHost, options: MemberOptions): Promise<Member> {
  const { clock, date, random, keyedHash, peers, discovery, restorer } = host;
  const { budget } = options;

  // The replicated state comes first, because opening the replica replays the log into it.
  const machine = new MemberMachine({ ...options, clock, date, keyedHash, hashSeed: random() });
  const { quarantine, lastWrite } = machine.agreement;
  const onReplay = (replica: Replica<unknown>): void => {
    machine.valueSources = { replica, peers };
  };
  const meetings = peers && new Meetings({ clock, lastWrite, survey: discovery?.survey, ...peers });
  const hooks = { isPaced, neighborhood: discovery, restoring: restorer, watchOrigin: meetings };
  const hasAuth = (): boolean => machine.store.store.auth.isEnabled;
  const own = { machine: machine.combined, release: machine.release, onReplay, hasAuth, ...hooks };
  const replica = await host.openReplica({ ...own, beginsFormat: true }, machine);
  const timeouts = new CallTimeouts(replica, clock);
  const health = new Health({ replica, machine, timeouts });

  // These parts know the peers.
  const access = peers ?? NO_PEERS;
  const guard = new ClientGuard({ ...access, replica, machine: machine.store });
  const priorities = new Priorities(replica, machine);
  const peerParts = createPeerParts({ replica, clock, call: guard.call, priorities }, health);
  const { exchange, reports } = peerParts;

  // These serve callers. A call waits while the state or store that it needs is in quarantine.
  const calls = new MemberCalls(replica, clock, timeouts);
  const stopped = new JoinedSignal();
  const copies = new UpgradeCopies({ replica, machine, reports, clock, heap: options.heap });
  const releases = new Releases(calls, machine, stopped, copies, random);
  const parts = { replica, machine, calls, releases, stopped, clock, date, random, budget };
  const application = new MemberApplication({ ...parts, calls: calls.behind(quarantine.state) });
  const storeCalls = calls.behind(quarantine.store);
  const store = new MemberStore(storeCalls, machine, stopped, exchange, application);

  // These run by themselves, and operators steer some of them through `membership`.
  const upkeep = new Upkeep(calls, machine, releases, stopped, () => discovery?.departed ?? []);
  const deployment = discovery?.deployment;
  const backups = options.backups && new Backups({ ...parts, upkeep, deployment }, options.backups);
  const preferred = peers && new PreferredLeader(peerParts, machine.observe);
  const headroom = budget && new Headroom({ ...parts, store, reports, preferred }, budget);
  const { repairs } = upkeep;
  const membership = new Membership({ ...peerParts, random: access.random, preferred, repairs });

  // The health and the state were created before these services, so they get them only now.
  health.backups = backups;
  machine.attach({
    replica,
    headroom,
    wake: (isUrgent) => upkeep.wake(isUrgent),
    compact: (revision) => store.compactAsLeader(revision),
    write: (command) => store.execute(command),
    afterLastEntry: (isOrderly) => upkeep.saver.close(isOrderly),
  });
  if (peers && preferred) {
    const { call } = peers;
    if (discovery) await discovery.start({ replica, call, machine, preferred, restorer, meetings });
    if (restorer) await restorer.start({ replica, call, machine, calls, deployment });
  }
  const votes = discovery?.votes;
  return {
    ...{ replica, machine, health, guard, reports, calls, application, store, membership },
    ...{ repairs, backups, preferred, discovery, restorer, meetings },
    failedCalls: new FailureCounts(),
    unsent: new ReadMemory(options.responseBytesMax),
    handOver: votes && ((graceMs) => votes.handOver(graceMs)),
    async close() {
      discovery?.close();
      if (restorer !== undefined) await restorer.close();
      machine.authChanges.close();
      store.renewals.close();
      await Promise.all([backups?.close(), application.close().then(() => upkeep.close())]);
      preferred?.close();
    },
  };
}
