/** Two deployments with their pods and their DNS, and the checks that hold at all times. */

import { Discovery, type MemberInfo } from "@holdfast/member";
import type { Entry, Members, Raft } from "@holdfast/raft";
import { votersOf } from "@holdfast/raft";
import { openIdentity } from "@holdfast/replica";
import { Dice } from "@holdfast/sim";
import { Random, type Scheduler, SimDisk, VirtualClock } from "@holdfast/virtual";
import type { Judge } from "../library/checks/judge.ts";
import type { Hardware } from "./hardware.ts";
import type { DeploymentsPlan } from "./plan.ts";
import { type OpenPod, Pod, type PodOptions } from "./pod.ts";

export const DEPLOYMENT_CHECKS = [
  "deployments: a cluster has only its own directories",
  "deployments: each serves its own data",
  "deployments: all members vote in the end",
  "joined: all stop with the member that meets the old cluster",
  "joined: the advice names the side with newer writes",
  "move: is ready while DNS is stale",
  "move: two that have moved reach each other",
  "old cluster: a restored member gives way to its majority",
  "old cluster: each remedy gives one cluster with the right data",
  "old cluster: without its majority, a restored member serves",
  "replacement: begins",
  "replacement: is trouble while it is stuck",
  "replacement: is withdrawn",
  "replacement: a slow one isn't withdrawn",
  "remove: resolves only without a vote",
  "restore: no empty cluster beside backups",
  "restore: asks when in doubt",
  "restore: backups are written",
  "restore: earlier backups stay",
  "restore: has the newest backup",
  "restore: on each member is refused",
  "restore: one cluster at a time",
  "restore: revisions don't repeat",
  "rivals: one stays, and it has writes if any has",
  "rivals: one that has given way never serves again",
  "wait: advises no command",
] as const;

/** Only the recipe `activation` reaches these, and no seed draws that recipe by itself. */
type ActivationCheck =
  | "activation: no switch without a call"
  | "activation: the active version runs"
  | "activation: the data is whole"
  | "activation: the switch is logged"
  | "activation: the status shows what waits"
  | "activation: a late rollback names the remedy";

/** The same holds for the recipe `scale-down`. */
type ScaleDownCheck =
  | "scale-down: the members serve with all that was answered"
  | "scale-down: they wait for a learner that may have answered more, and name it";

export type DeploymentCheck = (typeof DEPLOYMENT_CHECKS)[number] | ActivationCheck | ScaleDownCheck;

const TICK_MS = 100;

export class Deployment {
  readonly name: string;
  readonly numbers: readonly number[];
  /** The running ones, by number. */
  readonly pods: Map<number, Pod> = new Map();
  /** The last disk of each member. */
  readonly disks: Map<number, SimDisk> = new Map();
  /** The IP address of each host name. */
  readonly zone: Map<string, number> = new Map();
  /** Cached answers, which hide the zone. Undefined says that the name doesn't exist. */
  readonly cache: Map<string, number | undefined> = new Map();
  /** Its processes keep calling a name that is gone, as in an outage of DNS, or in version 0.4. */
  keepsLastAddresses = false;
  /** For the processes that start from now on. */
  backupsOf: PodOptions["backupsOf"];
  observe: PodOptions["observe"];
  podOptions: Partial<PodOptions> | undefined;
  /** Whether a member may stop with this error. */
  excuses: ((number: number, error: unknown) => boolean) | undefined;
  /** The newest configuration that is known to be committed. */
  committed: { readonly index: number; readonly members: Members } | undefined;
  readonly #domain: string;

  constructor(name: string, size: number, hasShortNames: boolean) {
    this.name = name;
    this.numbers = Array.from({ length: size }, (_, at) => at + 1);
    this.#domain = hasShortNames ? "" : `.${name}`;
  }

  get open(): readonly OpenPod[] {
    return [...this.pods.values()].flatMap(({ parts }) => parts ?? []);
  }

  get leader(): OpenPod | undefined {
    const leaders = this.open.filter(({ member }) => member.replica.status().role === "leader");
    return leaders.sort((a, b) => b.member.replica.term - a.member.replica.term)[0];
  }

  /** The leader's list; undefined without a leader. */
  get list(): readonly MemberInfo[] | undefined {
    return this.leader?.member.membership.list();
  }

