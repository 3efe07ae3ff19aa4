/**
 * The one assembly of a member: the application's machine and the store on one log. Production,
 * `testCluster` and the simulator differ only in the host that they pass.
 */

import { type ClusterPort, JoinedSignal, ReadMemory } from "@holdfast/cluster/internal";
import type { Clock, Replica, ReplicaOptions } from "@holdfast/replica";
import type { ReplayHook, ReplicaHooks } from "@holdfast/replica/internal";
import { type Administration, createAdministration, type PeerAccess } from "./administration.ts";
import { MemberApplication } from "./application/member-application.ts";
import { Releases } from "./application/releases.ts";
import type { HostedBackups } from "./backups/backup-options.ts";
import { Backups } from "./backups/backups.ts";
import type { Restorer } from "./backups/restorer.ts";
import { MemberCalls } from "./calls/member-calls.ts";
import { isPaced } from "./calls/paced-proposals.ts";
import type { Discovery } from "./discovery/discovery.ts";
import { Health } from "./health/health.ts";
import { Meetings } from "./origin/meetings.ts";
import type { PeerCalls } from "./peers/peer-calls.ts";
import { othersOf, valueSourcesOf } from "./peers/value-sources.ts";
import type { MemberMachineOptions } from "./state/machine-options.ts";
import { MemberMachine } from "./state/member-machine.ts";
import { MemberStore } from "./store/member-store.ts";
import { Headroom } from "./upkeep/headroom.ts";
import type { Repairs } from "./upkeep/repairs.ts";
import { Upkeep } from "./upkeep/upkeep.ts";

/** What a member needs of its platform. */
export interface MemberHost {
  readonly clock: Clock;
  /** The wall clock, in ms since 1970. */
  readonly date: () => number;
  /** An integer from 0 to 2^32 - 1 that outsiders can't guess. */
  readonly random: () => number;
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

export interface MemberOptions extends Omit<MemberMachineOptions, "clock" | "date" | "hashSeed"> {
  /** Default: the member writes no backups. */
  readonly backups?: HostedBackups | undefined;
}

export interface Member extends ClusterPort, Administration {
  readonly replica: Replica<unknown>;
  readonly machine: MemberMachine;
  readonly calls: MemberCalls;
  readonly application: MemberApplication;
  readonly store: MemberStore;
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
  const { clock, date, peers, discovery, restorer } = host;
  const machine = new MemberMachine({ ...options, clock, date, hashSeed: host.random() });
  const onReplay = (replica: Replica<unknown>): void => {
    machine.valueSources = valueSourcesOf(replica, peers);
  };
  const { quarantine, lastWrite } = machine.agreement;
  const meetings = peers && new Meetings({ clock, lastWrite, survey: discovery?.survey, ...peers });
  const hooks = { isPaced, neighborhood: discovery, restoring: restorer, watchOrigin: meetings };
  const own = { machine: machine.combined, release: machine.release, onReplay, ...hooks };
  const replica = await host.openReplica(own, machine);
  const calls = new MemberCalls(replica, clock);
  const stopped = new JoinedSignal();
  const releases = new Releases(calls, machine, stopped);
  const upkeep = new Upkeep(calls, machine, releases, stopped, () => discovery?.departed ?? []);
  const parts = { calls: calls.behind(quarantine.state), machine, releases, stopped, date };
  const application = new MemberApplication(parts);
  const others: PeerCalls = {
    others: () => othersOf(replica),
    ask: async (id, request, limitMs) =>
      await administration.preferred?.exchange.call(id, request, limitMs),
  };
  const store = new MemberStore(calls.behind(quarantine.store), machine, stopped, others);
  const deployment = discovery?.deployment;
  const backups =
    options.backups &&
    new Backups(
      { replica, calls, machine, upkeep, random: host.random, deployment, budget: options.budget },
      options.backups,
    );
  const member = { machine, store, repairs: upkeep.repairs };
  const health = new Health({ replica, machine, backups });
  const administration = createAdministration({ replica, health, clock, peers, member });
  const { preferred, reports } = administration;
  const { budget } = options;
  machine.attach({
    headroom:
      budget &&
      reports &&
      new Headroom({ replica, machine, store, reports, preferred, clock, stopped }, budget),
    replica,
    wake: (isUrgent) => upkeep.wake(isUrgent),
    compact: (revision) => store.compactAsLeader(revision),
    write: (command) => store.execute(command),
    afterLastEntry: (isOrderly) => upkeep.saver.close(isOrderly),
  });
  if (peers && preferred) {
    if (discovery)
      await discovery.start({ replica, call: peers.call, machine, preferred, restorer, meetings });
    if (restorer) await restorer.start({ replica, call: peers.call, machine, calls, deployment });
  }
  const votes = discovery?.votes;
  const handOver = votes && ((graceMs: number) => votes.handOver(graceMs));
  const close = async (): Promise<void> => {
    discovery?.close();
    if (restorer !== undefined) await restorer.close();
    machine.authChanges.close();
    store.renewals.close();
    const closed = application.close().then(() => upkeep.close());
    await Promise.all([backups?.close(), closed]);
    preferred?.close();
  };
  return {
    replica,
    calls,
    application,
    unsent: new ReadMemory(options.responseBytesMax),
    ...{ backups, discovery, restorer, meetings },
    handOver,
    close,
    ...member,
    ...administration,
  };
}
