/** The disks of the pods of one run, the ways in which they lose power, and the rare paths. */

import { Dice } from "@holdfast/sim";
import { type Process, Random, type Scheduler, type SimDisk } from "@holdfast/virtual";
import type { Judge } from "../library/checks/judge.ts";
import { type RaftHooks, RaftWatch } from "../members/raft-watch.ts";
import { atOperation, type Realism, rarePaths, setDiskTimes } from "../members/realism.ts";

/** A crash waits at most this long for an idle member to use its disk. */
const AIM_MS = 2500;

/** What the plans of both worlds of pods have in common. */
export interface PodsPlan {
  readonly seed: string;
  readonly realism?: Realism;
  /** Each option of `open` that the plan doesn't name has its default. */
  readonly hasDefaults?: boolean;
}

/** Only one seed in eleven has them, as real heartbeats and waits take much more CPU time. */
export function drawsDefaults(seed: number): boolean {
  return seed % 11 === 4;
}

export class Hardware {
  readonly hasDefaults: boolean;
  /** Plans that were saved by version 0.5 have none. */
  readonly realism: Realism | undefined;
  /** For `decideMaybe`. */
  readonly decide: ((point: string) => boolean) | undefined;
  readonly #scheduler: Scheduler;
  readonly #judge: Judge<string>;
  readonly #dice: Dice;
  readonly #raftWatch = new RaftWatch();
  #isDisturbing = false;

  constructor(
    { seed, realism, hasDefaults = false }: PodsPlan,
    scheduler: Scheduler,
    judge: Judge<string>,
  ) {
    this.hasDefaults = hasDefaults;
    if (hasDefaults) judge.uses("default options");
    this.realism = realism;
    this.#scheduler = scheduler;
    this.#judge = judge;
    this.#dice = new Dice(new Random(seed).fork("hardware"));
    const onTaken = (): void => judge.uses("maybe points");
    this.decide = realism && rarePaths(seed, realism, () => this.#isDisturbing, onTaken);
  }

  /** Whether all members take the rare paths that act like faults, such as losing a packet. */
  get isDisturbing(): boolean {
    return this.#isDisturbing;
  }

  /** Half of the periods with faults leave the other members alone, which must then be served. */
  setFaulty(isFaulty: boolean): void {
    this.#isDisturbing = isFaulty && this.realism !== undefined && this.#dice.chance(50);
  }

  /** The disk as a new process finds it. Mostly, the power has failed since the last process. */
  mount(last: SimDisk, process: Process): SimDisk {
    if (this.realism === undefined) return last.kill({ process });
    const isTorn = last.names().length > 0 && this.#dice.chance(80);
    const disk = isTorn ? last.crash({ keep: "some" }, { process }) : last.kill({ process });
    setDiskTimes(disk, this.realism);
    this.#judge.uses("timed syncs");
    if (isTorn) this.#judge.uses("torn writes");
    return disk;
  }

  /** Applies Raft's checkers to the process that has mounted this disk. */
  watch(disk: SimDisk): RaftHooks {
    return this.#raftWatch.attach(disk, (error) => this.#judge.threw(error));
  }

  /** Resolves at a bad moment for a crash. */
  aimAt(disk: SimDisk): Promise<void> {
    if (this.realism === undefined) return Promise.resolve();
    const late = new Promise<void>((resolve) => this.#scheduler.after(AIM_MS, resolve));
    return Promise.race([atOperation(disk, this.#scheduler, this.#dice), late]);
  }
}
