/**
 * The priority of each member. It belongs to the process, so the log has nothing of it, and each
 * start begins with the option. Members learn it from the hello, and a later change by a call.
 */

import type { Observe } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import { decodeCapabilities } from "../basics/capabilities.ts";
import { isPriority, PRIORITY_DEFAULT } from "../basics/settings.ts";
import type { MemberMachine } from "../state/member-machine.ts";

/** A priority, and which of two is the later one: hellos and calls may overtake each other. */
export interface Claim {
  readonly priority: number;
  /** The number of the member's start. */
  readonly start: number;
  /** How often it was set since that start. */
  readonly changes: number;
}

type PriorityReplica = Pick<Replica<unknown>, "announce" | "releases" | "startOf" | "coreStatus">;

export class Priorities {
  readonly #replica: PriorityReplica;
  readonly #machine: Pick<MemberMachine, "releaseWith" | "settings">;
  readonly #observe: Observe;
  readonly #told = new Map<NodeId, Claim>();
  #priority: number;
  #changes = 0;

  constructor(replica: PriorityReplica, machine: MemberMachine) {
    this.#replica = replica;
    this.#machine = machine;
    this.#observe = machine.observe;
    this.#priority = machine.settings.priority;
  }

  get own(): Claim {
    const start = this.#replica.startOf(this.#replica.coreStatus().id) ?? 0;
    return { priority: this.#priority, start, changes: this.#changes };
  }

  /** Whether no member is known to have another priority than this one. */
  get areEqual(): boolean {
    const others = [...this.#replica.releases.keys()];
    return others.every((id) => (this.claimOf(id)?.priority ?? this.#priority) === this.#priority);
  }

  /** Undefined for a member that wasn't heard since this one has started. */
  of(id: NodeId): number | undefined {
    return id === this.#replica.coreStatus().id ? this.#priority : this.claimOf(id)?.priority;
  }

  /** The latest that another member has said. */
  claimOf(id: NodeId): Claim | undefined {
    const [release, start] = [this.#replica.releases.get(id), this.#replica.startOf(id)];
    const told = this.#told.get(id);
    if (start === undefined) return told;
    const { priority = PRIORITY_DEFAULT, priorityChanges = 0 } = decodeCapabilities(release) ?? {};
    const greeted = { priority, start, changes: priorityChanges };
    return told !== undefined && isLater(told, greeted) ? told : greeted;
  }

  /** `priority` has passed `isPriority`. */
  set(priority: number): void {
    this.#priority = priority;
    this.#replica.announce(this.#machine.releaseWith(priority, ++this.#changes));
    const option = this.#machine.settings.priority;
    const until = priority === option ? "" : ` until it restarts; its option says ${option}`;
    this.#observe({ kind: "priority", subject: "", text: `has priority ${priority}${until}` });
  }

  /** Both come from the network, and may be any value. False unless `id` is a known member. */
  note(id: unknown, claim: unknown): boolean {
    if (typeof id !== "number" || !this.#replica.releases.has(id) || !isClaim(claim)) return false;
    const known = this.claimOf(id);
    if (known === undefined || isLater(claim, known)) this.#told.set(id, claim);
    return true;
  }
}

function isLater(one: Claim, other: Claim): boolean {
  return one.start === other.start ? one.changes > other.changes : one.start > other.start;
}

function isClaim(value: unknown): value is Claim {
  const { priority, start, changes } = Object(value) as Partial<Claim>;
  return isPriority(priority) && Number.isSafeInteger(start) && Number.isSafeInteger(changes);
}
