/** One process of the application, from its start to its end: a member or a client. */

import { setMaxListeners } from "node:events";
import type { ClientPort, ClusterHandle, LeaseOwner, Platform } from "@holdfast/library";
import type { Dice } from "@holdfast/sim";
import { NodeClock, Process, type Random, type Scheduler } from "@holdfast/virtual";
import type { Commands, Queries, State } from "../application.ts";
import type { Costs } from "../overload/plan.ts";
import type { Member } from "./member.ts";

/** The date at which a run begins. */
export const DATE_MS = 1.8e12;

export type Handle = ClusterHandle<State, Commands, Queries>;

export interface ProgramOptions {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly dice: Dice;
  /** Unique in the run, such as `member2.1`. */
  readonly name: string;
  /** The id of a member; 0 for a client. */
  readonly node: number;
  readonly version: number;
  readonly isEdited: boolean;
  readonly driftPpm: number;
  /** Default: it needs no time for its work. */
  readonly costs?: Costs | undefined;
}

export class Program {
  readonly name: string;
  readonly node: number;
  readonly version: number;
  readonly isEdited: boolean;
  readonly driftPpm: number;
  readonly dice: Dice;
  readonly process: Process;
  readonly clock: NodeClock;
  readonly platform: Omit<Platform, "store"> & LeaseOwner;
  /** Undefined until it is open. */
  handle: Handle | undefined;
  member: Member | undefined;
  client: ClientPort | undefined;
  /** Its lease thread, if the run has such threads. It goes on while this one is only blocked. */
  thread: Program | undefined;
  dateOffsetMs: number = DATE_MS;
  /** When an operator has last set its date. */
  dateSetAt: number = Number.NEGATIVE_INFINITY;
  /** Since when nothing has been wrong with this process; Infinity while something is. */
  steadySince: number = Number.POSITIVE_INFINITY;
  /** Until this time it may not have noticed that it stood still. */
  noticesAt = 0;
  /** How often its timers have been late, because it was paused or its steady clock has jumped. */
  stalls = 0;
  /** When `close` was called; Infinity before. */
  closingAt: number = Number.POSITIVE_INFINITY;
  /** That of `close`, unless it is the default. */
  graceMs: number | undefined;
  /** What its tasks and `close` have logged. */
  readonly warnings: string[] = [];
  /** How often its member has skipped entries by installing a snapshot from the leader. */
  snapshotsInstalled = 0;
  /** A client keeps the name of a task that has outlasted `close`. */
  hasStandIn = false;
  /** The handle has ended its work, and closes the port. */
  isLeaving = false;
  readonly #scheduler: Scheduler;
  readonly #costs: Costs | undefined;

  constructor(options: ProgramOptions) {
    const { scheduler, random, driftPpm } = options;
    this.#scheduler = scheduler;
    this.#costs = options.costs;
    this.name = options.name;
    this.node = options.node;
    this.version = options.version;
    this.isEdited = options.isEdited;
    this.driftPpm = driftPpm;
    this.dice = options.dice;
    this.process = new Process(scheduler);
    const skew = { offsetMs: random.below(1e6), driftPpm };
    this.clock = new NodeClock({ scheduler, process: this.process, random, skew });
    const drawLeaseId = (): bigint =>
      BigInt(random.word()) * 2n ** 31n + BigInt(random.word() >>> 1) + 1n;
    this.platform = {
      clock: this.clock,
      date: () => Math.floor(scheduler.now + this.dateOffsetMs),
      createController() {
        const controller = new AbortController();
        setMaxListeners(0, controller.signal);
        return controller;
      },
      drawLeaseId,
      firstLeaseId: drawLeaseId(),
      holder: this.name,
      observe: ({ text, only }) => {
        if (only !== "events") this.warnings.push(text);
      },
    };
  }

  get cluster(): Handle {
    if (this.handle === undefined) throw new Error(`${this.name} isn't open`);
    return this.handle;
  }

  get isClosing(): boolean {
    return this.closingAt !== Number.POSITIVE_INFINITY;
  }

  /** It runs, and has had the time to notice what happened while it didn't. */
  get isAwake(): boolean {
    const { isAlive, isQueueing } = this.process;
    return isAlive && !isQueueing && this.#scheduler.now > this.noticesAt;
  }

  /** Takes the CPU time for a packet or an entry, if the plan has costs. */
  spend(cost: keyof Costs): void {
    this.process.spend(this.#costs?.[cost] ?? 0);
  }

  /** A timer of the application. `clock` has only those of the library, which are counted. */
  after(ms: number, run: () => void): { cancel(): void } {
    return this.#scheduler.after(ms, () => this.process.deliver("timer", run));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }
}
