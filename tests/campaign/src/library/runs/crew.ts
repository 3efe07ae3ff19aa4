/**
 * The cluster of the recipe `runs`. Three clients are workers, which declare one schedule, and a
 * fourth is the operator. An episode decides when faults come, so that it knows what must follow.
 */

import type {
  ScheduledRun,
  ScheduleOptions,
  ScheduleStatus,
  ScheduleTimes,
} from "@holdfast/cluster";
import type { Dice } from "@holdfast/sim/internal";
import type { Scheduler } from "@holdfast/virtual";
import type { Judge } from "../checks/judge.ts";
import { PATIENT, programOf } from "../operators/site.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { type Host, World } from "../world/world.ts";

export const NAME = "export";

/** A call of the task. Times are dates, on which all processes agree. */
export interface Attempt {
  readonly host: Host;
  readonly holder: string;
  readonly run: ScheduledRun;
  readonly beganAt: number;
  firedAt?: number;
}

export type Task = (run: ScheduledRun) => unknown;

export class Crew {
  readonly world: World;
  readonly dice: Dice;
  readonly workers: readonly Host[];
  readonly attempts: Attempt[] = [];
  readonly faults: Record<string, number> = {};
  readonly #judge: Judge<string>;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge<string>) {
    this.#judge = judge;
    this.world = new World(plan, scheduler, {
      stopped: (_, error) => this.expect("members: none stops", false, `${error}`),
    });
    this.dice = this.world.dice.fork("runs");
    this.workers = this.world.hosts.slice(plan.members, -1);
  }

  get operator(): Program {
    return programOf(this.world.hosts.at(-1));
  }

  get date(): number {
    return this.operator.platform.date();
  }

  /** Starts the worker if it is down. */
  declare(host: Host, times: ScheduleTimes, task: Task, options: ScheduleOptions = {}): void {
    this.world.start(host);
    const program = programOf(host);
    const noted: Task = (run) => {
      const attempt: Attempt = { host, holder: program.name, run, beganAt: this.date };
      this.#judge.uses("schedules");
      this.#judge.say(program, `begins attempt ${run.attempt} for ${+run.dueAt}`);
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

  /** Whether a process holds the name of the schedule. */
  async isHeld(): Promise<boolean> {
    const ask = () =>
      this.operator.cluster.holder(NAME).then(
        (one) => [one],
        () => undefined,
      );
    return (await this.until("members: recover after the faults", ask))[0] !== undefined;
  }

  /** Asks for a run as soon as the schedule exists. */
  request(): Promise<true> {
    const { schedules } = this.operator.cluster;
    return this.until("runs: the schedule is stored", () => schedules.run(NAME, PATIENT));
  }

  /** Crashes, pauses or cuts off a process. Returns what ends the fault. */
  disable(host: Host, kinds: readonly string[] = ["crash", "pause", "partition"]): () => void {
    const { world, dice } = this;
    const [program, fault] = [programOf(host), dice.pick(kinds)];
    this.#judge.say(program, `fault: ${fault}`);
    this.faults[fault] = (this.faults[fault] ?? 0) + 1;
    if (fault === "crash") {
      world.kill(host, dice.pick(["all", "some"]));
      return () => world.start(host);
    }
    if (fault === "pause") {
      program.process.pause();
      return () => program.process.resume();
    }
    host.cuts++;
    if (host.node > 0) world.network.isolate(host.node);
    else for (const connection of world.connectionsOf(program)) connection.stall();
    return () => {
      host.cuts--;
      if (host.node > 0) world.network.heal();
    };
  }

  /** Does the work while one member has a fault. */
  async amidFault<T>(work: () => Promise<T>): Promise<T> {
    const { clock, hosts, plan } = this.world;
    const fault = async (): Promise<void> => {
      await clock.sleep(this.dice.spreadWhole(1, 2000));
      if (plan.members < 3) return;
      const host = this.dice.pick(hosts.slice(0, plan.members));
      const end = this.disable(host);
      await clock.sleep(this.dice.spreadWhole(100, 3000));
      end();
      await this.until(
        "members: recover after the faults",
        () => host.program?.handle !== undefined,
      );
    };
    return (await Promise.all([work(), fault()]))[0];
  }

  /** Polls until `find` has a result. After a minute the check fails, which ends the run. */
  async until<T>(check: string, find: () => T): Promise<Exclude<Awaited<T>, false | undefined>> {
    for (const limit = this.date + PATIENT.timeoutMs; this.date < limit; ) {
      const found = await find();
      if (found !== undefined && found !== false) {
        this.expect(check, true, "");
        return found as Exclude<Awaited<T>, false | undefined>;
      }
      await this.world.clock.sleep(200);
    }
    this.expect(check, false, await this.status());
    return new Promise(() => {});
  }

  expect(check: string, isKept: boolean, detail: unknown): void {
    this.#judge.expect(check, isKept, undefined, () => JSON.stringify(detail));
  }
}
