/** Releases of the application that have mistakes. None may cost data, and the next one repairs. */

import { nextVersion } from "@holdfast/library";
import { errorOf } from "../checks/checker.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Caller, Handle } from "./caller.ts";
import { listOf } from "./samples.ts";
import { fail, SHELF } from "./shelf.ts";

/** What a release changes in the machine, and the error with which it must refuse to start. */
const BAD_MACHINES: readonly (readonly [change: object, error: RegExp])[] = [
  [{ state: {} }, /machine.state: must be a function/],
  [{ state: () => 0 }, /machine.state: must return an object/],
  [{ state: () => ({ fail }) }, /state.fail: a function/],
  [{ queries: null }, /machine.queries: /],
  [{ commands: { put: 1 } }, /machine.commands.put: /],
  [{ commands: { put: async () => {} } }, /machine.commands.put: can't be async/],
  [{ version: 1.5 }, /machine.version: /],
  [{ version: 2, previous: SHELF }, /machine.previous: must come from nextVersion/],
  [{ snapshot: fail }, /machine.restore: /],
  [{ inputs: null }, /machine.inputs: /],
  [{ inputs: { put: {} } }, /machine.inputs.put: must be a Standard Schema/],
  [{ commands: {} }, /machine.inputs.remind: must have the name/],
  [{ onThrow: "ignore" }, /machine.onThrow: /],
  [{ version: 2, upgrade: (old: object) => old }, /machine.upgrade: must come from nextVersion/],
];

export async function releases(caller: Caller): Promise<void> {
  const { cluster } = caller;
  await caller.calls.do.put(["kept", 1]);
  for (const [change, error] of cluster.dice.some(BAD_MACHINES, 7))
    await refuseStart(cluster, { ...SHELF, ...change }, error);
  const state = (): object => ({ ...SHELF.state(), added: 1 });
  await refuseStart(cluster, { ...SHELF, state }, /has the new field added/);
  await (cluster.dice.chance(50) ? stopAll(cluster) : storeBad(cluster, caller));
  await upgrade(cluster, caller);
  for (const { state } of await cluster.blackout())
    cluster.equal("a bad release costs no data", state, { items: new Map([["kept", 1]]) });
}

/** Restarts one process after the other. */
async function deploy(cluster: ScriptedCluster, release: object): Promise<void> {
  cluster.machine = release;
  for (const host of cluster.dice.shuffled(cluster.world.hosts)) {
    cluster.world.kill(host, "all");
    await cluster.settle();
  }
}

/** A member gets this machine, and must stop with this error. It is down afterwards. */
export async function refuseStart(
  cluster: ScriptedCluster,
  machine: object,
  why: RegExp,
): Promise<void> {
  const { world, dice, members, machine: good } = cluster;
  const host = members.find(({ program }) => !program) ?? dice.pick(members);
  Object.assign(cluster, { machine, stops: [] });
  world.kill(host, "all");
  world.start(host);
  await cluster.untilLogged(why, cluster.stops);
  world.kill(host, "all");
  Object.assign(cluster, { machine: good, stops: undefined });
}

/** With `onThrow: "stop"` a command stops the members, and whatever waits on one must learn so. */
async function stopAll(cluster: ScriptedCluster): Promise<void> {
  await deploy(cluster, { ...SHELF, onThrow: "stop" });
  const { program } = cluster.dice.pick(cluster.world.members);
  const handle = program.cluster as unknown as Handle;
  const lease = await handle.lock("held", { ttlMs: 600_000 });
  const loops = [handle.kv.watch("k"), (await handle.map("flags")).changes()];
  const waits = [handle.lock("held"), ...loops.map((one) => one[Symbol.asyncIterator]().next())];
  const errors: string[] = [];
  // The member's error may name a path, so callers get it as the cause.
  for (const wait of waits) void wait.catch((error) => errors.push(`${error} ${error.cause}`));
  cluster.stops = [];
  await errorOf(() => handle.do.err("typo"));
  const hasLearned = (): boolean => errors.filter((one) => one.includes("got pt")).length === 3;
  await cluster.until("a stop ends all waits", () => lease.signal.aborted && hasLearned(), errors);
  Object.assign(cluster, { machine: SHELF, stops: undefined });
  await cluster.blackout();
}

/** A state that can't be stored prevents snapshots, until a command repairs it. */
async function storeBad(cluster: ScriptedCluster, caller: Caller): Promise<void> {
  // The member that has refused to start may be the caller's.
  await cluster.settle();
  await caller.calls.do.smuggle(cluster.dice.pick(["function", "getter"]));
  await cluster.untilLogged(/can't take snapshots .*get\("kept"\).total/);
  const replica = cluster.dice.pick(await cluster.settle()).parts?.replica;
  await cluster.fails("no snapshot loses a value", () => replica?.snapshot(), '("kept").total');
  await caller.calls.do.put(["kept", 1]);
  await cluster.settle();
  await replica?.snapshot();
}

/** The first upgrade fails halfway. The second one removes a command that timers still need. */
async function upgrade(cluster: ScriptedCluster, caller: Caller): Promise<void> {
  const { dice } = cluster;
  const isThrown = dice.chance(50);
  const broken = ({ items }: ReturnType<typeof SHELF.state>): object => {
    items.clear();
    return isThrown ? fail(new Error("No such column")) : { items, fail };
  };
  await deploy(cluster, nextVersion(SHELF, { state: SHELF.state, upgrade: broken as never }));
  await cluster.untilLogged(/stays at version 1 .*(No such column|state.fail)/);
  const keys = listOf(5, (nth) => `timer ${nth}`);
  await Promise.all(
    dice
      .shuffled([...keys.entries()])
      .map(([nth, key]) => caller.calls.do.remind([key, 30_000 * (1 + nth)])),
  );
  const shown = dice.pick(await cluster.settle()).machine.application.timers.soonest(10);
  const shownKeys = shown.map(({ key }) => key);
  cluster.equal("the live page has the timers", shownKeys, keys);
  await deploy(cluster, nextVersion(SHELF, { version: 3, commands: { ring: null } }));
  await cluster.untilLogged(/will drop timers \("timer 0", .* and 2 more\)/);
  await refuseStart(cluster, SHELF, /version 3/);
  await cluster.settle();
  await cluster.untilLogged(/dropped the timer "timer 0"/);
}
