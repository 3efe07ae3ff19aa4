/**
 * The program of the README, as each replica of a deployment runs it: a state machine, locks and a
 * schedule, which the members call themselves from their start to their end.
 */

import { isDifference, type MemberMachine, PRIORITY_DEFAULT } from "@holdfast/member";
import { DEFAULTS } from "@holdfast/raft";
import { joinProbes } from "@holdfast/replica";
import { DiskPlan } from "@holdfast/sim";
import { type Pod, type PodProgram, SEGMENT_BYTES } from "../../deployments/pod.ts";
import { TRAILING_ENTRIES } from "../../open-simulated.ts";
import type { Instance } from "../instance.ts";
import type { Operator } from "../operator.ts";
import type { Caller, ServiceJudge } from "./context.ts";
import { EtcdClient } from "./etcd-client.ts";
import { FormatWatch } from "./formats.ts";
import { Journal } from "./journal.ts";
import { type Handle, machineOf, type Release } from "./machine.ts";
import { Names } from "./names.ts";
import type { ServicePlan } from "./plan.ts";
import { TTL_MS } from "./steadiness.ts";

export const CALL_MS = 20_000;
/** Only this many replicas keep a lock, as each renewal costs CPU time in all of them. */
const KEEPERS = 4;
/** For the leases of dead replicas to end, also after an election, and for the longest pause. */
export const TURN_MS: number = 6 * TTL_MS;
/** The wait of a preferred voter that has failed repeatedly. */
const PREFER_MS = 660_000;
/** Once the faults have ended and the states are compared, this share of the calls goes on. */
const RESTING_PERCENT = 15;
/** About what the entry of a command takes in memory. */
const ENTRY_BYTES = 250;

export class Service {
  readonly plan: ServicePlan;
  readonly operator: Operator;
  readonly judge: ServiceJudge;
  readonly journal: Journal;
  readonly names: Names;
  /** For the processes that start from now on. */
  release: Release = "first";
  /** The CPU time that each command takes. */
  commandMs = 0;
  readonly #diskPlan: DiskPlan;
  readonly #formats: FormatWatch;
  readonly #callers = new Map<Instance, Caller>();
  readonly #clients = new Map<Caller, EtcdClient>();
  /** The last cluster in which auth was enabled. */
  #securedId = 0;
  #isResting = false;

  constructor(plan: ServicePlan, operator: Operator) {
    const { fleet } = operator;
    const { judge } = fleet.site;
    this.plan = plan;
    this.operator = operator;
    this.judge = judge;
    this.journal = new Journal(judge, operator.operations);
    this.#formats = new FormatWatch(fleet, judge);
    this.names = new Names(fleet, judge, plan);
    this.#diskPlan = new DiskPlan(plan.hasSizedDisks, fleet.site.hardware.realism?.maybe);
    fleet.programOf = (index, pod, own) => this.#programOf(index, pod, own);
  }

