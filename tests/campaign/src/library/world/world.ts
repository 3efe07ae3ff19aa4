/** The machines of a run, the processes on them, and the network between them. */

import {
  ClientPort,
  ClusterHandle,
  type Dialer,
  type HandlePlatform,
  type LeaseOwner,
  type MachineEvent,
  type StandIn,
} from "@holdfast/library";
import {
  type Budget,
  type CopyFolder,
  freeFormerLeases,
  type HostedBackups,
  type Remote,
} from "@holdfast/member";
import type { Entry, RaftConfig } from "@holdfast/raft";
import type { Network } from "@holdfast/replica";
import { joinProbes } from "@holdfast/replica";
import { Dice, DiskPlan } from "@holdfast/sim";
import {
  type Keep,
  Random,
  type Scheduler,
  SimDisk,
  SimNetwork,
  VirtualClock,
} from "@holdfast/virtual";
import { type RaftHooks, RaftWatch } from "../../members/raft-watch.ts";
import { setDiskTimes } from "../../members/realism.ts";
import { type Application, applicationOf } from "../application.ts";
import type { Feature, LibraryPlan } from "../plan.ts";
import { Connection } from "./connection.ts";
import { SimulatedThread } from "./lease-thread.ts";
import { addressesOf, foundingOf, Member, STARTING_MS } from "./member.ts";
import { Program } from "./program.ts";

/** A little less than `locks-2` allows. */
export const DRIFT = 0.1;

/** A machine that runs one process after the other. */
export interface Host {
  readonly name: string;
  /** The id of a member; 0 for a client. */
  readonly node: number;
  /** Of the next process. */
  version: number;
  starts: number;
  /** Undefined while it is down. */
  program: Program | undefined;
  disk: SimDisk | undefined;
  /** How the last process has left the disk. `all`: it was killed, and the machine went on. */
  keep: Keep;
  /** The processes that have run its member since the machine has started. */
  owners: readonly LeaseOwner[];
  /** No connection to or from it can be made while this is above 0. */
  cuts: number;
  /** The next process has a changed command. */
  isEdited: boolean;
  /** See `Quirks`. */
  zone: number;
  /** The option of the next process. */
  priority: number | undefined;
  /** The limits of the next process that don't have their defaults. */
  limits?: Partial<RaftConfig>;
}

/** How a cluster begins that an operator has made from an earlier one. */
export interface Origin {
  /** The number of clusters before it. */
  readonly era: number;
  /** The machines as the last one has left them. */
  readonly hosts: readonly Host[];
  /** Its first member, and the directory that was written for it. */
  readonly first: number;
  readonly disk: SimDisk;
  /** It knows the size of the data that the new cluster inherits. */
  readonly diskPlan: DiskPlan;
}

export interface Running {
  readonly program: Program;
  readonly member: Member;
}

/** A program beside the application, which no fault hits. Without a user, it has no TLS. */
export interface Caller {
  readonly user: string | undefined;
  readonly program: Program;
  readonly dialer: Dialer;
}

export interface WorldEvents {
  opened?(program: Program): void;
  applied?(program: Program, member: Member, entry: Entry): void;
  restored?(program: Program): void;
  observed?(program: Program, event: MachineEvent): void;
  /** A query of the application runs on this member. */
  asked?(program: Program): void;
  /** Replaces the usual application. */
  machineOf?(host: Host): Application;
  /** Replaces the sizes in the plan. It must also give the disk of the host its size. */
  budgetOf?(host: Host): Budget;
  /** Gets the network of a member before the member does, and may watch its replica. */
  tap?(program: Program, network: Network): RaftHooks | undefined;
  folderOf?(program: Program): CopyFolder;
  backupsOf?(host: Host, program: Program): HostedBackups | undefined;
  /** Its member runs, and knows that these processes are gone. */
  restarted?(program: Program, former: readonly LeaseOwner[]): void;
  elected?(program: Program, term: number): void;
  /** Only then does `close` get a stand-in, so that it must leave nothing running otherwise. */
  hasLateTask?(program: Program): boolean;
  /** The handle has ended its work, and closes the port. */
  leaving?(program: Program): void;
  /** Makes a client a worker of `share`. */
  coworkerOf?(program: Program): NonNullable<HandlePlatform["coworker"]>;
  /** Each process gets a lease thread. Without one, a block of its event loop ends its leases. */
  readonly hasLeaseThreads?: boolean;
  /** What the host adds to the platform of each process. */
  readonly platform?: Partial<HandlePlatform>;
  /** See `RaftWatch`. */
  readonly mayLackSnapshot?: () => boolean;
  stopped(program: Program, error: unknown): void;
}

