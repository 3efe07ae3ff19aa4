/** One deployment of identical replicas, as its platform runs it. */

import type { MachineEvent } from "@holdfast/library";
import { Discovery, drawNumber, type HostedBackups } from "@holdfast/member";
import type { Members, NodeId } from "@holdfast/raft";
import { isMajority, membersOf } from "@holdfast/raft";
import type { Dice } from "@holdfast/sim";
import { type Random, type Scheduler, SimDisk, type VirtualClock } from "@holdfast/virtual";
import type { Hardware } from "../deployments/hardware.ts";
import { Pod, type PodProgram } from "../deployments/pod.ts";
import type { Judge } from "../library/checks/judge.ts";
import type { Program } from "../library/world/program.ts";
import { checkChange, checkCommitted } from "./change-checks.ts";
import type { DiscoveryCheck } from "./checks.ts";
import { Dns } from "./dns.ts";
import { checkFounding, noteCall } from "./founding-checks.ts";
import { Instance, type Volume } from "./instance.ts";

/** What the deployments of a run share. */
export interface Site {
  readonly scheduler: Scheduler;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly dice: Dice;
  readonly judge: Judge<DiscoveryCheck>;
  readonly hardware: Hardware;
  readonly replaceAfterMs: number;
  readonly forgetAfterMs: number;
  readonly fleets: readonly Fleet[];
  /** All processes so far. */
  readonly started: Pod[];
}

/** Replicas are known by their index, from 0. */
export class Fleet {
  readonly name: string;
  readonly site: Site;
  readonly isNumbered: boolean;
  readonly dns: Dns;
  /** The replicas that should run. */
  readonly wanted: Set<number> = new Set();
  readonly running: Map<number, Instance> = new Map();
  readonly volumes: Map<number, Volume> = new Map();
  /** Volumes that are kept, but not attached to a replica. */
  readonly detached: Map<number, Volume> = new Map();
  /** All its processes so far. */
  readonly instances: Instance[] = [];
  /** The newest configuration that is known to be committed. */
  committed: { readonly index: number; readonly members: Members } | undefined;
  /** The number of automatic changes, and of those that have moved a vote. */
  readonly changes: { all: number; votes: number } = { all: 0, votes: 0 };
  /** For the processes that start from now on. Pods of two namespaces may have the same name. */
  dnsName = "visits:1";
  /** A rollout of other code has begun. */
  hasNewRelease = false;
  backupsOf: ((index: number, pod: Pod) => HostedBackups) | undefined;
  programOf: ((index: number, pod: Pod, own: () => Instance) => PodProgram) | undefined;
  /** Whether a replica may stop with this error. */
  excuses: ((index: number, error: unknown) => boolean) | undefined;
  readonly #numbers = new Set<number>();

  constructor(name: string, site: Site, isNumbered: boolean) {
    this.name = name;
    this.site = site;
    this.isNumbered = isNumbered;
    this.dns = new Dns(site.clock, site.dice.fork(name));
  }

  get all(): readonly Instance[] {
    return [...this.running.values()];
  }

  /** A short time would hide that a release waits for a replica that was scaled away. */
  get forgetAfterMs(): number {
    return this.site.forgetAfterMs + (this.hasNewRelease ? 25_000 : 0);
  }

  get leader(): Instance | undefined {
    const termOf = ({ pod }: Instance): number => pod.parts?.member.replica.term ?? 0;
    const leaders = this.all.filter(
      ({ pod }) => pod.elections > 0 && pod.parts?.member.replica.coreStatus().role === "leader",
    );
    return leaders.sort((one, other) => termOf(other) - termOf(one))[0];
  }

  /** The indexes of the running replicas that vote. */
  get voters(): readonly number[] {
    const voters = this.committed?.members.voters ?? [];
    return [...this.running].flatMap(([index, { volume }]) =>
      voters.includes(volume.id) ? index : [],
    );
  }

  /** The last process of the directory with this id. */
  instanceOf(id: NodeId): Instance | undefined {
    return this.instances.findLast(({ volume }) => volume.id === id && volume.clusterId !== 0);
  }

  /** Whether the volumes of these replicas are a majority in each configuration that may count. */
  areMajority(indexes: readonly number[]): boolean {
    this.look();
    const volumes = indexes.flatMap((index) => this.volumes.get(index) ?? []);
    const has = (id: NodeId): boolean =>
      volumes.some((one) => one.id === id && one.clusterId !== 0);
    const known = [this.committed?.members, ...volumes.map(({ members }) => members)];
    return known.every((members) => {
      if (members === undefined || members.voters.length === 0) return true;
      return (
        isMajority(members, has) &&
        (members.goal.length === 0 || isMajority(membersOf(members.goal), has))
      );
    });
  }

