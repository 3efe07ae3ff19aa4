/** The recipe `minority` for members that have a list of their peers, and a client. */

import { ClientPort, ClusterHandle, type Dialer } from "@holdfast/library";
import type { Link, SimDisk } from "@holdfast/virtual";
import { type LargePacketFate, MTU_BYTES } from "../deployments/pod-network.ts";
import { applicationOf } from "../library/application.ts";
import type { Setting } from "../library/checks/checker.ts";
import { addressesOf } from "../library/world/member.ts";
import { ScriptedCluster } from "../library/world/scripted-cluster.ts";
import type { Host, World } from "../library/world/world.ts";
import { caseOf } from "./plan.ts";
import { MinorityRun } from "./run.ts";
import { backupsFor, budgetOn, type Client, type Machine } from "./testbed.ts";

/** A real connection breaks after this time without an acknowledgment. */
const PEER_TIMEOUT_MS = 2000;
const BALANCER = "balancer:7101";

export async function playMinority(setting: Setting): Promise<void> {
  const cluster: ScriptedCluster = new ScriptedCluster(setting, {
    budgetOf: ({ disk }) => budgetOn(disk as SimDisk),
    backupsOf: (_, program) => backupsFor(program, cluster.clock),
  });
  const { world, dice } = cluster;
  await keepThreeVoters(cluster);
  const machines = world.hosts.map((host) => machineOf(cluster, host));
  await new MinorityRun({ checker: cluster, dice, machines }, caseOf(setting.plan.seed)).play();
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
    throttle(bytesPerSecond) {
      world.network.slow([...outgoing, ...incoming], bytesPerSecond);
      dropLargeCopies(world, bytesPerSecond);
    },
    cutOneWay: () => world.network.cut(dice.pick([outgoing, incoming])),
    loseLargePackets: (fate) => loseLargePackets(world, host, fate),
    cutFrom(other) {
      const [from, to] = [host.node, other.program()?.node ?? 0];
      return world.network.cut([
        { from, to },
        { from: to, to: from },
      ]).lift;
    },
    connect: (name, route) => clientAt(world, host, name, route),
    starve() {
      const { network } = world;
      const { filter } = network;
      network.filter = (_from, to, _lane, { length }) => to !== host.node || length <= MTU_BYTES;
      return () => {
        network.filter = filter;
      };
    },
  };
}

/**
 * The simulator sometimes sends a packet twice. A real connection never does, and a copy that fills
 * a thin link for seconds without its sender's knowledge would be a fault of its own.
 */
function dropLargeCopies({ network, scheduler }: World, bytesMin: number): void {
  let last = "";
  network.filter = (from, to, lane, { length }) => {
    const before = last;
    last = length < bytesMin ? "" : `${scheduler.now} ${from} ${to} ${lane} ${length}`;
    return last === "" || last !== before;
  };
}

function loseLargePackets(
  { network, scheduler }: World,
  { node }: Host,
  fate: LargePacketFate,
): void {
  const stalled = new Set<string>();
  network.filter = (from, to, lane, { length }) => {
    if (length <= MTU_BYTES || (from !== node && to !== node)) return true;
    const connection = `${from} ${to} ${lane}`;
    if (fate === "vanish" || stalled.has(connection)) return false;
    stalled.add(connection);
    const clog = network.clog([{ from, to }], [lane]);
    if (fate === "stall") return false;
    scheduler.after(PEER_TIMEOUT_MS, () => {
      network.breakConnections([{ from, to }], [lane]);
      clog.lift();
      stalled.delete(connection);
    });
    return false;
  };
}

/** The client learns the other addresses from its first member. */
function clientAt(world: World, { node, version }: Host, name: string, route?: "balancer"): Client {
  const { program, dialer } = world.newCaller("root", name);
  const { clock, dice, platform } = program;
  const addresses = addressesOf(world.plan.members);
  const members = route === "balancer" ? [BALANCER] : addresses.slice(node - 1, node);
  const port = new ClientPort({
    members,
    clock,
    dialer: route === "balancer" ? throughBalancer(dialer, addresses, node - 1) : dialer,
    random: () => dice.between(0, 999_999) / 1e6,
  });
  const machine = applicationOf(version, world.plan);
  const handle = new ClusterHandle({ port, platform, machine, close: () => port.close() });
  return Object.assign(handle, { isHome: () => port.member === members[0] });
}

/** A round-robin balancer without health checks. A firewall drops all other connections. */
function throughBalancer(dialer: Dialer, addresses: readonly string[], first: number): Dialer {
  let turn = first;
  return {
    dial: (address, events) =>
      address === BALANCER
        ? dialer.dial(String(addresses[turn++ % addresses.length]), events)
        : { send() {}, async drained() {}, close() {} },
  };
}