  addressOf(number: number): string {
    return `pod-${number}${this.#domain}:1`;
  }

  /** `last` is the answer that the asking process has got before. */
  resolve(host: string, last: number | undefined): number | undefined {
    const ip = (this.cache.has(host) ? this.cache : this.zone).get(host);
    return ip ?? (this.keepsLastAddresses ? last : undefined);
  }

  noteCommitted(index: number, members: Members | undefined): void {
    if (members === undefined || index < (this.committed?.index ?? 0)) return;
    this.committed = { index, members };
  }
}

export class Stage {
  readonly plan: DeploymentsPlan;
  readonly judge: Judge<DeploymentCheck>;
  readonly hardware: Hardware;
  readonly clock: VirtualClock;
  readonly dice: Dice;
  readonly deployments: readonly [Deployment, Deployment];
  /** All processes so far. */
  readonly started: Pod[] = [];
  /** The outcomes of changes of members. */
  readonly operations: Record<"ok" | "failed" | "unknown", number> = {
    ok: 0,
    failed: 0,
    unknown: 0,
  };
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #rafts = new Map<Pod, Raft>();
  /** The deployment that each id of a cluster or a directory was first seen in. */
  readonly #owners = new Map<number, Deployment>();
  #lastIp = 0;

  constructor(
    plan: DeploymentsPlan,
    scheduler: Scheduler,
    judge: Judge<DeploymentCheck>,
    hardware: Hardware,
  ) {
    this.hardware = hardware;
    this.plan = plan;
    this.judge = judge;
    this.#scheduler = scheduler;
    this.#random = new Random(plan.seed);
    this.clock = new VirtualClock(scheduler);
    this.dice = new Dice(this.#random.fork("stage"));
    this.deployments = [
      new Deployment("staging", 3, plan.hasShortNames),
      new Deployment("prod", plan.size, plan.hasShortNames),
    ];
    this.#tick();
  }

  /** For the pause after a withdrawal, a replacement, and elections that fail several times. */
  get settleMs(): number {
    return Math.max(120_000, 4 * this.plan.replaceAfterMs);
  }

  /** Starts a member on its last disk, or on an empty one. Its name isn't in DNS yet. */
  start(deployment: Deployment, number: number, ip: number = ++this.#lastIp): Pod {
    this.stop(deployment, number);
    const name = `${deployment.name}-${number}.${this.started.length + 1}`;
    const random = this.#random.fork(name);
    const { numbers } = deployment;
    const isEmpty = !deployment.disks.has(number);
    const pod: Pod = new Pod({
      ...{ scheduler: this.#scheduler, hardware: this.hardware, random, name, number, ip },
      addresses: Object.fromEntries(numbers.map((one) => [one, deployment.addressOf(one)])),
      replaceAfterMs: this.plan.replaceAfterMs,
      sendsSnapshots: this.plan.episodes.some((one) => one === "abandon" || one === "slow"),
      disk:
        deployment.disks.get(number) ??
        new SimDisk({ random: () => random.fraction(), clock: this.clock }),
      resolve: (host, last) => deployment.resolve(host, last),
      podAt: (at) => this.#pods.find((one) => one.ip === at),
      probe: {
        opened: (raft) => {
          this.#rafts.set(pod, raft);
          const own = ({ storeId }: { readonly storeId: number }) => this.#own(storeId, deployment);
          const existing = { number, founding: undefined, random: () => 0 };
          this.judge.spawn(openIdentity(pod.disk, existing).then(own));
        },
        applied: ({ index, members }: Entry) => deployment.noteCommitted(index, members),
      },
      backupsOf: deployment.backupsOf,
      observe: deployment.observe,
      onFailure: (error) => {
        if (deployment.excuses?.(number, error) !== true) this.judge.threw(error);
      },
      ...deployment.podOptions,
    });
    this.started.push(pod);
    deployment.pods.set(number, pod);
    deployment.disks.set(number, pod.disk);
    this.judge.say(pod.program, `starts at IP address ${ip}${isEmpty ? ", empty" : ""}`);
    return pod;
  }

  /** Options for pods that find each other by one DNS name, which may give `only` some of them. */
  discoveryIn(deployment: Deployment, only?: readonly number[]): Partial<PodOptions> {
    const { name, zone } = deployment;
    const hosts = only?.map((number) => deployment.addressOf(number));
    const random = (): number => this.dice.between(0, 2 ** 32 - 1);
    const lookUp = async (): Promise<string[]> =>
      [...zone].flatMap(([host, ip]) => (hosts?.includes(host) === false ? [] : `${ip}:1`));
    return {
      addresses: {},
      resolve: (address) => Number.parseInt(address, 10),
      discovery: ({ clock }) => new Discovery({ name: `${name}:1`, clock, random, lookUp }),
    };
  }

  /** Kills the member, if it runs, and removes its name from DNS. */
  stop(deployment: Deployment, number: number): void {
    const pod = deployment.pods.get(number);
    if (pod === undefined) return;
    this.look();
    this.judge.say(pod.program, "is killed");
    pod.program.process.kill();
    this.#rafts.delete(pod);
    deployment.pods.delete(number);
    deployment.zone.delete(deployment.addressOf(number));
  }

  /** Starts the members that don't run, apart from one, and puts the names of all into DNS. */
  complete(deployment: Deployment, except?: number): void {
    for (const number of deployment.numbers.filter((one) => one !== except)) {
      const { ip } = deployment.pods.get(number) ?? this.start(deployment, number);
      deployment.zone.set(deployment.addressOf(number), ip);
    }
  }

  /** Lets this time pass. If the plan has faults, a member meanwhile restarts or is away. */
  async disturb(deployment: Deployment, forMs: number): Promise<void> {
    const { dice, clock, plan, judge, hardware } = this;
    const pod = deployment.pods.get(dice.pick(deployment.numbers));
    if (!plan.hasFaults || pod === undefined) return await clock.sleep(forMs);
    const fault = dice.pick(["restart", "pause", "out", "both"] as const);
    const beforeMs = dice.between(0, forMs);
    hardware.setFaulty(true);
    await clock.sleep(beforeMs);
    if (fault === "restart") await hardware.aimAt(pod.disk);
    judge.say(pod.program, `fault: ${fault}`);
    if (fault === "restart") this.stop(deployment, pod.number);
    else if (fault === "pause") pod.program.process.pause();
    else pod.network.cut = fault;
    await clock.sleep(forMs - beforeMs);
    hardware.setFaulty(false);
    pod.program.process.resume();
    pod.network.cut = "none";
  }

  /** Fails the check unless the condition becomes true in time. */
  async until(
    check: DeploymentCheck,
    ms: number,
    of: Deployment,
    isTrue: () => boolean,
  ): Promise<void> {
    const end = this.clock.now() + ms;
    while (!isTrue() && this.clock.now() < end) await this.clock.sleep(TICK_MS);
    this.judge.expect(check, isTrue(), undefined, () => {
      const parts = of.list?.map(({ id, part }) => `${id} ${part}`) ?? "no leader";
      const troubles = of.open.map(({ member }) => member.replica.status().trouble ?? "none");
      return `${of.name} has ${parts}; trouble: ${troubles.join(" | ")}`;
    });
  }

  /** Notes what is committed, and checks who belongs to which cluster. */
  look(): void {
    for (const deployment of this.deployments) {
      for (const pod of deployment.pods.values()) {
        const raft = this.#rafts.get(pod);
        if (raft === undefined) continue;
        const { members, membersIndex } = raft.log;
        if (membersIndex <= raft.commit) deployment.noteCommitted(membersIndex, members);
        const voters = members.nodes.filter(({ id }) => votersOf(members).includes(id));
        for (const { storeId } of voters) this.#own(storeId, deployment);
        this.#own(pod.parts?.port.clusterId ?? 0, deployment);
      }
    }
  }

  get #pods(): readonly Pod[] {
    return this.deployments.flatMap(({ pods }) => [...pods.values()]);
  }

  #own(id: number, deployment: Deployment): void {
    if (id === 0) return;
    const owner = this.#owners.get(id) ?? deployment;
    this.#owners.set(id, owner);
    const check = "deployments: a cluster has only its own directories";
    this.judge.expect(check, owner === deployment, undefined, () => `both have the id ${id}`);
  }

  #tick(): void {
    this.look();
    this.#scheduler.after(TICK_MS, () => this.#tick());
  }
}
