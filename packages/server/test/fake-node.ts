/** A node without a cluster. Applies commands at once, or fails with a given error. */

import type { Command } from "@holdfast/kv";
import { MemberCalls, MemberMachine, type MemberReplica, MemberStore } from "@holdfast/member";
import { EventLog, Inspector, NodeHistory, systemClock } from "@holdfast/node";
import type { Applied, CallOptions, Signal, TermRun } from "@holdfast/replica";
import type { NodeStatus } from "holdfast";
import type { Host } from "../src/service/host.ts";
import {
  DEFAULT_LIMITS,
  KvService,
  type ServedNode,
  type ServiceLimits,
} from "../src/service/kv-service.ts";
import { systemHost } from "../src/system-host.ts";

export class FakeNode {
  readonly member: MemberMachine;
  readonly machine: MemberMachine["store"];
  readonly term = 4;
  standing = {
    hasLeader: true,
    isOutside: false,
    isRemoved: false,
    mustStayAlone: false,
    electionTimeoutMs: 10,
    heartbeatMs: 100,
  };
  readonly history: NodeHistory = new NodeHistory(2);
  /** Overrides fields of `status`. */
  hasDiscovery = false;
  statusOverrides: Partial<NodeStatus> = {};
  runs: readonly TermRun[] = [];
  /** If set, every proposal is rejected with it. */
  failure: Error | undefined;
  /** If set, every local read fails with it. */
  peekFailure: Error | undefined;
  /** Proposals wait for this promise before they are applied. */
  gate: Promise<void> = Promise.resolve();
  /** The `signal` options of all proposals so far. */
  readonly signals: (Signal | undefined)[] = [];
  proposals = 0;
  readonly eventLog: EventLog = new EventLog(2);
  reads = 0;
  /** Log time of the commands, in ms. */
  logTimeMs = 0;
  members: ServedNode["members"] = { list: () => [] };
  replica: ServedNode["replica"] = { backup: async function* () {} };

  constructor(quotaBytes?: number) {
    const clock = systemClock();
    this.member = new MemberMachine({
      declared: undefined,
      clock,
      date: Date.now,
      hashSeed: 1,
      quotaBytes,
    });
    this.machine = this.member.store;
  }

  /** The service of a member whose replica is this node. */
  serve(limits: Partial<ServiceLimits> = {}, host: Host = systemHost()): KvService {
    const calls = new MemberCalls(this as unknown as MemberReplica, systemClock());
    const store = new MemberStore(calls, this.member);
    const { member: machine, history } = this;
    const rest = { members: { list: () => [] }, application: { failures: new Map() } };
    const inspector = new Inspector({ node: this, calls, store, machine, history, ...rest });
    return new KvService({
      node: this,
      store,
      inspector,
      host,
      limits: { ...DEFAULT_LIMITS, requestTimeoutMs: 1000, ...limits },
    });
  }

  broken(error: Error): void {
    this.failure = error;
  }

  /** Like a replica's, it ends early when the signal fires. */
  pause(ms: number, signal: CallOptions["signal"]): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", end);
        resolve();
      };
      const timer = setTimeout(end, signal?.aborted === true ? 0 : ms);
      signal?.addEventListener("abort", end);
    });
  }

  async propose(command: Uint8Array, options: CallOptions): Promise<Applied<unknown>> {
    this.proposals++;
    this.signals.push(options.signal);
    await this.gate;
    if (this.failure !== undefined) throw this.failure;
    const at = { index: this.proposals, term: 4, time: this.logTimeMs };
    return { result: await this.member.combined.apply(command, at), index: at.index, term: 4 };
  }

  /** Changes the store without a client. */
  apply(command: Command): void {
    const { store } = this.machine;
    for (let done = store.apply(command, this.logTimeMs); done === undefined; )
      done = store.resume();
  }

  explain(): readonly string[] {
    const { trouble } = this.status();
    return trouble === undefined ? [] : [`Member 2 ${trouble}.`];
  }

  metrics(): string {
    return "holdfast_term 4\n";
  }

  async read<T>(look: () => T): Promise<T> {
    this.reads++;
    await this.gate;
    if (this.failure !== undefined) throw this.failure;
    return look();
  }

  peek<T>(look: () => T): T {
    if (this.peekFailure !== undefined) throw this.peekFailure;
    return look();
  }

  termRuns(): readonly TermRun[] {
    return this.runs;
  }

  status(): NodeStatus {
    return {
      id: 2,
      clusterId: 5,
      format: 1,
      role: "leader",
      term: 4,
      leader: 2,
      commit: 7,
      applied: 7,
      lastIndex: 9,
      durable: 8,
      logStart: 3,
      walBytes: 100,
      snapshotIndex: 3,
      snapshotBytes: 50,
      usesPacks: false,
      waitingProposals: 0,
      waitingReads: 0,
      waitingWrites: 0,
      diskWaitMs: 0,
      isDiskFull: false,
      refusedBy: [],
      waitingEntries: 0,
      waitingSnapshots: 0,
      waitingBytes: 0,
      refusedPackets: 0,
      peers: [],
      state: "running",
      upMs: 1234.5,
      traffic: [],
      address: "",
      dir: "",
      unreachable: [],
      outdated: [],
      ...this.statusOverrides,
    };
  }
}
