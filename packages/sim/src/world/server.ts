/** A simulated server: its disk, and the processes of the production replica that run on it. */

import type { DurableState } from "@holdfast/explorer";
import { assert, makeConfig, membersOf, type NodeId, type Raft } from "@holdfast/raft";
import {
  type Disk,
  type Founding,
  joinProbes,
  type Machine,
  OutcomeUnknownError,
  openReplica,
  type Replica,
  type ReplicaOptions,
} from "@holdfast/replica";
import type { Keep, Random, Scheduler, SimDisk, SimNetwork } from "@holdfast/virtual";
import { NodeClock, Process } from "@holdfast/virtual";
import type { SimulatedMachine } from "../application.ts";
import { CheckFailed } from "../check-failed.ts";
import { DurableLog } from "../checks/durable-log.ts";
import { DurablePacks } from "../checks/durable-packs.ts";
import type { Answer, Look } from "../clients/cluster.ts";
import { type CrashTrigger, fireOne } from "../faults/crash-trigger.ts";
import { knobsOf } from "../plan/draw-knobs.ts";
import type { Knobs, Settings } from "../plan/settings.ts";
import type { DiskPlan } from "./disk-plan.ts";
import { type DiskChange, eitherOf } from "./disk-state.ts";
import { answerOf, isOpen, type Life, noted, type OpenLife } from "./life.ts";
import type { Names } from "./names.ts";
import type { SecondCluster } from "./second-cluster.ts";
import { ServerWatch } from "./server-watch.ts";
import { slowed } from "./slow-machine.ts";
import type { Watch } from "./watch.ts";
import type { WorldTrace } from "./world-trace.ts";

/**
 * - `down`: there is no process.
 * - `opening`: the process is recovering its disk.
 * - `up`: it takes part.
 * - `refused`: it refused its damaged disk, and is never started again.
 */
export type ServerState = "down" | "opening" | "up" | "refused";

/** The parts of the world that a server uses. */
export interface ServerHost {
  readonly plan: Settings;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly names: Names;
  readonly founding: Founding | undefined;
  readonly watch: Watch;
  readonly diskPlan: DiskPlan;
  readonly trace: WorldTrace | undefined;
  /** What each disk is known to hold durably, by node. */
  readonly durables: DurableState[];
  /** The second phase has begun: no more faults. */
  readonly isHealed: boolean;
  /** Servers that refused to start because of their disk. */
  readonly refused: Set<NodeId>;
  /** Whether a machine threw this on purpose. */
  isExpectedError(error: Error): boolean;
  newDisk(id: NodeId, owner: Process): SimDisk;
  /** What a new process of this server sees of its disk. */
  diskOf(server: Server): Disk;
  newMachine(id: NodeId, before: SimulatedMachine | undefined): SimulatedMachine;
  /** The process of `server` could not start, or stopped because of `error`. */
  processFailed(server: Server, error: unknown, when: "starting" | "running"): void;
}

export class Server {
  /** Its place in the world, from 1. */
  readonly id: NodeId;
  readonly knobs: Knobs;
  /** Its id in the options. */
  readonly number: NodeId;
  disk: SimDisk;
  state: ServerState = "down";
  life: Life | undefined;
  /** Number of processes started. */
  starts = 0;
  /** What happened to its disk since the last good start. It may refuse to start for these. */
  readonly diskChanges: Set<DiskChange> = new Set();
  /** Pending crashes, each at a chosen moment. */
  readonly triggers: Set<CrashTrigger> = new Set();
  /** Successful syncs before the last restart. */
  #syncsBefore = 0;
  /** Clock error from the next start on: drift in ppm, and how far the clock is ahead. */
  driftPpm: number;
  aheadMs: number;
  readonly watch: ServerWatch;
  /** What its disk holds durably. */
  durable: DurableLog;
  /** The same for the last disk that it has started from. */
  #accepted: DurableLog;
  /** What its lost directories held. Their acknowledgments may still lead to a commit. */
  #lost: DurableState | undefined;
  /** False after a change to the disk, until the server has started from it. */
  #isDiskAccepted = true;
  /** Its directory isn't the one that it had at the founding. */
  #isNew = false;
  /** The operator has configured a wrong list of members. */
  hasWrongList = false;
  /** Set once it is alone in its list. While it runs that cluster, its state is `opening`. */
  secondCluster: SecondCluster | undefined;
  readonly #world: ServerHost;
  #process: Process;
  /** The machine of the last process. */
  #machine: SimulatedMachine | undefined;

