/** The running node that `openNode` returns, and that a member runs on. */

import {
  type Administration,
  type Condition,
  closeHosted,
  createAdministration,
  Health,
  isMachineProblem,
  type Meetings,
  type Member,
  type Membership,
  PeerPort,
  raise,
  troubleIn,
} from "@holdfast/member";
import type { Index, RaftEvent } from "@holdfast/raft";
import type {
  Applied,
  CallOptions,
  CoreStatus,
  Machine,
  OutcomeUnknownError,
  Replica,
  TermRun,
} from "@holdfast/replica";
import type { DirectoryDisk } from "../disk/disk.ts";
import { Inspector } from "../inspect/inspector.ts";
import { NodeHistory } from "../inspect/node-history.ts";
import { summaryOf } from "../inspect/status-summary.ts";
import { backupMetrics } from "../metrics/backup-metrics.ts";
import { metricsText } from "../metrics/metrics-text.ts";
import { scheduleMetrics } from "../metrics/schedule-metrics.ts";
import { callMetrics, lockMetrics } from "../metrics/work-metrics.ts";
import type { TcpNetwork } from "../network/network.ts";
import type { Committed } from "../observing/commit-stages.ts";
import type { EventLog, NodeEvent } from "../observing/event-log.ts";
import { explain } from "../observing/explain.ts";
import type { NodeLog } from "../observing/node-log.ts";
import type { NodeMetrics } from "../observing/node-metrics.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import { StallWatch, TICK_MS } from "../observing/stall-watch.ts";
import type { TraceFile } from "../observing/trace-file.ts";
import { systemClock } from "../system/clock.ts";
import { performance } from "../system/performance.ts";
import { isWaitingForPool } from "../system/thread-pool.ts";
import { clearInterval, setInterval } from "../system/timers.ts";
import type { ApplicationHost } from "./application-host.ts";
import type { HoldfastNode } from "./bare-node.ts";
import { type ClusterMembers, MembersHandle } from "./members.ts";
import { numbered, numberedStatus } from "./numbers.ts";
import { peerAccess } from "./peer-access.ts";
import { Roster } from "./roster.ts";

/** The parts that a node is made of. */
export interface NodeParts<R, M> {
  readonly replica: Replica<R>;
  readonly machine: M;
  /** Only a bare node uses it. */
  readonly meetings: Meetings;
  readonly disk: DirectoryDisk;
  readonly network: TcpNetwork;
  readonly trace: TraceFile | undefined;
  readonly log: NodeLog;
  readonly metrics: NodeMetrics;
  /** Time without a turn of the event loop, in ms, that is reported. */
  readonly stallMs: number;
  /** Closes the node. */
  readonly signal: AbortSignal | undefined;
}

/** What a node has more if it runs a member, and not a bare machine. */
interface HostedMember {
  readonly member: Member;
  readonly application: ApplicationHost;
}

/** Interval between checks for conditions to warn about. */
const CHECK_MS = 1000;
/** Workers report what a stall has cost them within this time after its end. */
const RECENT_STALL_MS = 5000;

const DIR_GONE = "has lost its directory, which was deleted, moved or taken: restart this member";
const POOL_FULL =
  "waits for libuv's thread pool, which other work in this process fills: limit that work, or " +
  "raise UV_THREADPOOL_SIZE";

