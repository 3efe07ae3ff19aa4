/** The faults of the recipe `waits`. The last member and the client make calls, and never crash. */

import type { ScriptedCluster } from "../world/scripted-cluster.ts";

/** Causes one fault, and resolves when the cluster has recovered. */
export async function disturb(cluster: ScriptedCluster): Promise<void> {
  const { dice, members, clients } = cluster;
  const fault = dice.pick(["crash", "pause", "partition", "connection"] as const);
  const victims = fault === "crash" ? members.slice(0, -1) : members;
  const host = dice.pick(fault === "connection" ? clients : victims);
  await cluster.injectFor(host, fault, dice.spreadWhole(50, 4000));
  await cluster.settle();
}