  constructor(world: ServerHost, id: NodeId) {
    this.#world = world;
    this.id = id;
    this.knobs = knobsOf(world.plan, id);
    this.number = world.names.idOf(id);
    const skew = world.plan.clocks[id - 1];
    this.driftPpm = skew?.driftPpm ?? 0;
    this.aheadMs = skew?.offsetMs ?? 0;
    this.#process = new Process(world.scheduler);
    this.disk = world.newDisk(id, this.#process);
    this.durable = this.#observe();
    this.#accepted = this.durable;
    this.watch = new ServerWatch(this, world.watch);
  }

  /** Its id in the cluster, which changes when it loses its directory. */
  get nodeId(): NodeId {
    return this.life?.raft?.config.id ?? this.number;
  }

  hasId(id: NodeId): void {
    this.#world.names.add(id, this.id);
  }

  get raft(): Raft | undefined {
    if (this.state !== "up") return undefined;
    return this.life?.raft;
  }

  /** Successful syncs since the start of the run. */
  get syncs(): number {
    return this.#syncsBefore + this.disk.syncs;
  }

  /** Whether it takes part, however bad its connections are. */
  get isUp(): boolean {
    return this.state === "up";
  }

  /** The operator corrects the list of members. */
  fixMemberList(): void {
    if (!this.hasWrongList) return;
    this.hasWrongList = false;
    this.crash(false, "all");
    this.start();
  }

  /** Starts a process, unless there is one. */
  start(): void {
    if (this.state !== "down") return;
    this.state = "opening";
    const life = this.#newLife();
    this.life = life;
    const failed = (error: unknown): void => {
      if (this.life === life) this.#world.processFailed(this, error, "starting");
    };
    if (this.secondCluster?.startsOn(this.disk, this.diskChanges) === true) {
      this.secondCluster.run(this.#options(life)).catch(failed);
      return;
    }
    // A month passes in moments here, so a tick every few seconds would fill the log.
    const hooks = { lostMs: [500, Number.POSITIVE_INFINITY] as const };
    openReplica({ ...this.#options(life), ...hooks }).then((replica) => {
      if (this.life !== life) return;
      life.replica = replica;
      this.state = "up";
      this.secondCluster?.checkKept(this.disk);
    }, failed);
  }

  /** Pauses the process. False if it is already paused for at least that long. */
  pause(forMs: number): boolean {
    const { life } = this;
    const { scheduler, trace } = this.#world;
    const until = scheduler.now + forMs;
    if (life === undefined || life.sleepsUntil >= until) return false;
    const own = life.process;
    if (!own.isPaused) trace?.server(life, { kind: "paused" });
    own.pause();
    life.sleepsUntil = until;
    scheduler.after(forMs, () => {
      // After the healing, pauses are permanent.
      if (!own.isAlive || life.sleepsUntil > until || this.#world.isHealed) return;
      trace?.server(life, { kind: "resumed" });
      own.resume();
    });
    return true;
  }

  /** Kills the process. With `power`, the disk loses unsynced data as `keep` says. */
  crash(power: boolean, keep: Keep): void {
    if (this.life !== undefined) {
      this.#world.trace?.server(this.life, { kind: "crashed", power });
      if (!power) this.#world.network.exited(this.id);
    }
    this.end();
    const { disk } = this;
    this.#syncsBefore = this.syncs;
    this.#process = new Process(this.#world.scheduler);
    const next = { process: this.#process };
    this.disk = power ? disk.crash({ keep }, next) : disk.kill(next);
    this.watch.ended();
    this.durable = this.#observe();
    if (this.#isDiskAccepted) this.#countDisk();
  }

  /**
   * Closes the replica in order; a paused process does so when it resumes. Calls `ended` if the
   * process ends this way. False if there is nothing to close.
   */
  stop(ended: () => void): boolean {
    const { life } = this;
    const replica = life?.replica;
    if (life === undefined || replica === undefined || life.isClosing) return false;
    life.isClosing = true;
    const close = async (): Promise<void> => {
      await replica.close();
      if (this.life !== life) return;
      this.crash(false, "all");
      ended();
    };
    // Like a signal, it arrives as I/O.
    life.process.deliver("io", () => void close());
    return true;
  }

  /** Lets an operator ask the replica for something. It may refuse. False if there is none. */
  ask(request: (replica: Replica<unknown>) => unknown): boolean {
    const { process, replica } = this.life ?? {};
    if (process === undefined || replica === undefined) return false;
    process.deliver("io", () => void request(replica));
    return true;
  }

  /** Records changes to the disk of a stopped server. */
  diskChanged(changes: readonly DiskChange[]): void {
    // These replace the whole directory, so earlier changes no longer matter.
    if (changes.includes("copy") || changes.includes("loss of all")) this.diskChanges.clear();
    this.noteChanges(changes);
    this.durable = this.#observe();
  }

  /** Records changes to the disk. What it held before them still counts, and must not be lost. */
  noteChanges(changes: readonly DiskChange[]): void {
    for (const change of changes) this.diskChanges.add(change);
    this.#isDiskAccepted = false;
    this.#machine = undefined;
  }

  /**
   * The server has started from its disk as it is. From now on earlier changes are no excuse for
   * missing data.
   */
  acceptDisk(): void {
    const isOlder = this.hasOlderCopy;
    this.diskChanges.clear();
    if (isOlder) this.diskChanges.add("older");
    this.#isDiskAccepted = true;
    this.#countDisk();
  }

  /** The server has lost its data, and has started as a new node. */
  beginAnew(): void {
    const last = { durable: this.#accepted };
    this.#lost = this.#lost === undefined ? last.durable : eitherOf(this.#lost, last);
    this.#isNew = true;
    this.acceptDisk();
  }

  /** What the disk holds counts towards majorities. */
  #countDisk(): void {
    // This view of the disk is kept, because the one after a crash lacks what rot has destroyed.
    const { durable } = this;
    this.#accepted = durable;
    this.#world.durables[this.id - 1] =
      this.#lost === undefined ? durable : eitherOf(this.#lost, { durable });
  }

  /** Only its peers can notice that. */
  get hasOlderCopy(): boolean {
    return this.diskChanges.has("older");
  }

  /** Replaces the directory of a stopped server by a copy of `disk`. */
  replaceFiles(disk: SimDisk): void {
    this.disk = this.disk.withFilesOf(disk, { process: this.#process });
    this.durable = this.#observe();
  }

  /** The server has noticed that its disk is damaged. */
  refuse(): void {
    this.end();
    this.state = "refused";
  }

  /** Proposes a command for a client that is connected to this server. */
  propose(command: Uint8Array, timeoutMs: number): Promise<Answer> {
    return this.#serve(async ({ replica }) => {
      const applied = await replica.propose(command, { timeoutMs });
      return { kind: "ok", ...applied };
    });
  }

  /** Reads the newest state for a client that is connected to this server. */
  read(look: Look, timeoutMs: number): Promise<Answer> {
    const { watch } = this.#world;
    const floor = watch.committed;
    return this.#serve(async ({ replica, raft, machine }) => {
      const result = await replica.read(
        () => {
          watch.guard(this.id, () =>
            assert(raft.applied >= floor, "read: misses a committed entry"),
          );
          return look(machine);
        },
        { timeoutMs },
      );
      return { kind: "ok", result, index: 0, term: 0 };
    });
  }

  /** Runs a request of a client. The client never gets an answer if the process ends. */
  #serve(request: (life: OpenLife) => Promise<Answer>): Promise<Answer> {
    const { life } = this;
    if (life === undefined || !isOpen(life)) {
      return Promise.resolve({ kind: "failed", reason: "down" });
    }
    return new Promise((resolve) => {
      const settle = (answer: Answer): void => {
        if (life.waiting.delete(settle)) resolve(answer);
      };
      life.waiting.add(settle);
      request(life).then(settle, (error: unknown) => {
        if (this.#isForgotten(error)) {
          const failure = new CheckFailed("answer: forgotten without a reason", String(error));
          this.#world.watch.fail(this.id, failure);
        }
        settle(answerOf(error, life));
      });
    });
  }

  /** Kills the process and leaves the disk as it is. */
  end(): void {
    const { life } = this;
    this.state = "down";
    this.life = undefined;
    if (life === undefined) return;
    life.process.kill();
    // Their clients never learn the outcome.
    for (const settle of [...life.waiting]) settle({ kind: "unknown" });
  }

  /**
   * While a node lives, it finds out what became of each command (sessions-8), unless its session
   * has ended meanwhile. Most plans are too short for that.
   */
  #isForgotten(error: unknown): boolean {
    const isForgotten = error instanceof OutcomeUnknownError && error.reason === "forgotten";
    return isForgotten && this.#world.plan.maybe[SHORT_SESSIONS] === undefined;
  }

  #observe(): DurableLog {
    const { disk, number } = this;
    const packs = new DurablePacks(disk);
    disk.beforeOperation = (_count, operation) => {
      fireOne(this.triggers, { on: "disk", operation, side: "before" });
      return undefined;
    };
    disk.afterOperation = (operation, name) => {
      const { life } = this;
      if (life !== undefined) {
        this.#world.trace?.server(life, { kind: "disk", operation, name, result: "ok" });
      }
      if (operation === "rename" || operation === "remove") {
        this.#world.watch.guard(number, () => packs.check());
      }
      fireOne(this.triggers, { on: "disk", operation, side: "after" });
    };
    return new DurableLog(disk, number);
  }

