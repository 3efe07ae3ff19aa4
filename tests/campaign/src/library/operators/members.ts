/** An operator changes the members by the port for peers, and makes the usual mistakes. */

import type { OperatorRequest } from "@holdfast/cluster/internal";
import { type MemberChange, raise } from "@holdfast/member/internal";
import type { Host } from "../world/world.ts";
import { memberOf, type Site } from "./site.ts";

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
export async function changeMembers(site: Site): Promise<void> {
  const { dice } = site;
  await makeMistakes(site);
  const votes = dice.chance(50);
  await change(site, { do: "add", id: 7, address: "new:1", votes }, votes ? "joining" : "learner");
  await site.work();
  if (votes) await refuse(site, { do: "remove", id: 1 }, /member 7 has yet to join/);
  else await refuse(site, { do: "promote", id: 7 }, /has not caught up/);
  await change(site, { do: "remove", id: 7 });
  await replace(site, dice.chance(70) ? await loseDirectory(site) : dice.pick(site.members));
  for (const host of dice.some(site.members, 2)) {
    await site.work();
    site.members = site.members.filter((other) => other !== host);
    await change(site, { do: "remove", id: host.node });
    site.world.kill(host, "none");
  }
  await refuse(site, { do: "remove", id: site.members[0]?.node }, /is the only voter/);
}

async function makeMistakes(site: Site): Promise<void> {
  for (const [request, why] of BAD_CALLS) await site.refused(site.call(request), why);
  for (const [change, why] of BAD_CHANGES) {
    await site.refused(site.call({ call: "plan-members", change }), why);
    await refuse(site, change, why);
  }
  const leader = site.members.find(isLeader);
  const id = site.members.find((host) => host !== leader)?.node;
  await site.call({ call: "priority", id, priority: 0 }, leader);
  await refuse(site, { do: "lead", id }, /has priority 0/);
  await site.call({ call: "priority", id, priority: 1 }, leader);
  await expectList(site);
}

function isLeader(host: Host): boolean {
  return memberOf(host).replica.status().role === "leader";
}

/** The leader's host reports that its directory is gone. Its open files still work. */
async function loseDirectory(site: Site): Promise<Host> {
  const host = site.members.find(isLeader) ?? site.dice.pick(site.members);
  memberOf(host).health.ofHost = () => raise("directory-lost", "has lost its directory");
  const problem = () => !site.members.some((one) => one !== host && isLeader(one)) && host.name;
  await site.until("operators: a leader without its directory hands over", problem);
  await site.run("sell", [1]);
  return host;
}

async function replace(site: Site, host: Host): Promise<void> {
  const other = site.members.find((one) => one !== host);
  site.world.kill(host, "all");
  host.disk = undefined;
  await site.run("sell", [0]);
  await site.call({ call: "change-members", change: { do: "replace", id: host.node } }, other);
  site.world.retired.add(host.node);
  site.world.start(host);
  await site.compare();
  await expectList(site);
}

function refuse(site: Site, change: object, why: RegExp): Promise<void> {
  return site.refused(site.call({ call: "change-members", change }), why);
}

/** Makes the change after a dry run. `added` is the part that member 7 then has. */
async function change(
  site: Site,
  change: MemberChange,
  added?: "joining" | "learner",
): Promise<void> {
  const steps = (await site.call({ call: "plan-members", change })) as string[];
  const rest = added === undefined ? [] : [{ joining: "7", learner: "+7" }[added]];
  const wanted = [...site.members.map(({ node }) => `${node}`), ...rest].sort();
  const isRight = `${steps.at(-1)?.split(" ").sort()}` === `${wanted}`;
  site.expect("operators: a dry run ends with the requested members", isRight, steps);
  await site.call({ call: "change-members", change });
  await expectList(site, added && [`7 ${added}`]);
}

function expectList(site: Site, added: readonly string[] = []): Promise<void> {
  const wanted = [...site.members.map(({ node }) => `${node} voter`), ...added].join();
  const listOf = (host: Host): string =>
    `${memberOf(host)
      .membership.list()
      .map(({ id, part }) => `${id} ${part}`)}`;
  const problem = () => site.members.map(listOf).find((list) => list !== wanted);
  return site.until("operators: all list the requested members", problem);
}
