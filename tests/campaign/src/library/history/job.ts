/** The job of the recipe `history`. It notes what each call of its task has done. */

import type { ScheduledRun } from "@holdfast/library";
import { type Attempt, NAME, type Schedule } from "../runs/schedule.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

/** A call of the task, and how it has ended. */
export interface Call extends Attempt {
  readonly dueAt: number;
  hasReturned?: true;
  error?: string;
  /** It has ended, or a fault or an operator may have taken its lock. */
  mayOverlap?: true;
}

const TTL_MS = 5000;
const POLL_MS = 20;
/** With more, rows could leave the history while its reader waits for a member. */
const UNREAD_MAX = 12;

export class Job {
  readonly name: string = NAME;
  readonly everyMs: number;
  readonly missed: "latest" | "all" | "none";
  readonly calls: Call[] = [];
  /** While this is set, no task ends except by its signal. */
  isHeld = false;
  /** How many calls there were when the last successful read of the history began. */
  callsRead = 0;
  /** Is told of each call before the task works. */
  onCall: (call: Call) => void = () => {};
  readonly #schedule: Schedule;
  readonly #attempts: number;
  readonly #failsPercent: number;
  #isDisturbed = false;

  constructor(schedule: Schedule) {
    const { dice, world } = schedule.cluster;
    this.#schedule = schedule;
    this.everyMs = dice.between(700, 2500);
    // Consecutive seeds go through all of them.
    this.missed = (["latest", "all", "none"] as const)[Number(world.plan.seed) % 3] ?? "all";
    this.#attempts = dice.pick([1, 1, 2]);
    this.#failsPercent = dice.pick([15, 40]);
  }

  declare(host: Host): void {
    const { everyMs, missed } = this;
    const options = { missed, attempts: this.#attempts, retryMs: 100, ttlMs: TTL_MS };
    this.#schedule.declare(host, { everyMs }, (run) => this.#task(run), options);
  }

  /** Call it before and after whatever may take the lock from a task. */
  disturb(): void {
    this.#isDisturbed = !this.#isDisturbed;
    this.mayLoseLock();
  }

  mayLoseLock(): void {
    for (const call of this.calls) call.mayOverlap = true;
  }

  async #task(run: ScheduledRun): Promise<void> {
    const { cluster, attempts } = this.#schedule;
    const attempt = attempts.at(-1) as Attempt;
    const program = programOf(attempt.host);
    const call: Call = { ...attempt, dueAt: +run.dueAt };
    const working = this.calls.filter((one) => !one.mayOverlap).map((one) => one.dueAt);
    cluster.equal("retry: no run overlaps another", working, []);
    if (this.#isDisturbed) call.mayOverlap = true;
    this.calls.push(call);
    this.onCall(call);
    const { dice } = program;
    await program.sleep(dice.chance(7) ? 3 * this.everyMs : dice.spreadWhole(1, 200));
    const mustWait = (): boolean => this.isHeld || this.calls.length > this.callsRead + UNREAD_MAX;
    while (mustWait() && !run.signal.aborted) await program.sleep(POLL_MS);
    call.mayOverlap = true;
    run.signal.throwIfAborted();
    if (dice.chance(this.#failsPercent)) {
      call.error = `Call ${this.calls.indexOf(call)} fails`;
      throw new Error(call.error);
    }
    call.hasReturned = true;
  }
}
