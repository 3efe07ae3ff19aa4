/**
 * A schedule whose rule changes with each deployment. No two rules share a time, so a due time
 * must not be older than the first process that had its rule.
 */

import type { ScheduledRun } from "@holdfast/library";
import type { Claim } from "../checks/holders.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";

const EVERY_MS = 6000;
const RULES = 6;
/** A process that starts this much later has the next rule. */
const DEPLOYMENT_MS = 3000;
/** A record may be ahead of a clock by a minute before it counts as stuck. */
const SKEW_MS = 60_000;

export class ChangingSchedule {
  readonly #scene: Scene;
  readonly #name: string;
  readonly #missed: "latest" | "all";
  /** The processes that have had each rule, with the time of their call. */
  readonly #callers = new Map<number, Map<Program, number>>();
  /** The least that the clock of each process has been ahead. */
  readonly #offsets = new Map<Program, number>();

  constructor(scene: Scene, name: string, missed: "latest" | "all") {
    this.#scene = scene;
    this.#name = name;
    this.#missed = missed;
  }

  async play(program: Program): Promise<void> {
    const scene = this.#scene;
    const { judge } = scene;
    const name = this.#name;
    const shiftMs = (Math.floor(scene.ageMs / DEPLOYMENT_MS) % RULES) * (EVERY_MS / RULES);
    const callers = this.#callers.get(shiftMs) ?? new Map<Program, number>();
    this.#callers.set(shiftMs, callers.set(program, scene.now));
    const nextRun = (after: Date): Date => {
      this.#leastOffsetOf(program);
      const isNear = +after <= program.platform.date() + SKEW_MS + EVERY_MS;
      judge.expect("schedule: asks its rule about the present", isNear, program, () => `${+after}`);
      return new Date(+after - ((+after - shiftMs) % EVERY_MS) + EVERY_MS);
    };
    const task = ({ dueAt, attempt }: ScheduledRun): void => {
      // A later attempt may be for the time of another rule.
      const isNew = attempt > 1 || [...callers].some((call) => +dueAt > this.#dateOf(...call));
      const detail = (): string => `${name}: ${+dueAt}`;
      judge.expect("schedule: a new rule doesn't run for the past", isNew, program, detail);
    };
    scene.ticks.add(() => this.#leastOffsetOf(program));
    const signal = scene.loopSignal(program, true);
    const check = "schedule: one run at a time";
    const claim: Claim = { program, name, permits: 1, check, given: signal, isTask: true };
    program.cluster.schedule(name, { nextRun }, task, {
      missed: this.#missed,
      ttlMs: 5000,
      signal,
    });
    await scene.holders.claiming(claim, () => new Promise(() => {}));
  }

  /** The date of a call, by the clock of its process at the time or after a step back. */
  #dateOf(program: Program, calledAt: number): number {
    return Math.floor(calledAt + this.#leastOffsetOf(program));
  }

  #leastOffsetOf(program: Program): number {
    const least = Math.min(
      this.#offsets.get(program) ?? Number.POSITIVE_INFINITY,
      program.dateOffsetMs,
    );
    this.#offsets.set(program, least);
    return least;
  }
}
