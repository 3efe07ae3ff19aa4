/** Three workers that declare one schedule. One of them is the host, which runs the member. */

import type { ScheduledRun, ScheduleOptions } from "@holdfast/library";
import type { Attempt, Schedule } from "../runs/schedule.ts";
import type { Sharing } from "../runs/sharing.ts";
import type { Program } from "../world/program.ts";
import { programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

export const EVERY_MS = 2000;

export class Service {
  readonly schedule: Schedule;
  readonly sharing: Sharing;
  readonly cluster: ScriptedCluster;
  host: Host;
  /** The task of all workers. */
  task: (program: Program, run: ScheduledRun) => unknown = () => {};
  #options: ScheduleOptions = {};
  /** All processes that have declared the schedule. */
  readonly #programs = new Set<Program>();

  constructor(schedule: Schedule, sharing: Sharing) {
    this.schedule = schedule;
    this.sharing = sharing;
    this.cluster = schedule.cluster;
    this.host = this.cluster.dice.pick(schedule.workers);
    sharing.moveTo(programOf(this.host));
  }

  get others(): readonly Host[] {
    return this.schedule.workers.filter((one) => one !== this.host);
  }

  /** The warnings of all workers that match, also of those that have ended. */
  warnings(pattern: RegExp): readonly string[] {
    const all = [...this.#programs].flatMap(({ warnings }) => warnings);
    return all.filter((line) => pattern.test(line));
  }

  /** Declares the schedule in the host, and after its first run in the other workers. */
  async start(options: ScheduleOptions): Promise<void> {
    this.#options = options;
    this.declare(this.host);
    await this.next();
    for (const one of this.others) this.declare(one);
    await this.cluster.clock.sleep(500);
  }

  /** Starts the worker if it is down. */
  declare(host: Host): void {
    this.cluster.world.start(host);
    const program = programOf(host);
    this.#programs.add(program);
    const task = (run: ScheduledRun): unknown => this.task(program, run);
    this.schedule.declare(host, { everyMs: EVERY_MS }, task, this.#options);
    this.sharing.reconnect();
  }

  /** Ends a worker, and starts another in its place. */
  async replace(host: Host, end: "close" | "crash"): Promise<void> {
    await this.cluster.inject(host, end);
    this.declare(host);
  }

  /** Resolves soon after the next attempt has begun. */
  next(): Promise<Attempt> {
    const { attempts } = this.schedule;
    const { length } = attempts;
    return this.cluster.until("the schedule goes on", () => attempts[length]);
  }
}