/** A node with all its parts. Programs see only the calls that `HoldfastNode` documents. */
export class RunningNode<R, M extends Machine<R> = Machine<R>> implements HoldfastNode<R, M> {
  readonly #parts: NodeParts<R, M>;
  readonly members: ClusterMembers;
  /** @internal */
  readonly membership: Membership;
  /** @internal */
  readonly administration: Administration;
  /** @internal */
  readonly host: PeerPort;
  /** @internal */
  readonly roster: Roster;
  /** @internal A bare node has none. */
  readonly inspector: Inspector | undefined;
  /** @internal It finds the other members by a DNS name, instead of a list. */
  readonly hasDiscovery: boolean;
  /** @internal See `closeHosted`. */
  closeWaitMs: number = Number.POSITIVE_INFINITY;
  readonly #openedAt: number = performance.now();
  readonly #checks: NodeJS.Timeout[];
  readonly #application: ApplicationHost | undefined;
  readonly #machineCalls: Member["application"] | undefined;
  readonly #backups: Member["backups"];
  #tickedAt: number = performance.now();
  #lastStall = { endedAt: 0, forMs: 0 };
  #isDirGone = false;
  /** Removes the listener from the abort signal. */
  #removeAbortListener: () => void = () => {};
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(parts: NodeParts<R, M>, hosted?: HostedMember) {
    this.#parts = parts;
    const { log, metrics, network, replica, stallMs } = parts;
    this.#application = hosted?.application;
    this.hasDiscovery = hosted?.member.discovery !== undefined;
    this.#machineCalls = hosted?.member.application;
    this.#backups = hosted?.member.backups;
    const clock = systemClock();
    const peers = peerAccess(network.call.bind(network));
    const health = hosted?.member.health ?? new Health({ replica });
    health.ofHost = (status) => this.#hostConditions(status);
    void parts.disk.lockLost?.then(() => {
      this.#isDirGone = true;
    });
    this.administration = hosted?.member ?? createAdministration({ replica, health, clock, peers });
    this.roster = new Roster(replica, network, parts.disk.dir);
    this.inspector = hosted && this.#inspectorOf(hosted);
    this.host = new PeerPort({
      replica,
      member: hosted?.member,
      meetings: parts.meetings,
      administration: this.administration,
      clock,
      answers: {
        status: () => summaryOf(this.status(), this.explain(), this.members.list()),
        roster: (request) => this.roster.answer(request),
        inspector: this.inspector,
      },
    });
    this.membership = this.administration.membership;
    this.members = new MembersHandle(this.membership);
    network.serveClients(this.host);
    log.started(replica.status());
    const watch = new StallWatch({
      stallMs,
      onDelay: (delayMs) => metrics.loopDelays.record(delayMs),
      onStall: (stall) => {
        metrics.stalled(stall);
        log.stalled(stall);
        if (stall.kind !== "clock" && stall.forMs > this.#lastStallMs)
          this.#lastStall = { endedAt: performance.now(), forMs: stall.forMs };
      },
    });
    this.#checks = [
      setInterval(() => {
        metrics.samplePings(numbered(network.stats(), "peer"));
        const status = this.status();
        log.check(status, this.hasDiscovery ? replica.members.learners : []);
        this.inspector?.locks.check(status.trouble === undefined);
        log.progress.check(status, hosted?.member.machine.snapshotShare);
      }, CHECK_MS),
      setInterval(() => {
        watch.tick();
        this.#tickedAt = performance.now();
        this.inspector?.locks.scan();
      }, TICK_MS),
    ];
    this.closeOn(parts.signal);
    if (hosted === undefined) return;
    hosted.application.start(hosted.member.machine, log);
    this.#checks.push(hosted.application.watchHeap());
  }

