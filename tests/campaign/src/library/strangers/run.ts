/**
 * A run of the recipe `strangers`: while auth is enabled, an empty directory appears at the address
 * of a member. Unless the network proves its peers, only root can give it a place (identity-18).
 */

import { callMember } from "@holdfast/library";
import type { MemberChange } from "@holdfast/member";
import { WITH_USERS } from "../../store/users.ts";
import { PATIENT, type Setting } from "../checks/checker.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

const FAULTS = ["crash", "close", "pause", "partition", "connection"] as const;
/** Longer than the default of `replaceAfterMs`, and the time that a new leader adds to it. */
const SILENCE_MS = 75_000;

export async function playStrangers(setting: Setting): Promise<void> {
  const provesPeers = Number(setting.plan.seed) % 4 === 0;
  const cluster = new ScriptedCluster(setting, {
    tap: (_, network) => void Object.assign(network, { provesPeers }),
  });
  const { dice, world, clock } = cluster;
  await cluster.settle();
  const [lost, late, other] = dice.some(cluster.members, 3) as [Host, Host, Host];

  // One of the two members that remain misses the command, and may lead before it has applied it.
  const heal = await cluster.inject(late, dice.pick(["partition", "crash"] as const));
  const { store } = await cluster.until("all processes open", () => portOf(other));
  for (const command of WITH_USERS) await store.execute(command, PATIENT);
  setting.judge.uses("auth");
  world.kill(lost, "none");
  lost.disk = undefined;
  world.retired.add(lost.node);
  world.start(lost);
  heal();

  for (let left = dice.between(0, 6); left > 0; left--) {
    await clock.sleep(dice.spreadWhole(100, 40_000));
    const host = dice.pick([late, other]);
    await cluster.until("all processes open", () => host.program?.handle);
    await cluster.injectFor(host, dice.pick(FAULTS), dice.spreadWhole(100, 5000));
  }
  await clock.sleep(SILENCE_MS);

  const status = () => portOf(lost)?.replica.status();
  if (!provesPeers) {
    cluster.expect("gets no place by itself", status()?.clusterId === 0, status());
    const trouble = status()?.trouble ?? "";
    cluster.expect("names the remedy", /HOLDFAST_SECRET.*or have root/.test(trouble), trouble);
    await change(cluster, other, { do: "replace", id: lost.node });
  }
  const hasJoined = (): boolean => portOf(lost)?.machine.store.store.auth.isEnabled === true;
  await cluster.until("joins with a proof or a place", hasJoined, status);
  world.end();
}

function portOf(host: Host) {
  return programOf(host).member?.parts?.port;
}

/** Asks as root, by the port for peers. */
async function change(cluster: ScriptedCluster, at: Host, change: MemberChange): Promise<void> {
  const { dialer, program } = cluster.world.newCaller("root");
  const options = { dialer, clock: program.clock, ...PATIENT };
  await callMember(`${at.name}:1`, { call: "change-members", change }, options);
}