  #newLife(): Life {
    const { random, scheduler } = this.#world;
    this.starts++;
    this.#machine = this.#world.newMachine(this.id, this.#machine);
    const clock = new NodeClock({
      scheduler,
      process: this.#process,
      random: random.fork(`clock ${this.id} ${this.starts}`),
      skew: { offsetMs: this.aheadMs, driftPpm: this.driftPpm },
    });
    return {
      id: this.number,
      starts: this.starts,
      process: this.#process,
      clock,
      machine: this.#machine,
      given: undefined,
      machineHas: 0,
      raft: undefined,
      replica: undefined,
      waiting: new Set(),
      sleepsUntil: 0,
      isClosing: false,
    };
  }

  /** The members as configured by the operator. */
  #listed(): readonly NodeId[] {
    if (this.secondCluster !== undefined) return [this.number];
    const ids = this.#world.names.ids.toSorted((one, other) => one - other);
    if (!this.hasWrongList) return ids;
    const [one, ...others] = ids.filter((id) => id !== this.number);
    // Never alone in the list: the node would found a cluster of its own.
    const isShorter = others.length > 0 && this.starts % 2 === 0;
    if (isShorter) return ids.filter((id) => id !== one);
    // The lowest unused id.
    const free = ids.findIndex((id, at) => id !== at + 1);
    return [...ids, free < 0 ? ids.length + 1 : free + 1].sort((a, b) => a - b);
  }

  #machineOf(life: Life): Machine<unknown> {
    const { clock } = life;
    const machine = noted(life);
    const world = this.#world;
    const { slowApplyMs } = world.plan;
    if (slowApplyMs === undefined) return machine;
    const random = world.random.fork(`apply ${this.id} ${this.starts}`);
    return slowed(machine, clock, () => {
      if (world.isHealed || !random.chance(1, SLOW_OF)) return 0;
      return random.fraction() * 2 * slowApplyMs;
    });
  }

  #options(life: Life): ReplicaOptions<unknown> {
    const { names, network, random, founding, diskPlan } = this.#world;
    const isNew = this.#isNew || this.diskChanges.has("loss of all");
    const draws = random.fork(`start ${this.id} ${this.starts}`);
    const isOfReplica = ([name]: readonly [string, unknown]): boolean => OF_REPLICA.has(name);
    const knobs = Object.entries(this.knobs);
    const others = Object.fromEntries(knobs.filter((knob) => !isOfReplica(knob)));
    const config = makeConfig({ id: this.number, members: membersOf(this.#listed()), ...others });
    const watch = joinProbes(this.watch.probe(life), diskPlan.probe(this));
    const trace = this.#world.trace?.probe(life);
    return {
      config,
      ...Object.fromEntries(knobs.filter(isOfReplica)),
      ...(founding === undefined || isNew ? {} : { founding }),
      ...{ onSnapshotRead: (bytes: number) => diskPlan.snapshotRead(this, bytes) },
      disk: this.#world.diskOf(this),
      addresses: names.addresses,
      replaceAfterMs: REPLACE_AFTER * config.electionTimeoutMaxMs,
      network: network.attach(this.id, life.process),
      clock: life.clock,
      machine: this.#machineOf(life),
      random: () => draws.word(),
      observe: (event) => {
        trace?.observe(event);
        this.watch.happened(event, life);
      },
      probe: trace === undefined ? watch : joinProbes(trace, watch),
      onFailure: (error) => {
        if (this.life === life) this.#world.processFailed(this, error, "running");
      },
    };
  }
}

const SHORT_SESSIONS = "sessions: open one that ends soon";
/** A lost directory is replaced after this many election timeouts, so that it happens in a run. */
const REPLACE_AFTER = 4;

/** One command in this many is slow. */
const SLOW_OF = 16;

/** Options of the replica. All others are options of the core. */
const OF_REPLICA: ReadonlySet<string> = new Set<keyof Knobs>([
  "segmentBytes",
  "preallocate",
  "snapshotChunkBytes",
  "snapshotEveryEntries",
  "snapshotEveryBytes",
  "snapshotsKept",
  "logMemoryBytes",
  "scrubEveryMs",
  "applySliceMs",
  "proposalsMax",
]);
