/**
 * A run of the recipe `mishaps`. The other workloads are correct programs, and no replica may stop
 * under them. Here the right outcome is mostly a refusal or a stop, so each mishap has a short
 * script that knows which one, and a new cluster.
 */

import { Random } from "@holdfast/virtual";
import type { Setting } from "../checks/checker.ts";
import { BareReplicas } from "./bare-replicas.ts";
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

const MISHAPS = {
  ...{ conversion, wrongPrograms, badCalls, ownSnapshots, brokenFraming },
  ...{ lostFiles, wrongSettings, oldCopies, flippedBits, unreadableLog, failingDisk, fullDisk },
};

export async function playMishaps(setting: Setting): Promise<void> {
  const operations = { ok: 0, failed: 0, unknown: 0 };
  setting.figures.operations = operations;
  for (const [name, mishap] of Object.entries(MISHAPS)) {
    const replicas = new BareReplicas(setting, new Random(setting.plan.seed).fork(name));
    replicas.judge.say(undefined, `A new cluster begins, for the mishap ${name}`);
    await mishap(replicas);
    for (const host of replicas.hosts) replicas.crash(host);
    operations.ok += replicas.acknowledged.length;
  }
}