export class World {
  readonly plan: LibraryPlan;
  readonly scheduler: Scheduler;
  readonly clock: VirtualClock;
  readonly network: SimNetwork;
  readonly dice: Dice;
  /** Members first. */
  readonly hosts: readonly Host[];
  /** Undefined for the first cluster of a run. */
  readonly origin: Origin | undefined;
  /** A disaster has ended all processes, and none starts any more. */
  isOver = false;
  /** The ids of members whose disks are gone. New members take their places. */
  readonly retired: Set<number> = new Set();
  readonly diskPlan: DiskPlan;
  readonly #random: Random;
  readonly #raftWatch: RaftWatch;
  readonly #events: WorldEvents;
  #connections: Connection[] = [];

  constructor(plan: LibraryPlan, scheduler: Scheduler, events: WorldEvents, origin?: Origin) {
    const { members, clients, latencyMs } = plan;
    this.plan = plan;
    this.scheduler = scheduler;
    this.#events = events;
    this.origin = origin;
    this.diskPlan =
      origin?.diskPlan ?? new DiskPlan(events.budgetOf === undefined, plan.realism?.maybe);
    this.#raftWatch = new RaftWatch(events.mayLackSnapshot);
    this.#random = new Random(origin === undefined ? plan.seed : `${plan.seed} ${origin.era}`);
    this.dice = new Dice(this.#random.fork("world"));
    this.clock = new VirtualClock(scheduler);
    const random = this.#random.fork("network");
    // Large entries need queues of the real size.
    const sizes = ["links", "minority"].includes(`${plan.script}`) && { queueBytesMax: 16 << 20 };
    this.network = new SimNetwork(scheduler, random, { carrying: "connections", ...sizes });
    this.network.weather = { delayMs: latencyMs, jitterMs: latencyMs / 4, lost: 0, repeated: 0 };
    this.hosts = Array.from({ length: members + clients }, (_, at) =>
      at < members ? hostOf(`member${at + 1}`, at + 1) : hostOf(`client${at + 1 - members}`, 0),
    );
    for (const [at, host] of this.hosts.entries()) host.priority = plan.priorities?.[at];
    if (origin !== undefined) this.#takeOver(origin);
  }

  has(feature: Feature): boolean {
    return this.plan.features.includes(feature);
  }

  /** Whether members join with ids of their own, instead of those of the founders. */
  get hasJoiners(): boolean {
    return this.origin !== undefined || this.retired.size > 0;
  }

  /** The processes that are open. */
  get programs(): readonly Program[] {
    return this.hosts.flatMap(({ program }) => (program?.handle === undefined ? [] : [program]));
  }

  /** The members that are open. */
  get members(): readonly Running[] {
    return this.programs.flatMap((program) => {
      const { member } = program;
      return member === undefined ? [] : [{ program, member }];
    });
  }

  /** Those that one end still has open. */
  get connections(): readonly Connection[] {
    this.#connections = this.#connections.filter((one) => one.isOpenAtClient || one.isOpenAtMember);
    return this.#connections;
  }

  /** Starts a process, unless there is one. */
  start(host: Host): void {
    if (host.program !== undefined || this.isOver) return;
    const { program, random } = this.#newProgram(host);
    host.program = program;
    if (this.#events.hasLeaseThreads === true) this.#addThread(host, program);
    if (host.node === 0) this.#connect(host, program, random);
    else this.#open(host, program, random).catch((error) => this.#events.stopped(program, error));
  }

  /**
   * Starts a member of an earlier cluster on a free machine, with a copy of its old directory. It
   * serves no calls. Returns what ends it.
   */
  startOld(host: Host, old: SimDisk, watch: (network: Network) => Network): () => void {
    const { program, random } = this.#newProgram(host);
    const { process } = program;
    const ignore = (): void => {};
    const stopped = (error: unknown): void => this.#events.stopped(program, error);
    const member = new Member(program, {
      ...{ plan: this.plan, declared: applicationOf(host.version, this.plan) },
      ...{ founding: undefined, listed: this.#numbers(), random: () => random.word() },
      ...{ applied: ignore, restored: ignore, observed: ignore, onFailure: stopped },
      dialer: this.#dialer(host, program, remoteOf()),
      diskPlan: this.diskPlan,
      disk: old.copy({ clock: this.clock, process }),
      network: watch(this.network.attach(host.node, process)),
    });
    member.open().catch(stopped);
    return () => {
      for (const connection of this.connectionsOf(program)) connection.reset();
      process.kill();
      this.network.detach(host.node);
    };
  }

  newCaller(user: string | undefined, name: string = user ?? "anyone"): Caller {
    const host = hostOf(name, 0);
    const { program } = this.#newProgram(host);
    return { user, program, dialer: this.#dialer(host, program, remoteOf(user)) };
  }

  end(): void {
    this.isOver = true;
    for (const host of this.hosts) this.kill(host, "all");
  }

  /** Ends the process. Unless `keep` is `all`, its machine loses power and tells no other. */
  kill(host: Host, keep: Keep): void {
    const { program } = host;
    if (program === undefined) return;
    for (const connection of this.connectionsOf(program)) {
      if (keep === "all") connection.reset();
      else connection.stall();
    }
    program.process.kill();
    program.thread?.process.kill();
    if (host.node > 0) this.network.detach(host.node);
    if (host.node > 0 && keep === "all") this.network.exited(host.node);
    host.program = undefined;
    const isTorn = keep === "none" && this.plan.realism !== undefined && program.dice.chance(70);
    host.keep = isTorn ? "some" : keep;
    if (keep !== "all") host.owners = [];
  }

  connectionsOf(program: Program): readonly Connection[] {
    return this.connections.filter(
      ({ client, member }) => [client, member].includes(program) || client === program.thread,
    );
  }

  /** Names of processes stay unique, and an upgrade is completed. */
  #takeOver({ hosts, first, disk }: Origin): void {
    for (const [at, host] of this.hosts.entries()) {
      host.starts = hosts[at]?.starts ?? 0;
      host.version = this.plan.upgrade === "none" ? 1 : 2;
      if (host.node === first) host.disk = disk.copy({ clock: this.clock });
    }
  }

  #newProgram(host: Host): { readonly program: Program; readonly random: Random } {
    const name = `${host.name}.${++host.starts}`;
    const random = this.#random.fork(name);
    const dice = new Dice(random.fork("calls"));
    const driftPpm = this.has("drift") ? dice.between(-1, 1) * DRIFT * 1e6 : 0;
    const { scheduler } = this;
    const costs = this.plan.costs?.[host.node > 0 ? "members" : "clients"];
    const program = new Program({ ...host, scheduler, random, dice, name, driftPpm, costs });
    Object.assign(program.platform, this.#events.platform);
    return { program, random };
  }

  #addThread(host: Host, owner: Program): void {
    const { program } = this.#newProgram(hostOf(`${owner.name}.thread`, 0));
    const dialer = this.#dialer(host, program, remoteOf("root"));
    const members = addressesOf(this.plan.members).filter((_, at) => at + 1 !== host.node);
    owner.thread = program;
    Object.assign(owner.platform, {
      leaseThread: new SimulatedThread(owner, program, dialer, members),
    });
  }

  #numbers(): readonly number[] {
    return this.hosts.flatMap(({ node }) => (node > 0 ? [node] : []));
  }

  async #open(host: Host, program: Program, random: Random): Promise<void> {
    const { plan, origin } = this;
    const isAlone = origin !== undefined && this.hosts.every((one) => one === host || !one.disk);
    const { process, platform } = program;
    const events = this.#events;
    const declared =
      events.machineOf?.(host) ??
      applicationOf(host.version, plan, {
        isEdited: host.isEdited,
        zone: () => host.zone,
        asked: () => events.asked?.(program),
      });
    // Real members found their cluster by themselves, when all of them have met (identity-2).
    const isFounded = !plan.realism && origin === undefined && !this.retired.has(host.node);
    const disk = this.#diskOf(host, program);
    const watch = this.#raftWatch.attach(disk, (error) => events.stopped(program, error));
    const folder = events.folderOf?.(program);
    const network = this.network.attach(host.node, process);
    const tap = events.tap?.(program, network);
    const member: Member = new Member(program, {
      plan,
      declared,
      founding: isFounded ? foundingOf(plan.members) : undefined,
      ...(folder && { folder }),
      priority: host.priority,
      limits: host.limits,
      reaches: (other) => this.#isConnected(host.node, other),
      backups: events.backupsOf?.(host, program),
      listed: isAlone ? [host.node] : this.#numbers(),
      dialer: this.#dialer(host, program, remoteOf()),
      disk,
      probe: tap ? joinProbes(watch.probe, tap.probe) : watch.probe,
      diskPlan: this.diskPlan,
      budget: events.budgetOf?.(host),
      network,
      random: () => random.word(),
      applied: (entry) => events.applied?.(program, member, entry),
      restored: () => events.restored?.(program),
      observed: (event) => events.observed?.(program, event),
      observe: (event) => {
        watch.observe(event);
        tap?.observe(event);
        if (event.kind === "snapshot-installed") program.snapshotsInstalled++;
        if (event.kind === "became-leader") events.elected?.(program, event.term);
      },
      onFailure: (error) => events.stopped(program, error),
    });
    program.member = member;
    const { replica, port, close: closeMember } = await member.open();
    const former = host.owners;
    host.owners = [...former, platform];
    events.restarted?.(program, former);
    await freeFormerLeases(port.store, former);
    const close = async (): Promise<void> => {
      events.leaving?.(program);
      await closeMember();
      member.isClosed = true;
      for (const connection of this.connectionsOf(program)) connection.reset();
    };
    program.handle = new ClusterHandle({ port, platform, machine: declared, close });
    // A cluster of one leads already, and its leases would notice the jump.
    const size = origin === undefined ? plan.members : replica.members.voters.length;
    if (this.has("aged") && size > 1) {
      program.clock.jump(STARTING_MS);
      program.stalls++;
    }
    events.opened?.(program);
  }

