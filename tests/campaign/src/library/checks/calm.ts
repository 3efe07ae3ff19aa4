/**
 * Tells since when all has been well for a process. Safety is checked always, but progress can be
 * demanded only then.
 */

import type { ReplicaStatus } from "@holdfast/replica";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { Position, Truth } from "./truth.ts";

export const TICK_MS = 250;
/** Time for retries that had backed off. */
const SETTLE_MS = 2500;
/** While all is well, a change reaches every process within this time. */
export const LAG_MS = 1500;
const NEVER = Number.POSITIVE_INFINITY;

/** A moment by the time in which the cluster was led. */
export interface LedMoment {
  readonly ledMs: number;
  readonly elections: number;
}

export class Calm {
  /** Faults of members and their network that are in effect. */
  faults = 0;
  /** How long the cluster has been whole and led, and how many leaders it has had. */
  ledMs = 0;
  elections = 0;
  electedAt = 0;
  readonly #world: World;
  readonly #truth: Truth;
  /** The last ticks, back to `LAG_MS` ago. */
  readonly #past: (Position & { readonly index: number })[] = [];
  #steadySince = NEVER;

  constructor(world: World, truth: Truth) {
    this.#world = world;
    this.#truth = truth;
  }

  get moment(): LedMoment {
    return { ledMs: this.ledMs, elections: this.elections };
  }

  /** What had happened `LAG_MS` ago. */
  get past(): Position {
    return this.#past[0] ?? { lines: 0, revision: 0 };
  }

  /** Whether all has been well for this process from `sinceMs` until now. */
  isSince(program: Program, sinceMs: number): boolean {
    const wasSteady = Math.max(this.#steadySince, program.steadySince) + SETTLE_MS <= sinceMs;
    // A dispute may have begun since the last tick.
    return wasSteady && this.#isServing;
  }

  isFor(program: Program, ms: number): boolean {
    return this.isSince(program, this.#world.scheduler.now - ms);
  }

  /** Something happens to this process, or to the cluster. */
  disturb(program?: Program): void {
    if (program !== undefined) program.steadySince = NEVER;
    if (program === undefined || program.node > 0) this.#steadySince = NEVER;
  }

  tick(): void {
    const { programs, scheduler, plan } = this.#world;
    const { now } = scheduler;
    this.#past.push({ ...this.#truth.position, index: this.#truth.index });
    if (this.#past.length > LAG_MS / TICK_MS + 1) this.#past.shift();
    const replicas = programs.flatMap(({ member, isLeaving }) =>
      isLeaving ? [] : (member?.parts?.replica ?? []),
    );
    const statuses = replicas.map((replica) => replica.status());
    const leader = statuses.find(({ role }) => role === "leader");
    const isWhole =
      replicas.length === plan.members &&
      replicas.every(({ members }) => members.voters.length === plan.members);
    const isLed = isWhole && this.faults === 0 && leader !== undefined;
    const isSteady = isLed && this.#isServing && this.#isFollowed(leader, statuses);
    if (isSteady) this.ledMs += TICK_MS;
    this.#steadySince = isSteady ? Math.min(this.#steadySince, now) : NEVER;
    for (const program of programs) {
      const isWell =
        program.isAwake && !program.isLeaving && (program.node > 0 || this.#isConnected(program));
      program.steadySince = isWell ? Math.min(program.steadySince, now) : NEVER;
    }
  }

  get #isServing(): boolean {
    return this.#world.programs.every(({ member }) => member?.isHalted !== true);
  }

  #isFollowed({ id, term }: ReplicaStatus, statuses: readonly ReplicaStatus[]): boolean {
    const index = this.#past.at(-3)?.index ?? 0;
    return statuses.every((one) => one.leader === id && one.term === term && one.applied >= index);
  }

  #isConnected(program: Program): boolean {
    const open = this.#world.connectionsOf(program).filter((one) => one.isOpenAtClient);
    return program.client?.member !== undefined && !open.some((one) => one.isStalled);
  }
}
