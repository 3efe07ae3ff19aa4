/** Applies the checks that concern the whole cluster, and keeps the first failure. */

import { ClusterInvariants, type DurableState } from "@holdfast/explorer";
import {
  type Entry,
  type Index,
  InvariantError,
  type Message,
  type NodeId,
  type Raft,
  type RaftEvent,
  type Term,
} from "@holdfast/raft";
import type { Scheduler } from "@holdfast/virtual";
import type { SimulatedMachine } from "../application.ts";
import { CheckFailed } from "../check-failed.ts";
import { GivenCommands } from "../checks/given-commands.ts";
import { FirstSeen } from "../clients/first-seen.ts";
import type { Failure } from "../outcome.ts";
import { Ballots } from "./ballots.ts";
import type { Names } from "./names.ts";

export class Watch {
  readonly invariants: ClusterInvariants;
  readonly given: GivenCommands = new GivenCommands();
  /** The first failure; it ends the run. */
  failure: Failure | undefined;
  readonly exempted: Record<string, number> = {};
  elections = 0;
  /** Times that a node became leader or stepped down, by node. */
  readonly changes: Map<NodeId, number> = new Map();
  committed = 0;
  /** The state after each index must be equal on all nodes (State Machine Safety, §5.4.3). */
  readonly #states = new FirstSeen();
  readonly #ballots = new Ballots();
  readonly #scheduler: Scheduler;
  readonly #disks: () => readonly DurableState[];
  readonly #rafts: (id: NodeId) => Raft | undefined;
  readonly #failed: () => void;

  constructor(
    names: Names,
    scheduler: Scheduler,
    disks: () => readonly DurableState[],
    servers: () => readonly { readonly raft: Raft | undefined }[],
    failed: () => void,
  ) {
    this.invariants = new ClusterInvariants(names.ids, undefined, (id) => names.placeOf(id));
    this.#scheduler = scheduler;
    this.#disks = disks;
    this.#rafts = (id) => servers()[names.placeOf(id) - 1]?.raft;
    this.#failed = failed;
  }

  /** Runs a check. If it throws, the run fails, but the code under test goes on. */
  guard(node: NodeId, check: () => void): void {
    if (this.failure !== undefined) return;
    try {
      check();
    } catch (error) {
      this.fail(node, error);
    }
  }

  /** Returns `applies`, and counts it. tests/campaign/src/exemptions.ts explains each name. */
  excuses(
    name:
      | "damaged-backlog"
      | "damaged-snapshot"
      | "full-disk"
      | "late-snapshot"
      | "unread-fallback",
    applies: boolean,
  ): boolean {
    if (applies) this.exempted[name] = (this.exempted[name] ?? 0) + 1;
    return applies;
  }

  fail(node: NodeId, error: unknown): void {
    if (this.failure !== undefined) return;
    this.failure = failureOf(error, this.#scheduler.now, node);
    this.#failed();
  }

  /** Runs this after the current event. */
  soon(run: () => void): void {
    this.#scheduler.after(0, run);
  }

  happened(raft: Raft, event: RaftEvent): void {
    if (event.kind === "became-leader" || event.kind === "stepped-down") {
      const { id } = raft.config;
      this.changes.set(id, (this.changes.get(id) ?? 0) + 1);
      if (event.kind === "became-leader") {
        this.elections++;
        this.#ballots.elected(id, event.term, raft.log.members);
      }
    } else if (event.kind === "committed" && event.index > this.committed) {
      this.committed = event.index;
      this.#scheduler.trace.note(event.index);
    }
    this.invariants.happened(raft, event);
  }

  /** A node in `term` has applied `entry`. */
  applied(entry: Entry, term: Term): void {
    this.invariants.applied(entry, term, this.#disks());
  }

  /** A state machine has reached the state after `index`. */
  reached(node: NodeId, index: Index, machine: SimulatedMachine): void {
    const value = machine.stateHash?.(index);
    if (value === undefined) return;
    const first = this.#states.note(index, { value, by: `node ${node}` });
    if (first === undefined) return;
    const message = `At index ${index} node ${node} has ${value}, ${first.by} had ${first.value}`;
    this.fail(node, new CheckFailed("state: replicas differ", message));
  }

  sent(message: Message, disk: DurableState): void {
    const isAck = message.kind === "append-response" || message.kind === "snapshot-response";
    this.#ballots.sent(message);
    this.invariants.left(message, disk, isAck ? this.#rafts(message.to) : undefined);
  }
}

/** An assertion's text, which is constant, names the check. */
function failureOf(error: unknown, at: number, node: NodeId): Failure {
  if (error instanceof CheckFailed) {
    const { check, message } = error;
    return { check, message, at, node: error.node || node, stack: error.stack ?? "" };
  }
  const message = error instanceof Error ? error.message : String(error);
  const stack = error instanceof Error ? (error.stack ?? "") : "";
  const root =
    error instanceof Error && error.cause instanceof InvariantError ? error.cause : error;
  const check = root instanceof Error ? root.message : message;
  return { check, message, at, node, stack };
}