  #inspectorOf({ member: { calls, store, machine }, application }: HostedMember): Inspector {
    const members = { list: () => this.members.list() };
    const history = NodeHistory.of(this);
    return new Inspector({ node: this, members, calls, store, machine, application, history });
  }

  /** @internal */
  get replica(): Replica<R> {
    return this.#parts.replica;
  }

  /** @internal For how long the event loop stood still, if that has just ended. Otherwise 0. */
  get recentStallMs(): number {
    // After a stall, other timers may run before the one that measures it.
    const lateMs = performance.now() - this.#tickedAt - TICK_MS;
    return Math.max(lateMs >= this.#parts.stallMs ? lateMs : 0, this.#lastStallMs);
  }

  get #lastStallMs(): number {
    const { endedAt, forMs } = this.#lastStall;
    return performance.now() < endedAt + RECENT_STALL_MS ? forMs : 0;
  }

  /** @internal Closes the node when `signal` fires. */
  closeOn(signal: AbortSignal | undefined): void {
    if (signal === undefined) return;
    const close = (): void => void this.close();
    signal.addEventListener("abort", close, { once: true });
    // A signal may live as long as the process, and must not keep closed nodes in memory.
    this.#removeAbortListener = () => signal.removeEventListener("abort", close);
  }

  propose(command: Uint8Array, options: CallOptions = {}): Promise<Applied<R>> {
    return this.#parts.replica.propose(command, options);
  }

  outcome(error: OutcomeUnknownError): Promise<Applied<R>> {
    return this.#parts.replica.outcome(error);
  }

  ask<T>(look: (machine: M) => T, options: CallOptions = {}): Promise<T> {
    const { machine, replica } = this.#parts;
    return replica.read(() => look(machine), options);
  }

  peek<T>(look: (machine: M) => T): T {
    const { machine, replica } = this.#parts;
    return replica.peek(() => look(machine));
  }

  snapshot(): Promise<Index> {
    return this.#parts.replica.snapshot();
  }

  status(): NodeStatus {
    const { replica, network, disk, log, trace } = this.#parts;
    const { preferred, health } = this.administration;
    const own = replica.status();
    const conditions = health.conditions(own);
    const trouble = troubleIn(conditions);
    const problems = conditions.filter(isMachineProblem);
    const { versions, rollout } = this.#machineCalls ?? {};
    return {
      ...numberedStatus(own),
      ...(preferred && { priority: preferred.priorities.own.priority }),
      ...(preferred?.delay !== undefined && { handOver: preferred.delay }),
      ...(trouble !== undefined && { trouble }),
      ...(conditions.length > 0 && { conditions }),
      ...(problems.length > 0 && { machineProblems: problems.map(({ text }) => text) }),
      ...(versions && { versions }),
      ...(rollout && { rollout }),
      address: network.address,
      dir: disk.dir,
      upMs: performance.now() - this.#openedAt,
      traffic: numbered(network.stats(), "peer"),
      unreachable: numbered(log.unreachable(), "peer"),
      outdated: log.outdated(),
      ...(this.#backups && { backup: this.#backups.status }),
      ...(trace === undefined ? {} : { trace: trace.stats }),
    };
  }

  explain(): readonly string[] {
    return explain(this.status());
  }

  events({
    signal,
  }: {
    readonly signal?: AbortSignal | undefined;
  } = {}): AsyncIterableIterator<Readonly<NodeEvent>> {
    return this.#parts.log.events.follow(signal);
  }

  /** @internal About the log time now, in ms. */
  get logTimeMs(): number {
    return this.#parts.replica.logTimeMs;
  }

  /** @internal The latest events, for any number of readers. */
  get eventLog(): EventLog {
    return this.#parts.log.events;
  }

  /** @internal Calls `listener` with the entries that a majority has, while this node leads. */
  onCommitted(listener: (committed: Committed) => void): void {
    this.#parts.metrics.onCommitted = listener;
  }

  /** @internal Calls `listener` with each later event, except `appended` and `committed`. */
  onEvent(listener: (event: RaftEvent) => void): void {
    this.#parts.metrics.onEvent = listener;
  }

  /** @internal Quicker than `status`. */
  get term(): number {
    return this.#parts.replica.term;
  }

  /** @internal Quicker than `status`. */
  get standing(): Replica<R>["standing"] {
    return this.#parts.replica.standing;
  }

  metrics(): string {
    const { metrics, replica } = this.#parts;
    const own = metricsText({
      status: this.status(),
      metrics,
      application: this.#application,
      lagAfter: (index) => replica.lagAfter(index),
    });
    return (
      own +
      (this.inspector ? lockMetrics(this.inspector.locks.counts()) : "") +
      (this.host.cluster ? callMetrics(this.host.cluster.failedCalls) : "") +
      backupMetrics(this.#backups?.status) +
      scheduleMetrics(this.inspector?.schedules())
    );
  }

  /** The terms of the entries in this node's log, oldest first. */
  termRuns(): readonly TermRun[] {
    return this.#parts.replica.termRuns();
  }

  /** @internal Cuts the node off from its peers: see `TcpNetwork.setCutOff`. */
  setCutOff(isCutOff: boolean): void {
    this.#parts.network.setCutOff(isCutOff);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #hostConditions({ diskWaitMs }: CoreStatus): readonly Condition[] {
    const isPoolFull = diskWaitMs > this.standing.electionTimeoutMs && isWaitingForPool();
    return raise("directory-lost", this.#isDirGone && DIR_GONE).concat(
      raise("disk-threads-busy", isPoolFull && POOL_FULL),
      this.#parts.log.networkConditions(),
      this.#application?.conditions() ?? [],
    );
  }

  async #close(): Promise<void> {
    for (const check of this.#checks) clearInterval(check);
    this.#removeAbortListener();
    this.#parts.network.isLeaving = true;
    try {
      const { host: port, replica, membership } = this;
      await closeHosted({ port, replica, membership }, this.closeWaitMs);
    } finally {
      await this.roster.close();
      await this.#parts.trace?.close();
      await this.#parts.disk.close();
      this.#parts.log.events.end();
    }
  }
}
