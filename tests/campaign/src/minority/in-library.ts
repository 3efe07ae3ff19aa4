/** The recipe `minority` for members that have a list of their peers, and a client. */

import type { Link, SimDisk } from "@holdfast/virtual";
import type { Setting } from "../library/checks/checker.ts";
import { ScriptedCluster } from "../library/world/scripted-cluster.ts";
import type { Host } from "../library/world/world.ts";
import { MinorityRun } from "./run.ts";
import { backupsFor, budgetOn, type Machine } from "./testbed.ts";

export async function playMinority(setting: Setting): Promise<void> {
  const cluster: ScriptedCluster = new ScriptedCluster(setting, {
    budgetOf: ({ disk }) => budgetOn(disk as SimDisk),
    backupsOf: (_, program) => backupsFor(program, cluster.clock),
  });
  const { world, dice } = cluster;
  await keepThreeVoters(cluster);
  const machines = world.hosts.map((host) => machineOf(cluster, host));
  await new MinorityRun({ checker: cluster, dice, machines }, setting.plan.seed).play();
  world.end();
}

/** All founders vote, so a fourth one has to be made a learner. */
async function keepThreeVoters(cluster: ScriptedCluster): Promise<void> {
  const replicas = (await cluster.settle()).flatMap(({ parts }) => parts?.replica ?? []);
  await cluster.until("three members vote", () => {
    for (const replica of replicas) {
      const { voters, nodes } = replica.members;
      const request = { voters: voters.slice(0, 3), learners: voters.slice(3), nodes };
      if (voters.length > 3) replica.request({ kind: "change-members", ...request });
    }
    return replicas.every(({ members }) => members.voters.length + members.outgoing.length === 3);
  });
}

function machineOf(cluster: ScriptedCluster, host: Host): Machine {
  const { world, dice, members } = cluster;
  const others = members.filter((other) => other !== host);
  const outgoing = others.map(({ node }): Link => ({ from: host.node, to: node }));
  const incoming = others.map(({ node }): Link => ({ from: node, to: host.node }));
  return {
    program: () => host.program,
    caller() {
      const { program } = host;
      const member = program?.member?.parts?.port;
      return program?.handle && { cluster: program.handle, member };
    },
    disk: () => host.disk,
    start: () => world.start(host),
    kill: () => void (host.program && cluster.inject(host, "crash")),
    allowStops() {
      cluster.stops = [];
    },
    throttle: (bytesPerSecond) => world.network.slow([...outgoing, ...incoming], bytesPerSecond),
    cutOneWay: () => world.network.cut(dice.pick([outgoing, incoming])),
  };
}
