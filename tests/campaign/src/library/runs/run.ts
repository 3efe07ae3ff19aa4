/** A run of the recipe `runs`: one thing that goes wrong with the runs of a schedule. */

import { PATIENT, type Setting } from "../checks/checker.ts";
import { ScriptedCluster } from "../world/scripted-cluster.ts";
import { cancellation, failures, timeLimit } from "./attempts.ts";
import { olderVersion, secondRollout } from "./releases.ts";
import { Schedule } from "./schedule.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [olderVersion, failures, timeLimit, cancellation, secondRollout];

export async function playRuns(setting: Setting): Promise<void> {
  const cluster = new ScriptedCluster(setting);
  const { world } = cluster;
  await cluster.settle();
  await Promise.all(world.programs.map((one) => one.cluster.kv.put("ready", "", PATIENT)));
  await (EPISODES[Number(world.plan.seed) % EPISODES.length] ?? failures)(new Schedule(cluster));
  world.end();
}
