/** The simulated world of a run: servers, network, time, and the checks. */

import type { DurableState } from "@holdfast/explorer";
import { NO_NODE, type NodeId, type Raft } from "@holdfast/raft";
import type { Disk, Founding } from "@holdfast/replica";
import type { TraceSink } from "@holdfast/trace";
import type { Process, Scheduler, TraceHash, Who } from "@holdfast/virtual";
import { type NetworkObserver, Random, SimDisk, SimNetwork, VirtualClock } from "@holdfast/virtual";
import type { Application, Run, SimulatedMachine } from "../application.ts";
import type { CheckFailed } from "../check-failed.ts";
import type { Answer, Cluster, Look } from "../clients/cluster.ts";
import type { Target } from "../faults/fault-type.ts";
import { describeFault, type Fault, type FaultKind } from "../faults/faults.ts";
import type { Plan } from "../plan/plan.ts";
import { DiskPlan } from "./disk-plan.ts";
import { Names } from "./names.ts";
import { Operator } from "./operator.ts";
import { Server } from "./server.ts";
import { superviseFailure } from "./supervisor.ts";
import { Watch } from "./watch.ts";
import { WorldTrace } from "./world-trace.ts";

export class World implements Cluster, Run, Target {
  readonly plan: Plan;
  readonly application: Application;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly names: Names;
  /** How the cluster was founded; undefined if the servers found it during the run. */
  readonly founding: Founding | undefined;
  readonly servers: readonly Server[];
  readonly operator: Operator = new Operator();
  readonly watch: Watch;
  readonly diskPlan: DiskPlan;
  /** Records the run; undefined if no trace was asked for. */
  readonly trace: WorldTrace | undefined;
  /** What each disk holds durably, by node. For a damaged disk: what it held before the damage. */
  readonly durables: DurableState[];
  /** Number of faults that took effect, by kind. */
  readonly faults: Map<FaultKind, number> = new Map();
  /** Servers that refused to start because of their disk. */
  readonly refused: Set<NodeId> = new Set();
  /** Resolves at the first failure. */
  readonly failed: Promise<void>;
  /** The second phase has begun: no more faults. */
  isHealed = false;
  readonly #choice: Random;
  readonly #deviceClock: VirtualClock;

  constructor(plan: Plan, scheduler: Scheduler, application: Application, sink?: TraceSink) {
    this.plan = plan;
    this.application = application;
    this.scheduler = scheduler;
    this.random = new Random(plan.seed);
    this.#choice = this.random.fork("who");
    this.#deviceClock = new VirtualClock(scheduler);
    this.network = new SimNetwork(scheduler, this.random.fork("network"), {
      carrying: plan.carrying ?? "raw",
    });
    this.network.weather = plan.weather;
    this.names = new Names(plan.ids ?? Array.from({ length: plan.nodes }, (_, at) => at + 1));
    const founding = drawFounding(this.names, this.random.fork("founding"));
    this.founding = plan.founds === true ? undefined : founding;
    this.trace = sink === undefined ? undefined : new WorldTrace(sink, scheduler);
    this.network.observer = hashed(scheduler.trace, this.trace?.network);
    let resolve: () => void = () => {};
    this.failed = new Promise((done) => {
      resolve = done;
    });
    this.watch = new Watch(
      this.names,
      scheduler,
      () => this.durables,
      () => this.servers,
      resolve,
    );
    this.diskPlan = new DiskPlan(plan.disks.isSized === true, plan.maybe);
    this.servers = Array.from({ length: plan.nodes }, (_, i) => new Server(this, i + 1));
    this.durables = this.servers.map(({ durable }) => durable);
  }

  get nodes(): number {
    return this.plan.nodes;
  }

  get ids(): readonly NodeId[] {
    return this.servers.map(({ id }) => id);
  }

  /** Successful syncs on all disks. */
  get syncs(): number {
    return this.servers.reduce((sum, { syncs }) => sum + syncs, 0);
  }

  /** The longest election timeout, in ms: the unit of all bounds on progress. */
  get timeoutMs(): number {
    return this.plan.knobs.electionTimeoutMaxMs ?? 2000;
  }

