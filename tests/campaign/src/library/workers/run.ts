/** A run of the recipe `workers`: one thing that happens to the workers of a shared directory. */

import { PATIENT, type Setting } from "../checks/checker.ts";
import { Schedule } from "../runs/schedule.ts";
import { Sharing } from "../runs/sharing.ts";
import { ScriptedCluster } from "../world/scripted-cluster.ts";
import { busyRunner } from "./busy-runner.ts";
import { reloads, scripts } from "./deployments.ts";
import { Service } from "./service.ts";

/** Consecutive seeds go through all of them. */
const EPISODES = [busyRunner, scripts, reloads];

export async function playWorkers(setting: Setting): Promise<void> {
  const sharing = new Sharing();
  const cluster = new ScriptedCluster(setting, { coworkerOf: (program) => sharing.join(program) });
  const { world } = cluster;
  await cluster.settle();
  await Promise.all(world.programs.map((one) => one.cluster.kv.put("ready", "", PATIENT)));
  const episode = EPISODES[Number(world.plan.seed) % EPISODES.length] ?? busyRunner;
  await episode(new Service(new Schedule(cluster), sharing));
  world.end();
}
