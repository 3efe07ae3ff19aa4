/**
 * A run of the recipe `mishaps`. The other workloads are correct programs, and no replica may stop
 * under them. Here the right outcome is mostly a refusal or a stop, so each mishap has a short
 * script that knows which one, and a new cluster.
 */

import { Random, type Scheduler } from "@holdfast/virtual";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import { conversion } from "./conversion.ts";
import {
  failingDisk,
  flippedBits,
  fullDisk,
  lostFiles,
  oldCopies,
  unreadableLog,
  wrongSettings,
} from "./directories.ts";
import { badCalls, brokenFraming, ownSnapshots, wrongPrograms } from "./programs.ts";
import { Trio } from "./trio.ts";

const MISHAPS = {
  ...{ conversion, wrongPrograms, badCalls, ownSnapshots, brokenFraming },
  ...{ lostFiles, wrongSettings, oldCopies, flippedBits, unreadableLog, failingDisk, fullDisk },
};

export class Mishaps {
  readonly figures = { operations: { ok: 0, failed: 0, unknown: 0 } };
  readonly #trioFor: (name: string) => Trio;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge) {
    this.#trioFor = (name) => new Trio(plan, scheduler, judge, new Random(plan.seed).fork(name));
  }

  async play(): Promise<void> {
    for (const [name, mishap] of Object.entries(MISHAPS)) {
      const trio = this.#trioFor(name);
      trio.judge.say(undefined, `A new cluster begins, for the mishap ${name}`);
      await mishap(trio);
      for (const host of trio.hosts) trio.crash(host);
      this.figures.operations.ok += trio.acknowledged.length;
    }
  }
}