  /** Starts a replica on its volume, or on an empty one. By default it gets a new IP address. */
  start(index: number, ip: number = this.site.started.length + 1): Instance {
    this.kill(index);
    const { scheduler, clock, judge, started, fleets, hardware } = this.site;
    const name = `${this.name}-${index}.${started.length + 1}`;
    const random = this.site.random.fork(name);
    const volume = this.volumes.get(index) ?? this.emptyVolume(index, random);
    const instanceAt = (at: number): Instance | undefined =>
      fleets.flatMap(({ all }) => all).find(({ pod }) => pod.ip === at);
    const { backupsOf, programOf } = this;
    const pod: Pod = new Pod({
      ...{ scheduler, hardware, random, name, ip, number: volume.number, disk: volume.disk },
      ...{ addresses: {}, replaceAfterMs: this.site.replaceAfterMs },
      resolve: (address) => Number.parseInt(address, 10),
      podAt: (at) => instanceAt(at)?.pod,
      probe: { applied: (entry) => this.#noteCommitted(entry.index, entry.members) },
      discovery: (program) => this.#discoveryOf(program, random, () => instance),
      observe: (event) => this.#observe(instance, event),
      onCall: (call) => noteCall(instance, instanceAt(call.target.ip), call, clock.now()),
      backupsOf: backupsOf && ((own) => backupsOf(index, own)),
      programOf: programOf && ((own) => programOf(index, own, () => instance)),
      onFailure: (error) => {
        if (this.excuses?.(index, error) !== true) judge.threw(error);
      },
    });
    const instance: Instance = new Instance(pod, volume, clock.now());
    volume.disk = pod.disk;
    started.push(pod);
    this.instances.push(instance);
    this.volumes.set(index, volume);
    this.running.set(index, instance);
    this.dns.set(this.all.map(({ address }) => address));
    const state = volume.clusterId === 0 ? ", empty" : "";
    judge.say(pod.program, `starts as node ${volume.number} at ${instance.address}${state}`);
    return instance;
  }

  /** Starts the wanted replicas that don't run. */
  complete(): void {
    for (const index of this.wanted) if (!this.running.has(index)) this.start(index);
  }

  /** Ends the replica's process, if it runs, and takes it out of DNS. */
  kill(index: number): void {
    const instance = this.running.get(index);
    if (instance === undefined) return;
    this.look();
    this.site.judge.say(instance.pod.program, instance.isClosing ? "exits" : "is killed");
    instance.pod.program.process.kill();
    this.running.delete(index);
    this.dns.set(this.all.map(({ address }) => address));
  }

  /** Kills the replica amid its next work on the disk, unless `isDue` is false by then. */
  async crash(index: number, isDue: () => boolean = () => true): Promise<void> {
    const instance = this.running.get(index);
    if (instance === undefined) return;
    await this.site.hardware.aimAt(instance.pod.disk);
    if (this.running.get(index) === instance && isDue()) this.kill(index);
  }

  /** As with SIGTERM, and SIGKILL if that takes too long. */
  async close(index: number): Promise<void> {
    const instance = this.running.get(index);
    if (instance === undefined) return;
    const { program, parts } = instance.pod;
    instance.isClosing = true;
    this.site.judge.say(program, "closes");
    const closed = new Promise((resolve) => program.after(0, () => resolve(parts?.handle.close())));
    await Promise.race([closed, this.site.clock.sleep(10_000)]);
    if (this.running.get(index) === instance) this.kill(index);
  }

  loseVolumes(indexes: readonly number[]): void {
    for (const index of indexes) {
      this.kill(index);
      this.volumes.delete(index);
    }
  }

  /** Notes the state of each volume, and checks to which cluster it belongs. */
  look(): void {
    const { judge, clock, fleets } = this.site;
    for (const instance of this.running.values()) {
      const { pod, volume } = instance;
      if (instance.isWorking) instance.workedAt = clock.now();
      if (pod.parts === undefined) continue;
      const { replica } = pod.parts.member;
      volume.members = replica.members;
      if (volume.hasData) continue;
      const { clusterId, commit, id } = replica.status();
      // The backup and the entry that a restore appends to it have no write that could be lost.
      const restored = replica.origin === undefined ? 0 : replica.origin.index + 1;
      Object.assign(volume, { clusterId, id, hasData: commit > restored });
      if (clusterId === 0) continue;
      const foreign = fleets.flatMap((one) => (one === this ? [] : one.instances));
      const isOwn = foreign.every((one) => one.volume.clusterId !== clusterId);
      const entry = "joining: no directory enters another deployment's cluster";
      judge.expect(entry, isOwn, pod.program, () => `both have the cluster ${clusterId}`);
      if (!volume.hasData) continue;
      // The founders are in no entry.
      if (replica.members.version === 0) this.#noteCommitted(0, replica.members);
      const kept = [...this.volumes.values(), ...this.detached.values()];
      const old = kept.find((one) => one.hasData && one.clusterId !== clusterId);
      const second = "founding: no second cluster commits while the first has data";
      judge.expect(second, old === undefined, pod.program, () => `node ${old?.number} has data`);
    }
  }

  emptyVolume(index: number, random: Random): Volume {
    let number = index + 1;
    if (!this.isNumbered) {
      do number = drawNumber(() => random.word());
      while (this.#numbers.has(number));
      this.#numbers.add(number);
    }
    const disk = new SimDisk({ random: () => random.fraction(), clock: this.site.clock });
    return { number, disk, clusterId: 0, hasData: false, id: 0, members: undefined };
  }

  #discoveryOf(program: Program, random: Random, own: () => Instance): Discovery {
    return new Discovery({
      name: this.dnsName,
      clock: program.clock,
      random: () => random.word(),
      forgetAfterMs: this.forgetAfterMs,
      lookUp: async () => {
        own().answer = await this.dns.lookUp((ms) => program.sleep(ms));
        return own().answer;
      },
      report: (text) => {
        this.site.judge.say(program, text);
        if (text.startsWith("founds")) checkFounding(this, own(), text);
      },
    });
  }

  #observe(instance: Instance, { kind, text }: MachineEvent): void {
    if (kind === "members" || kind === "restored") this.site.judge.say(instance.pod.program, text);
    if (kind !== "members") return;
    if (!text.startsWith("closes")) this.changes.all++;
    if (/^(moves|returns|promotes)/.test(text)) this.changes.votes++;
    this.look();
    checkChange(this, instance, text);
  }

  #noteCommitted(index: number, members: Members | undefined): void {
    if (members === undefined || index <= (this.committed?.index ?? -1)) return;
    checkCommitted(this, members);
    this.committed = { index, members };
  }
}
