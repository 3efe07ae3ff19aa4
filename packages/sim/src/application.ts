/** What runs on a simulated cluster: a state machine on each server, and a workload for clients. */

import type { Index, NodeId } from "@holdfast/raft";
import type { Disk, Machine, PackingMachine } from "@holdfast/replica";
import type { Scheduler, SimDisk } from "@holdfast/virtual";
import type { CheckFailed } from "./check-failed.ts";
import type { Workload } from "./clients/clients.ts";
import type { Settings } from "./plan/settings.ts";

export interface SimulatedMachine extends Machine<unknown>, PackingMachine {
  /**
   * Hash of the state after `index`, a safe integer. If present, it is compared across all replicas
   * after each index. Undefined if the state is already newer.
   */
  stateHash?(index: Index): number | undefined;
  /** Whether the pack with this name may stay on disk although no checkpoint lists it. */
  needsPack?(name: string): boolean;
}

/** The run that an application belongs to. */
export interface Run {
  readonly plan: Settings;
  readonly scheduler: Scheduler;
  /** Whether a process takes part on this node. */
  isUp(node: NodeId): boolean;
  /** Ends the run with this failure. */
  fail(error: CheckFailed): void;
}

export interface Application {
  /**
   * Creates the machine for a process that starts on `node`. `before` is the machine of the process
   * before, for what it has on disk; undefined in a new or replaced directory.
   */
  machine(node: NodeId, run: Run, before: SimulatedMachine | undefined): SimulatedMachine;
  /** What the process that starts on `node` sees of its disk. Default: the disk as it is. */
  diskOf?(node: NodeId, run: Run, disk: SimDisk): Disk;
  /** Creates the workload of the clients. */
  workload(run: Run): Workload;
  /** Whether a machine threw this on purpose: the server restarts, and the run doesn't fail. */
  isExpectedError?(error: Error): boolean;
}