  server(id: NodeId): Server {
    const server = this.servers[id - 1];
    if (server === undefined) throw new RangeError(`No node ${id}`);
    return server;
  }

  newDisk(id: NodeId, owner: Process): SimDisk {
    const { syncMs, syncJitterMs, otherMs = 0, afterFailedSync } = this.plan.disks;
    const random = this.random.fork(`disk ${id}`);
    const disk = new SimDisk({
      random: () => random.fraction(),
      clock: this.#deviceClock,
      process: owner,
    });
    Object.assign(disk.faults, { syncMs, syncJitterMs, otherMs, afterFailedSync });
    return disk;
  }

  diskOf({ id, disk }: Server): Disk {
    return this.application.diskOf?.(id, this, disk) ?? disk;
  }

  newMachine(id: NodeId, before: SimulatedMachine | undefined): SimulatedMachine {
    return this.application.machine(id, this, before);
  }

  isExpectedError(error: Error): boolean {
    return this.application.isExpectedError?.(error) === true;
  }

  processFailed(server: Server, error: unknown, when: "starting" | "running"): void {
    superviseFailure(this, server, error, when);
  }

  fail(error: CheckFailed): void {
    this.watch.fail(error.node, error);
  }

  /** The node that currently has this role; undefined if there is none. */
  resolve(who: Who): NodeId | undefined {
    if (typeof who === "number") return who <= this.nodes ? who : undefined;
    if (who === "leader") return this.leader() || undefined;
    const matching = this.servers.filter(({ raft }) =>
      who === "follower" ? raft?.role.kind === "follower" : isCampaigning(raft),
    );
    return matching[this.#choice.below(Math.max(1, matching.length))]?.id;
  }

  /** The running leader with the highest term, or {@link NO_NODE}. */
  leader(): NodeId {
    let leader = NO_NODE;
    let term = 0;
    for (const { id, raft } of this.servers) {
      if (raft?.role.kind !== "leader" || raft.term <= term) continue;
      leader = id;
      term = raft.term;
    }
    return leader;
  }

  isUp(node: NodeId): boolean {
    return this.server(node).isUp;
  }

  propose(node: NodeId, command: Uint8Array, timeoutMs: number): Promise<Answer> {
    return this.server(node).propose(command, timeoutMs);
  }

  read(node: NodeId, look: Look, timeoutMs: number): Promise<Answer> {
    return this.server(node).read(look, timeoutMs);
  }

  now(): number {
    return this.scheduler.now;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.scheduler.after(ms, resolve);
    });
  }

  /** A fault took effect. */
  faultBegan(fault: Fault): void {
    const { kind } = fault;
    this.faults.set(kind, (this.faults.get(kind) ?? 0) + 1);
    this.scheduler.trace.note(kind);
    this.#record(fault, "begins");
    // Schedule this even without a trace, so that recording a run doesn't change it.
    if ("forMs" in fault) this.scheduler.after(fault.forMs, () => this.#record(fault, "ends"));
  }

  #record(fault: Fault, phase: "begins" | "ends"): void {
    const { kind, id } = fault;
    this.trace?.world({ kind: "fault", fault: kind, id, phase, about: describeFault(fault) });
  }
}

function drawFounding({ ids, addresses }: Names, random: Random): Founding {
  const sorted = ids.toSorted((one, other) => one - other);
  const founders = sorted.map((id) => {
    return { id, storeId: random.word(), address: addresses[id] ?? "" };
  });
  return { clusterId: random.word(), founders };
}

/** Adds every packet to the hash of the run. */
function hashed(hash: TraceHash, observer: NetworkObserver = {}): NetworkObserver {
  return {
    ...observer,
    sent: (id, from, to, lane, bytes) => {
      hash.note(from * 16 + to);
      hash.note(bytes.length);
      observer.sent?.(id, from, to, lane, bytes);
    },
  };
}

function isCampaigning(raft: Raft | undefined): boolean {
  return raft?.role.kind === "candidate" || raft?.role.kind === "pre-candidate";
}
