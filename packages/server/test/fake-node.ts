/** A node without a cluster. Applies commands at once, or fails with a given error. */

import type { Command, CommandResponse } from "@holdfast/kv";
import type { Applied, CallOptions, Signal, TermRun } from "@holdfast/replica";
import { EventLog } from "holdfast/internal";
import type { ReplicatedNode, ReplicatedStatus } from "../src/service/node-port.ts";
import type { ServedStore } from "../src/service/served-store.ts";

export class FakeNode implements ReplicatedNode<CommandResponse> {
  readonly machine: ServedStore;
  /** Overrides fields of `status`. */
  statusOverrides: Partial<ReplicatedStatus> = {};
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

  constructor(machine: ServedStore) {
    this.machine = machine;
  }

  async propose(command: Uint8Array, options: CallOptions): Promise<Applied<CommandResponse>> {
    this.proposals++;
    this.signals.push(options.signal);
    await this.gate;
    if (this.failure !== undefined) throw this.failure;
    const at = { index: this.proposals, term: 4, time: this.logTimeMs };
    return { result: await this.machine.machine.apply(command, at), index: at.index, term: 4 };
  }

  /** Changes the store without a client. */
  apply(command: Command): void {
    const { store } = this.machine;
    for (let done = store.apply(command, this.logTimeMs); done === undefined; )
      done = store.resume();
  }

  explain(): readonly string[] {
    const { trouble } = this.status();
    return trouble === undefined ? [] : [`Node 2 ${trouble}.`];
  }

  metrics(): string {
    return "holdfast_term 4\n";
  }

  async ask<T>(look: () => T): Promise<T> {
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

  status(): ReplicatedStatus {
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
      ...this.statusOverrides,
    };
  }

  async close(): Promise<void> {
    await this.gate;
  }
}