  #isConnected(one: number, other: number): boolean {
    const isCut = this.network.isCut(one, other) || this.network.isCut(other, one);
    const program = this.hosts[other - 1]?.program;
    // A process that is only short of CPU time still acknowledges what it receives.
    return !isCut && program !== undefined && (program.isAwake || program.process.isBusy);
  }

  #diskOf(host: Host, { process }: Program): SimDisk {
    const { disk, keep } = host;
    if (disk === undefined) {
      const random = this.#random.fork(`disk ${host.name}`);
      host.disk = new SimDisk({ random: () => random.fraction(), clock: this.clock, process });
    } else {
      host.disk = keep === "all" ? disk.kill({ process }) : disk.crash({ keep }, { process });
    }
    if (this.plan.realism !== undefined) setDiskTimes(host.disk, this.plan.realism);
    return host.disk;
  }

  #connect(host: Host, program: Program, random: Random): void {
    const { clock } = program;
    const dial = (): ClientPort =>
      new ClientPort({
        members: addressesOf(this.plan.members),
        clock,
        random: () => random.fraction(),
        dialer: this.#dialer(host, program, remoteOf("root"), this.dice),
      });
    const port = dial();
    const openStandIn = async (): Promise<StandIn | undefined> => {
      if (this.#events.hasLateTask?.(program) !== true) return undefined;
      const own = dial();
      program.hasStandIn = true;
      const close = async (): Promise<void> => {
        await own.close();
        program.hasStandIn = false;
      };
      return { store: own.store, clock, close };
    };
    const coworker = this.#events.coworkerOf?.(program);
    const platform = { ...program.platform, openStandIn, ...(coworker && { coworker }) };
    const machine = this.#events.machineOf?.(host) ?? applicationOf(host.version, this.plan);
    const close = (): Promise<void> => {
      this.#events.leaving?.(program);
      return port.close();
    };
    program.client = port;
    program.handle = new ClusterHandle({ port, platform, machine, close });
    this.#events.opened?.(program);
  }

  #dialer(from: Host, client: Program, remote: Remote, dice: Dice = client.dice): Dialer {
    const delayMs = (): number => this.plan.latencyMs * (1 + dice.between(0, 25) / 100);
    return {
      dial: (address, events) => {
        const connection = new Connection(this.scheduler, client, events, delayMs);
        this.#connections = [...this.connections, connection];
        this.scheduler.after(delayMs(), () => {
          const to = this.hosts[addressesOf(this.plan.members).indexOf(address)];
          if (from.cuts > 0 || (from.node > 0 && (to?.cuts ?? 0) > 0)) connection.stall();
          else connection.accept(to?.program, remote);
        });
        return connection.line;
      },
    };
  }
}

function hostOf(name: string, node: number): Host {
  return {
    ...{ name, node, version: 1, starts: 0, program: undefined, disk: undefined, keep: "all" },
    ...{ cuts: 0, isEdited: false, zone: 0, owners: [], priority: undefined },
  };
}

/** A caller on another machine, with a certificate for this user, or without TLS. */
function remoteOf(user?: string): Remote {
  if (user === undefined) return { isOnThisMachine: false };
  return { isOnThisMachine: false, certificate: { commonName: user, isOfMember: () => false } };
}
