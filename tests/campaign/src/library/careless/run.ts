/**
 * A run of the recipe `careless`: members and clients make calls without awaiting them, in rounds.
 * Some rounds follow an idle time in which the sessions have ended, and some have faults.
 */

import { decideMaybe } from "@holdfast/replica";
import { rarePaths } from "../../members/realism.ts";
import type { Setting } from "../checks/checker.ts";
import { officeOf } from "../waits/office.ts";
import type { Program } from "../world/program.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { Round } from "./round.ts";

const ROUNDS = 4;
/** An idle hour would take long to simulate, so all sessions are as short as this. */
const SESSION_MS = 5000;
/** After a fault, commands may still be sent again, and leadership may still move. */
const RECOVERY_MS = 3000;

export async function playCareless(setting: Setting): Promise<void> {
  const { plan, judge } = setting;
  const beatRevisions = new Map<number, number>();
  const noteBeat = ({ program }: Host, beats: number): void => {
    const revision = program?.member?.parts?.port.store.local.revision;
    if (revision !== undefined) beatRevisions.set(beats, revision);
  };
  const cluster = new ScriptedCluster(setting, {
    machineOf: (host) => officeOf(host, { count: 0, ms: 0 }, (beats) => noteBeat(host, beats)),
    opened: shortenSessionsOfClients,
  });
  const { dice, clock } = cluster;
  let isRough = false;
  const onRarePath = (): void => judge.uses("maybe points");
  const isRare = plan.realism && rarePaths(plan.seed, plan.realism, () => isRough, onRarePath);
  decideMaybe((point) => point === "sessions: open one that ends soon" || isRare?.(point) === true);
  await cluster.settle();
  await clock.sleep(RECOVERY_MS);
  // The first member is the one that crashes, unless it is alone.
  const hosts = [...cluster.members.slice(plan.members > 1 ? 1 : 0), ...cluster.clients];
  const callers = hosts.map(programOf);
  for (let nth = 1; nth <= ROUNDS; nth++) {
    const isIdle = nth > 1 && dice.chance(25);
    const hasFault = nth > 1 && dice.chance(60);
    const round = new Round(cluster, callers, {
      name: `round${nth}`,
      isRough: hasFault,
      isIdle,
      beatRevisions,
    });
    await round.prepare();
    if (isIdle) await clock.sleep(1.2 * SESSION_MS);
    isRough = hasFault;
    await Promise.all([
      round.play(),
      isRough && (dice.chance(35) ? losePackets : disturb)(cluster),
    ]);
    await round.check();
    isRough = false;
    if (hasFault && nth < ROUNDS) await clock.sleep(RECOVERY_MS);
  }
  cluster.world.end();
}

/** A client asks its member for a session of an hour. */
function shortenSessionsOfClients({ member }: Program): void {
  const clients = member?.parts?.replica.clients;
  if (clients === undefined) return;
  const propose = clients.propose.bind(clients);
  clients.propose = (command, options) =>
    propose(command.kind === "open" ? { ...command, ttlMs: SESSION_MS } : command, options);
}

/** Silently loses some of the commands that members forward, and of the leader's refusals. */
async function losePackets({ dice, members, world, clock, judge }: ScriptedCluster): Promise<void> {
  const links = members.flatMap((one) => members.map(({ node }) => ({ from: one.node, to: node })));
  const messages = ["forward-request", "forward-response"] as const;
  const drop = world.network.drop(
    links.filter(({ from, to }) => from !== to),
    { messages, lost: dice.pick([100, 300, 700]) },
  );
  judge.say(undefined, "fault: forwarded commands are lost");
  await clock.sleep(dice.spreadWhole(10, 2000));
  drop.lift();
}

/** Causes one fault while calls are in flight, and resolves when the cluster has recovered. */
async function disturb(cluster: ScriptedCluster): Promise<void> {
  const { dice, members, clients, world } = cluster;
  const victims = {
    crash: members.length > 1 ? members.slice(0, 1) : [],
    pause: [...members, ...clients],
    partition: members,
    blackhole: [...members, ...clients],
    connection: clients,
  };
  const faults = (Object.keys(victims) as (keyof typeof victims)[]).filter(
    (fault) => victims[fault].length > 0,
  );
  const fault = dice.pick(faults);
  await cluster.clock.sleep(dice.spreadWhole(1, 20) * world.plan.latencyMs);
  await cluster.injectFor(dice.pick(victims[fault]), fault, dice.spreadWhole(50, 3000));
  await cluster.settle();
}
