/** A run of the recipe `blocks`: processes block their event loops while they hold names. */

import { PATIENT, type Setting } from "../checks/checker.ts";
import { Schedule } from "../runs/schedule.ts";
import { Sharing } from "../runs/sharing.ts";
import { ScriptedCluster } from "../world/scripted-cluster.ts";
import { keepsNames, losesNames } from "./holders.ts";
import { endlessBlock, runsEnd, unprotected } from "./limits.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [endlessBlock, keepsNames, losesNames, unprotected, runsEnd, keepsNames];

export async function playBlocks(setting: Setting): Promise<void> {
  const sharing = new Sharing();
  const cluster = new ScriptedCluster(setting, {
    hasLeaseThreads: true,
    coworkerOf: (program) => sharing.join(program),
  });
  const { world } = cluster;
  await cluster.settle();
  await Promise.all(world.programs.map((one) => one.cluster.kv.put("ready", "", PATIENT)));
  const episode = EPISODES[Number(world.plan.seed) % EPISODES.length] ?? keepsNames;
  await episode(new Schedule(cluster), sharing);
  world.end();
}