  get callers(): readonly Caller[] {
    return this.operator.fleet.all.flatMap((one) => this.#callers.get(one) ?? []);
  }

  /** Call it when the deployment has healed. Each replica must then serve the same state. */
  async check(): Promise<void> {
    const { judge, journal, plan } = this;
    const { callers } = this;
    for (const [nth, caller] of callers.entries()) {
      const { program, member, instance } = caller;
      // Another member is asked at once, when it may not have applied the command yet.
      const other = callers.at(nth - 1) ?? caller;
      const error =
        (await journal.do(caller, "write", CALL_MS)) ?? (await journal.ask(other, CALL_MS));
      judge.expect("call: succeeds while all is well", !error, program, () => `${error}`);
      journal.checkOrigin(caller);
      this.#formats.check(caller);
      if (member.machine.store.store.sizes.onDiskBytes > 0) judge.uses("values on disk");
      const client = this.#clients.get(caller);
      if (plan.etcd === "auth" && instance.clusterId !== this.#securedId)
        await client?.enableAuth();
      this.#securedId = instance.clusterId;
      await client?.check(plan.etcd === "auth");
    }
  }

  /** Checks what must happen sooner or later, once all faults have ended. */
  async rest(): Promise<void> {
    const { operator, names, plan } = this;
    const { counts } = names;
    const { grants, runs } = counts;
    for (const caller of this.callers.slice(-1)) this.judge.spawn(names.contend(caller));
    await operator.until("lock: a free name is granted", TURN_MS, () => counts.grants > grants);
    this.#isResting = true;
    await operator.until("schedule: goes on, and takes over", TURN_MS, () => counts.runs > runs);
    if (plan.priorities.length === 0) return;
    const { fleet } = operator;
    const priorityOf = (index: number): number => plan.priorities[index] ?? PRIORITY_DEFAULT;
    await operator.until("priority: the best member leads", PREFER_MS, () => {
      const { voters, running, leader } = fleet;
      const best = Math.max(...voters.map(priorityOf));
      return voters.some((index) => priorityOf(index) === best && running.get(index) === leader);
    });
    this.judge.uses("priorities");
  }

  #programOf(index: number, pod: Pod, own: () => Instance): PodProgram {
    const { plan, judge, release } = this;
    const { packBytes, hasValuesOnDisk, logMemoryBytes } = plan;
    const { hasDefaults } = this.operator.fleet.site.hardware;
    // Values leave memory only after a checkpoint, which no run reaches at the default intervals.
    const hasPacks = !hasDefaults || hasValuesOnDisk;
    const knobs = {
      ...{ snapshotsKept: 2, segmentBytes: SEGMENT_BYTES },
      ...(hasPacks && { snapshotEveryEntries: plan.snapshotEvery, snapshotChunkBytes: 16 << 10 }),
      ...(logMemoryBytes !== undefined && { logMemoryBytes }),
    };
    const trailingEntries = hasDefaults ? DEFAULTS.trailingEntries : TRAILING_ENTRIES;
    const inlineBytesMax = hasValuesOnDisk ? 0 : undefined;
    if (logMemoryBytes !== undefined) judge.uses("long log");
    if (plan.hasSizedDisks) judge.uses("sized disks");
    const sized = { disk: pod.disk, knobs: { ...knobs, trailingEntries } };
    const onSnapshotRead = (bytes: number): void => this.#diskPlan.snapshotRead(sized, bytes);
    const isOld = plan.upgradesHoldfast === true && release === "first";
    let machine: MemberMachine | undefined;
    return {
      options: {
        declared: machineOf(release, () => this.#work(pod)),
        priority: plan.priorities[index],
        cacheBytes: hasValuesOnDisk ? 0 : undefined,
        ...(hasPacks && { packSizes: { thresholdBytes: 1, packBytes, inlineBytesMax } }),
      },
      knobs: {
        ...knobs,
        ...{ onSnapshotRead },
        ...(isOld && { holdsFormat: this.#formats.runAsOld(pod) }),
      },
      probe: joinProbes(this.#diskPlan.probe(sized), this.#formats.probeOf(pod, own), {
        applied: (entry) => machine && this.journal.applied(own(), machine, entry.index),
      }),
      onMachine: (opened) => {
        machine = opened;
      },
      run: ({ member, handle }) => {
        const { program } = pod;
        const cluster = handle as unknown as Handle;
        this.#run(
          { instance: own(), program, dice: program.dice, member, cluster },
          index,
          release,
        );
      },
    };
  }

  /** A command runs in this pod. */
  #work({ program, parts }: Pod): void {
    const { logMemoryBytes } = this.plan;
    program.process.spend(this.commandMs);
    if (this.commandMs === 0 || logMemoryBytes === undefined || parts === undefined) return;
    const { role, lastIndex, applied } = parts.member.replica.status();
    if (role === "leader" && (lastIndex - applied) * ENTRY_BYTES > 0.8 * logMemoryBytes) {
      this.names.logFullAt = this.operator.fleet.site.clock.now();
    }
  }

  #run(caller: Caller, index: number, release: Release): void {
    const { journal, names, judge } = this;
    const { instance, dice, member, program } = caller;
    this.#callers.set(instance, caller);
    names.schedule(caller);
    if (index < KEEPERS) this.#repeat(caller, 300, () => names.keep(caller));
    this.#repeat(caller, 4000, () => names.contend(caller));
    this.#repeat(caller, 1000, () => {
      const alarm = member.machine.problems.find(isDifference);
      judge.expect("members: no false alarm", !alarm, program, () => `${alarm?.text}`);
      if (dice.chance(25)) return journal.ask(caller, 5000);
      return journal.do(caller, release !== "first" && dice.chance(30) ? "note" : "write", 5000);
    });
    if (this.plan.etcd === "none") return;
    const client = new EtcdClient(caller, this.operator, judge);
    this.#clients.set(caller, client);
    this.#repeat(caller, 5000, () => client.put(() => this.commandMs > 0));
  }

  /** All replicas together make about one call in `gapMs`, however many they are. */
  #repeat({ instance, program, dice }: Caller, gapMs: number, call: () => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      for (;;) {
        await program.sleep(dice.between(1, 2 * gapMs) * this.operator.fleet.running.size);
        if (instance.isClosing) return;
        if (!this.#isResting || dice.chance(RESTING_PERCENT)) await call();
      }
    };
    this.judge.spawn(loop());
  }
}
