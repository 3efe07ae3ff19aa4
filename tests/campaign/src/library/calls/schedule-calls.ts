/** Tasks that every process starts once and leaves running: schedules, and that of a leader. */

import type { Lease, ScheduledRun } from "@holdfast/library";
import type { Claim } from "../checks/holders.ts";
import { FAILURE, ScheduleRuns } from "../checks/schedule-runs.ts";
import { effectOf, hideReadsOfSome } from "../checks/signal-effect.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { ChangingSchedule } from "./changing-schedule.ts";
import { mayOutlastClose } from "./late-task.ts";
import { work } from "./lease-calls.ts";
import { ScheduleOperator } from "./schedule-operator.ts";

const TTL_MS = 5000;
/** The pauses of `lead` grow until they last from this to twice this. */
const PAUSE_MS = 30_000;

export class ScheduleCalls {
  readonly #scene: Scene;
  readonly #schedules: readonly ScheduleRuns[];
  readonly #operator: ScheduleOperator;
  readonly #changing: ChangingSchedule | undefined;

  constructor(scene: Scene) {
    const { world, truth } = scene;
    const dice = world.dice.fork("schedules");
    this.#scene = scene;
    this.#schedules = Array.from({ length: world.plan.schedules ?? 0 }, (_, nth) => {
      return new ScheduleRuns(scene, {
        // The store may have the records of an earlier era.
        name: `sweep-${world.origin?.era ?? 0}-${nth}`,
        everyMs: dice.spreadWhole(600, 8000),
        missed: dice.pick(["latest", "latest", "all", "none"] as const),
        attempts: dice.between(1, 3),
        retryMs: dice.between(100, 1500),
      });
    });
    // The recipe has more than one. Other plans have them only beside their own calls.
    const isRecipe = this.#schedules.length > 1;
    this.#operator = new ScheduleOperator(scene, this.#schedules, isRecipe && dice.chance(30));
    const [name, missed] = [
      `report-${world.origin?.era ?? 0}`,
      dice.pick(["latest", "all"] as const),
    ];
    this.#changing = isRecipe ? new ChangingSchedule(scene, name, missed) : undefined;
    const { onChange } = truth;
    truth.onChange = (change) => {
      onChange(change);
      for (const runs of this.#schedules) runs.changed(change);
    };
    for (const runs of this.#schedules) {
      scene.ticks.add(() => runs.tick());
      scene.finally.push(() => this.#checkKeys(runs));
    }
  }

  begin(program: Program): void {
    const { judge } = this.#scene;
    if (this.#schedules.length === 0) return;
    for (const runs of this.#schedules) judge.spawn(this.#schedule(program, runs));
    judge.spawn(this.#operator.play(program));
    if (this.#changing !== undefined) judge.spawn(this.#changing.play(program));
    if (program.dice.chance(30)) judge.spawn(this.#lead(program));
  }

  async #schedule(program: Program, runs: ScheduleRuns): Promise<void> {
    const scene = this.#scene;
    const { name, everyMs, ...policy } = runs.spec;
    const signal = scene.loopSignal(program, program.dice.chance(80));
    const check = "schedule: one run at a time";
    const claim: Claim = { program, name, permits: 1, check, given: signal, isTask: true };
    const nextRun = (after: Date): Date => new Date(+after - (+after % everyMs) + everyMs);
    const times = program.dice.chance(50) ? { everyMs } : { nextRun };
    const task = (run: ScheduledRun): Promise<void> => this.#task(claim, runs, run);
    runs.called(program);
    signal.addEventListener("abort", () => runs.resigned.add(program));
    program.cluster.schedule(name, times, task, { ...policy, ttlMs: TTL_MS, signal });
    // The claim lasts as long as the process.
    await scene.holders.claiming(claim, () => new Promise(() => {}));
  }

  async #task(claim: Claim, runs: ScheduleRuns, lease: ScheduledRun): Promise<void> {
    const { program } = claim;
    this.#scene.judge.uses("schedules");
    const run = runs.began(program, lease.token, lease.dueAt.getTime());
    hideReadsOfSome(lease);
    await mayOutlastClose(this.#scene, await work(this.#scene, claim, lease));
    if (run === undefined) return;
    if (lease.signal.aborted && program.dice.chance(50)) throw lease.signal.reason;
    if (program.dice.chance(70)) return runs.returned(program, run, effectOf(lease, lease.signal));
    run.throws++;
    run.threwAt.set(lease.token, program.platform.date());
    throw new Error(FAILURE);
  }

  /** Its task obeys the signal by throwing, as `fetch` does. It also fails. */
  async #lead(program: Program): Promise<void> {
    const scene = this.#scene;
    const [name, signal] = ["poller", scene.loopSignal(program)];
    const check = "lead: one leader at a time";
    const claim: Claim = { program, name, permits: 1, check, given: signal, isTask: true };
    const { dice, platform } = program;
    const retry = dice.chance(60) ? { retryMs: dice.between(50, 1500) } : undefined;
    let [failures, dueAt] = [0, Number.NEGATIVE_INFINITY];
    const task = async (term: Lease): Promise<void> => {
      const beganAt = platform.clock.now();
      const early = (): string => `${dueAt - beganAt} ms early after ${failures} failures`;
      scene.judge.expect("lead: pauses after a failure", beganAt >= dueAt - 1, program, early);
      await work(scene, claim, term);
      const now = platform.clock.now();
      if (now >= beganAt + 2 * PAUSE_MS) failures = 0;
      term.signal.throwIfAborted();
      if (dice.chance(60)) {
        dueAt = now + Math.min((retry?.retryMs ?? 1000) * 2 ** failures++, PAUSE_MS);
        throw new Error(FAILURE);
      }
      failures = 0;
    };
    const spec = { text: `lead ${name}`, fails: [], timeoutMs: Number.POSITIVE_INFINITY, signal };
    const call = (): Promise<void> =>
      program.cluster.lead(name, task, { ttlMs: TTL_MS, signal, ...retry });
    await scene.holders.claiming(claim, () => scene.calls.make(program, spec, call));
    const isAsked = signal.aborted || program.isClosing;
    scene.judge.expect("lead: only its signal and close end it", isAsked, program, () => name);
  }

  /** Besides the keys that go with the leases in its queue. */
  #checkKeys({ spec: { name } }: ScheduleRuns): void {
    const { truth, holders, judge } = this.#scene;
    const queued = holders.queues.of(name).keys.map(({ lease }) => lease);
    const keys = [...truth.keys.values()].filter(
      (change) => change.key.includes(name) && !queued.includes(change.lease),
    );
    const leases = new Set(
      truth.changes.flatMap((one) => (one.key === keys[0]?.key && one.value ? [one.lease] : [])),
    );
    const detail = (): string => `${name} has ${keys.length} keys, and had ${leases.size} leases`;
    judge.expect(
      "schedule: keeps one key",
      keys.length <= 1 && leases.size <= 1,
      undefined,
      detail,
    );
  }
}
