/**
 * The schedule of the recipe `runs`, and the attempts of its task. Three clients are workers, which
 * declare the schedule, and a fourth is the operator.
 */

import type {
  ScheduledRun,
  ScheduleOptions,
  ScheduleStatus,
  ScheduleTimes,
} from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";
import { type Fault, programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

export const NAME = "export";
const FAULTS: readonly Fault[] = ["crash", "pause", "blackhole"];

/** A call of the task. Times are dates, on which all processes agree. */
export interface Attempt {
  readonly host: Host;
  readonly holder: string;
  readonly run: ScheduledRun;
  readonly beganAt: number;
  firedAt?: number;
}

export type Task = (run: ScheduledRun) => unknown;

export class Schedule {
  readonly workers: readonly Host[];
  readonly attempts: Attempt[] = [];
  readonly cluster: ScriptedCluster;

  constructor(cluster: ScriptedCluster) {
    this.cluster = cluster;
    this.workers = cluster.clients.slice(0, -1);
  }

  get operator(): Program {
    return programOf(this.cluster.clients.at(-1));
  }

  get date(): number {
    return this.operator.platform.date();
  }

  /** Starts the worker if it is down. */
  declare(host: Host, times: ScheduleTimes, task: Task, options: ScheduleOptions = {}): void {
    this.cluster.world.start(host);
    const program = programOf(host);
    const noted: Task = (run) => {
      const attempt: Attempt = { host, holder: program.name, run, beganAt: this.date };
      this.cluster.judge.uses("schedules");
      this.cluster.judge.say(program, `begins attempt ${run.attempt} for ${+run.dueAt}`);
      this.attempts.push(attempt);
      run.signal.addEventListener("abort", () => {
        attempt.firedAt = program.platform.date();
      });
      return task(run);
    };
    // No fault lasts as long as this lease, so only the feature under test can free the name.
    program.cluster.schedule(NAME, times, noted, { ttlMs: 600_000, ...options });
  }

  async status(): Promise<ScheduleStatus | undefined> {
    return (await this.operator.cluster.schedules.list(PATIENT))[0];
  }

  /** Waits until the status that the operator sees has this value in this field. */
  async reaches(check: string, field: keyof ScheduleStatus, wanted: unknown): Promise<void> {
    const isReached = async (): Promise<boolean> => (await this.status())?.[field] === wanted;
    await this.cluster.until(check, isReached, () => this.status());
  }

  /** Whether a process holds the name of the schedule. */
  async isHeld(): Promise<boolean> {
    const ask = () =>
      this.operator.cluster.holder(NAME).then(
        (one) => [one],
        () => undefined,
      );
    return (await this.cluster.until("members: recover after the faults", ask))[0] !== undefined;
  }

  /** Asks for a run as soon as the schedule exists. */
  request(): Promise<true> {
    const { schedules } = this.operator.cluster;
    return this.cluster.until("runs: the schedule is stored", () => schedules.run(NAME, PATIENT));
  }

  /** Crashes, pauses or cuts off a worker. Resolves with the function that heals the fault. */
  disable(host: Host, faults: readonly Fault[] = FAULTS): Promise<() => void> {
    return this.cluster.inject(host, this.cluster.dice.pick(faults));
  }

  /** Does the work while one member has a fault. */
  async amidFault(work: () => Promise<unknown>): Promise<void> {
    const { clock, dice, members } = this.cluster;
    const disturb = async (): Promise<void> => {
      await clock.sleep(dice.spreadWhole(1, 2000));
      if (members.length < 3) return;
      const host = dice.pick(members);
      await this.cluster.injectFor(host, dice.pick(FAULTS), dice.spreadWhole(100, 3000));
      // `settle` would also start the workers that the episode has disabled.
      await this.cluster.until("members: recover after the faults", () => host.program?.handle);
    };
    await Promise.all([work(), disturb()]);
  }
}
