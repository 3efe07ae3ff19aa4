/** The service Cluster. New members get one of two spare addresses, and never start. */

import { receiversOf } from "@holdfast/raft";
import { numberOf } from "@holdfast/replica";
import { leadersOf } from "../world/members.ts";
import type { Program } from "../world/program.ts";
import { ANYONE, rootOnly } from "./auth-rpcs.ts";
import type { Client } from "./kv-rpcs.ts";
import { bytesOf, type Rpcs } from "./rpcs.ts";

/** A member that the others ignore has asked for their votes by then, and was told why. */
const REMOVAL_MS = 5000;

export async function changeMembers({ rpcs, as }: Client): Promise<void> {
  const { dice, scene } = rpcs;
  const { members: count, upgrade } = scene.world.plan;
  const list = { method: "Cluster/MemberList", request: { linearizable: dice.chance(50) }, as };
  const { value } = await rpcs.call<{ members: { id: number }[] }>({
    ...list,
    need: ANYONE,
  });
  const ids = value?.members.map(({ id }) => id) ?? [];
  const spares = ids.filter((id) => id > count);
  const [founder, id] = [dice.between(1, count), spares.length > 0 ? dice.pick(spares) : 99];
  const peerUrls = [`http://spare${dice.between(1, 2)}:1`];
  // An upgrade doesn't wait for a member that has left, which then can't come back as it is.
  const mayRemove = upgrade === "none" && count > 2 && ids.length - spares.length === count;
  const [method, request] = dice.weighted<readonly [string, object]>([
    [6, ["Cluster/MemberAdd", { peerUrls, isLearner: dice.chance(80) }]],
    [2, ["Cluster/MemberUpdate", { id, peerUrls }]],
    [1, ["Cluster/MemberPromote", { id }]],
    [3, ["Cluster/MemberRemove", { id }]],
    [mayRemove ? 2 : 0, ["Cluster/MemberRemove", { id: founder }]],
    [2, ["Maintenance/MoveLeader", { targetId: founder }]],
  ]);
  const disturb = (): void => scene.calm.disturb();
  disturb();
  scene.ticks.add(disturb);
  await rpcs.call({ method, request, need: rootOnly("access: changes of members"), as });
  scene.ticks.delete(disturb);
}

/** Checks the latest configuration at each tick, and that the members outside it serve no one. */
export function followMembers(rpcs: Rpcs): void {
  const { truth, judge, calm, world, ticks } = rpcs.scene;
  const outsideSince = new Map<Program, number>();
  const read = async (program: Program): Promise<void> => {
    const request = { key: bytesOf("x/"), serializable: true };
    const on = rpcs.endpointOf(program);
    const rpc = { method: "KV/Range", request, need: { ...ANYONE, isLocal: true } };
    const { value } = on ? await rpcs.call({ ...rpc, as: { user: "root" }, on }) : {};
    const isRight = value === undefined || !outsideSince.has(program);
    judge.expect("members: a removed one serves no client", isRight, program, () => "a read");
  };
  const follow = (numbers: readonly number[]): void => {
    const { now } = world.scheduler;
    // Without a leader, the latest configuration may never be committed.
    const isSettled = calm.faults === 0 && leadersOf(world).length > 0;
    for (const { program } of world.members) {
      if (!isSettled || numbers.includes(program.node)) outsideSince.delete(program);
      else if (!outsideSince.has(program)) outsideSince.set(program, now);
      if (now > (outsideSince.get(program) ?? now) + REMOVAL_MS) judge.spawn(read(program));
    }
  };
  ticks.add(() => {
    const members = truth.front?.parts?.replica.members;
    if (members === undefined) return;
    const receivers = receiversOf(members);
    const nodes = members.nodes.filter(({ id }) => receivers.includes(id));
    const addresses = nodes.map(({ address }) => address);
    // While its lost disk is being replaced, one member has two ids.
    const isUnique = nodes.every((one) =>
      nodes.every(
        ({ id, address }) => address !== one.address || numberOf(id) === numberOf(one.id),
      ),
    );
    judge.expect("members: no two have one address", isUnique, undefined, () => `${addresses}`);
    follow(receivers.map(numberOf));
  });
}
