/** A run of the recipe `runs`: one thing that goes wrong with the runs of a schedule. */

import { PATIENT, type Setting } from "../checks/checker.ts";
import { ScriptedCluster } from "../world/scripted-cluster.ts";
import { cancellation, failures, timeLimit } from "./attempts.ts";
import { besideHost } from "./beside-host.ts";
import { olderVersion, secondRollout } from "./releases.ts";
import { Schedule } from "./schedule.ts";
import { Sharing } from "./sharing.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [olderVersion, failures, timeLimit, cancellation, secondRollout, besideHost];

export async function playRuns(setting: Setting): Promise<void> {
  const sharing = new Sharing();
  const cluster = new ScriptedCluster(setting, {
    coworkerOf: (program) => sharing.join(program),
    hasLeaseThreads: true,
  });
  const { world } = cluster;
  await cluster.settle();
  await Promise.all(world.programs.map((one) => one.cluster.kv.put("ready", "", PATIENT)));
  const episode = EPISODES[Number(world.plan.seed) % EPISODES.length] ?? besideHost;
  await episode(new Schedule(cluster), sharing);
  world.end();
}
