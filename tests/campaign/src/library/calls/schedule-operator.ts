/**
 * The calls of `cluster.schedules`, and a clock that is hours ahead for a while. Each answer must
 * agree with a state that the record of the schedule had during the call.
 */

import type { ScheduleRecord } from "@holdfast/library";
import { assumes } from "../../exemptions.ts";
import type { Failing } from "../checks/calls.ts";
import type { Check } from "../checks/checks.ts";
import type { ScheduleRuns } from "../checks/schedule-runs.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";

type Seen = ScheduleRecord | undefined;

const WRITING: readonly Failing[] = ["not-done", "unknown"];
const AHEAD_MS = 7_200_000;
/** A record that is further ahead is stuck. */
const SKEW_MS = 60_000;
/** Covers the time of a call, and the small steps that faults give a clock meanwhile. */
const STEPS_MS = 120_000;

export class ScheduleOperator {
  readonly #scene: Scene;
  readonly #schedules: readonly ScheduleRuns[];
  #setsClock: boolean;

  constructor(scene: Scene, schedules: readonly ScheduleRuns[], setsClock: boolean) {
    this.#scene = scene;
    this.#schedules = schedules;
    this.#setsClock = setsClock;
  }

  /** Makes a call now and then, as long as there are faults. */
  async play(program: Program): Promise<void> {
    const { dice } = program;
    for (;;) {
      await program.sleep(dice.between(1000, 15_000));
      if (!this.#mayCall(program)) return;
      const runs = dice.pick(this.#schedules);
      if (this.#setsClock && program.node === 0) await this.#setClock(program, runs);
      else if (dice.chance(45)) await this.#list(program, runs);
      else if (dice.chance(75)) await this.#run(program, runs);
      else await this.#remove(program, runs);
    }
  }

  #mayCall({ isClosing }: Program): boolean {
    return !isClosing && this.#scene.ageMs < this.#scene.world.plan.faultsMs;
  }

  async #list(program: Program, runs: ScheduleRuns): Promise<void> {
    const call = () => program.cluster.schedules.list();
    const check = "schedules.list: shows what is stored";
    const before = program.platform.date();
    await this.#make(program, runs, "list", check, call, (all, seen) => {
      const found = all.find(({ name }) => name === runs.spec.name);
      // A removed schedule is listed without a next time for as long as its run holds the name.
      if (found?.nextAt === null) {
        const isRemovedRun = (one: Seen, at: number): boolean =>
          one?.run?.beganAt === found.run?.beganAt && runs.history[at + 1] === undefined;
        return seen === undefined && found.run !== null && runs.history.some(isRemovedRun);
      }
      if (found === undefined || seen === undefined) return found === seen;
      const latest = Math.max(before, program.platform.date()) + STEPS_MS;
      const isShown = found.aheadMs > 0 || seen.after <= latest + SKEW_MS;
      return isShown && found.runs === seen.runs && found.nextAt === seen.next;
    });
  }

  async #run(program: Program, runs: ScheduleRuns): Promise<void> {
    const call = () => program.cluster.schedules.run(runs.spec.name);
    runs.requests++;
    await this.#make(
      program,
      runs,
      "run",
      "schedules.run: asks for a run",
      call,
      (isFound, seen) => (isFound ? isAsked(seen) : seen === undefined),
    );
  }

  async #remove(program: Program, runs: ScheduleRuns): Promise<void> {
    const call = () => program.cluster.schedules.remove(runs.spec.name);
    const check = "schedules.remove: deletes the record";
    await this.#make(program, runs, "remove", check, call, (_, seen) => seen === undefined);
  }

  /** Happens once. Other checks allow for the furthest that any clock has been ahead. */
  async #setClock(program: Program, runs: ScheduleRuns): Promise<void> {
    const { calm, judge, losses, world } = this.#scene;
    this.#setsClock = false;
    for (const one of this.#schedules) one.hasWrongClock = true;
    for (const stepMs of [AHEAD_MS, -AHEAD_MS]) {
      while (assumes("one-clock-fails-at-a-time", !program.isAwake)) await program.sleep(50);
      program.dateSetAt = this.#scene.now;
      losses.begins("date-jump", program);
      calm.disturb(program);
      program.dateOffsetMs += stepMs;
      for (const one of this.#schedules) one.noteClock(program);
      await program.sleep(program.dice.between(500, 5000));
    }
    if (program.isClosing || world.isOver) return;
    await this.#list(program, runs);
    const call = () => program.cluster.schedules.repair();
    const check = "schedules.repair: leaves none stuck";
    const limit = program.platform.date() + SKEW_MS + STEPS_MS;
    await this.#make(program, runs, "repair", check, call, (names, seen) => {
      if (names.length > 0) judge.situations.add("a stuck schedule is repaired");
      return (seen?.after ?? 0) <= limit;
    });
  }

  async #make<T>(
    program: Program,
    { history, spec }: ScheduleRuns,
    verb: string,
    check: Check,
    call: () => Promise<T>,
    agrees: (answer: T, seen: Seen) => boolean,
  ): Promise<void> {
    const { calls, judge } = this.#scene;
    const from = history.length - 1;
    const text = `schedules.${verb} ${spec.name}`;
    const ending = await calls.make(program, { text, fails: WRITING }, call);
    if (ending.kind !== "ok") return;
    const isRight = history.slice(from).some((seen) => agrees(ending.value, seen));
    judge.expect(check, isRight, program, () => `${text}: ${JSON.stringify(ending.value)}`);
  }
}

/** A run that waits for its next attempt serves the request with that attempt. */
function isAsked(seen: Seen): boolean {
  const { wantedAttempt = 0, attempts = 0 } = seen?.run ?? {};
  return seen?.isRequested === true || wantedAttempt > attempts;
}
