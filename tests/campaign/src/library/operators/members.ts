/** An operator changes the members by the port for peers, and makes the usual mistakes. */

import type { OperatorRequest } from "@holdfast/library";
import { type MemberChange, raise } from "@holdfast/member";
import type { Host } from "../world/world.ts";
import { memberOf, type Service } from "./service.ts";

const BAD_CHANGES: readonly (readonly [object, RegExp])[] = [
  [{ do: "add", id: -1, address: "new:1" }, /The id .* got -1/],
  [{ do: "add", id: 1, address: "new:1" }, /has a member 1 already/],
  [{ do: "add", id: 8, address: "new" }, /must be host:port/],
  [{ do: "add", id: 8, address: "new:70000" }, /at most 65535/],
  [{ do: "add", id: 8, address: "new\r:1" }, /carriage return/],
  [{ do: "update", id: 1, address: "nëw:1" }, /ASCII/],
  [{ do: "remove", id: 8 }, /has no member 8/],
  [{ do: "promote", id: 1 }, /not a learner/],
  [{ do: "rename", id: 1 }, /Unknown change/],
];
const BAD_CALLS: readonly (readonly [OperatorRequest, RegExp])[] = [
  [{ call: "adopt", id: "one" }, /The id .* got "one"/],
  [{ call: "priority", id: 0, priority: 1 }, /The id .* got 0/],
  [{ call: "priority", id: 1, priority: -1 }, /The priority must be/],
  [{ call: "keys", key: "text" }, /Unknown request: keys/],
  [{ call: "of-a-later-release" }, /Unknown request/],
];

/** Adds a member that never starts, replaces a lost disk, and shrinks the cluster to one. */
export async function changeMembers(service: Service): Promise<void> {
  const { cluster } = service;
  const { dice } = cluster;
  await makeMistakes(service);
  const votes = dice.chance(50);
  const part = votes ? "joining" : "learner";
  await change(service, { do: "add", id: 7, address: "new:1", votes }, part);
  await service.work();
  if (votes) await refuse(service, { do: "remove", id: 1 }, /member 7 has yet to join/);
  else await refuse(service, { do: "promote", id: 7 }, /has not caught up/);
  await change(service, { do: "remove", id: 7 });
  const old = dice.chance(70) ? await loseDirectory(service) : dice.pick(cluster.members);
  await replace(service, old);
  for (const host of dice.some(cluster.members, 2)) {
    await service.work();
    cluster.members = cluster.members.filter((other) => other !== host);
    await change(service, { do: "remove", id: host.node });
    cluster.world.kill(host, "none");
  }
  await refuse(service, { do: "remove", id: cluster.members[0]?.node }, /is the only voter/);
}

async function makeMistakes(service: Service): Promise<void> {
  for (const [request, why] of BAD_CALLS) await service.refused(service.call(request), why);
  for (const [change, why] of BAD_CHANGES) {
    await service.refused(service.call({ call: "plan-members", change }), why);
    await refuse(service, change, why);
  }
  const leader = service.cluster.members.find(isLeader);
  const id = service.cluster.members.find((host) => host !== leader)?.node;
  await service.call({ call: "priority", id, priority: 0 }, leader);
  await refuse(service, { do: "lead", id }, /has priority 0/);
  await service.call({ call: "priority", id, priority: 1 }, leader);
  await expectList(service);
}

function isLeader(host: Host): boolean {
  return memberOf(host).replica.status().role === "leader";
}

/** The leader's host reports that its directory is gone. Its open files still work. */
async function loseDirectory(service: Service): Promise<Host> {
  const { cluster } = service;
  const host = cluster.members.find(isLeader) ?? cluster.dice.pick(cluster.members);
  memberOf(host).health.ofHost = () => raise("directory-lost", "has lost its directory");
  const hasMoved = (): boolean => cluster.members.some((one) => one !== host && isLeader(one));
  await cluster.until("a leader without its directory hands over", hasMoved);
  await service.run("sell", [1]);
  return host;
}

async function replace(service: Service, host: Host): Promise<void> {
  const { cluster } = service;
  const other = cluster.members.find((one) => one !== host);
  cluster.world.kill(host, "all");
  host.disk = undefined;
  await service.run("sell", [0]);
  await service.call({ call: "change-members", change: { do: "replace", id: host.node } }, other);
  cluster.world.retired.add(host.node);
  cluster.world.start(host);
  await service.compare();
  await expectList(service);
}

function refuse(service: Service, change: object, why: RegExp): Promise<void> {
  return service.refused(service.call({ call: "change-members", change }), why);
}

/** Makes the change after a dry run. `added` is the part that member 7 then has. */
async function change(
  service: Service,
  change: MemberChange,
  added?: "joining" | "learner",
): Promise<void> {
  const steps = (await service.call({ call: "plan-members", change })) as string[];
  const rest = added === undefined ? [] : [{ joining: "7", learner: "+7" }[added]];
  const wanted = [...service.cluster.members.map(({ node }) => `${node}`), ...rest].sort();
  const isRight = `${steps.at(-1)?.split(" ").sort()}` === `${wanted}`;
  service.cluster.expect("a dry run ends with the requested members", isRight, steps);
  await service.call({ call: "change-members", change });
  await expectList(service, added && [`7 ${added}`]);
}

async function expectList(service: Service, added: readonly string[] = []): Promise<void> {
  const { cluster } = service;
  const wanted = [...cluster.members.map(({ node }) => `${node} voter`), ...added].join();
  const listOf = (host: Host): string =>
    `${memberOf(host)
      .membership.list()
      .map(({ id, part }) => `${id} ${part}`)}`;
  const wrong = () => cluster.members.map(listOf).find((list) => list !== wanted);
  await cluster.until("all list the requested members", () => !wrong(), wrong);
}
