/**
 * Writes that exceed the limit of some members, while the leader fails. So one leader may append a
 * write, and the next one refuse its copy.
 */

import { ClientPort, ClusterHandle, NotDone, Unknown } from "@holdfast/library";
import type { RaftConfig } from "@holdfast/raft";
import type { Dice } from "@holdfast/sim";
import { PATIENT } from "../checks/checker.ts";
import { addressesOf } from "../world/member.ts";
import type { Handle } from "../world/program.ts";
import { programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

const LOW_BYTES = 2000;
const VALUE = "x".repeat(LOW_BYTES + 1);

/** For the next start of a member. */
export function drawLimits(dice: Dice): Partial<RaftConfig> {
  return {
    ...(dice.chance(35) && { commandBytesMax: LOW_BYTES }),
    ...(dice.chance(20) && { messageBytesMax: LOW_BYTES }),
  };
}

/** `name` must be unique in the run. */
export async function writeLarge(cluster: ScriptedCluster, name: string): Promise<void> {
  const { world, dice, members, clock } = cluster;
  const leads = ({ program }: Host) => program?.member?.parts?.replica.status().role === "leader";
  const leader = await cluster.until("a member leads", () => members.find(leads));
  const follower = dice.pick(members.filter((host) => host !== leader));
  const client = clientOf(cluster, follower, name);
  await client.kv.put(name, "opens the session", PATIENT);
  const { cluster: own } = programOf(follower);
  await own.kv.put(name, "opens the session", PATIENT);

  // The follower doesn't learn that the leader has appended the writes.
  const late = world.network.clog([{ from: leader.node, to: follower.node }]);
  const write = async ({ kv }: Pick<Handle, "kv">, key: string): Promise<void> => {
    const error: unknown = await kv.put(key, VALUE, PATIENT).catch((thrown) => thrown);
    if (error instanceof Unknown) return;
    const isStored = (await own.kv.get(key, PATIENT)) !== undefined;
    const isRight = isStored ? typeof error === "number" : error instanceof NotDone;
    cluster.expect("limits: a write is stored unless it is refused", isRight, { key, error });
  };
  const fail = async (): Promise<void> => {
    await clock.sleep(dice.between(1, 8) * world.plan.latencyMs);
    await cluster.injectFor(leader, "crash", dice.between(0, 6000));
    late.lift();
  };
  await Promise.all([write(client, `${name} by client`), write(own, `${name} by member`), fail()]);
  await client.close();
  await cluster.settle();
}

/** A client behind a proxy, which reaches only this member and so can't move to the leader. */
function clientOf(
  { world }: ScriptedCluster,
  { node }: Host,
  name: string,
): Pick<Handle, "kv" | "close"> {
  const { program, dialer } = world.newCaller("root", name);
  const address = addressesOf(world.plan.members)[node - 1] ?? "";
  const port = new ClientPort({
    members: [address],
    clock: program.clock,
    random: () => program.dice.between(0, 2 ** 30 - 1) / 2 ** 30,
    dialer: { dial: (_address, events) => dialer.dial(address, events) },
  });
  const close = (): Promise<void> => port.close();
  return new ClusterHandle({ port, platform: program.platform, machine: undefined, close });
}
