/** Releases of the application that have mistakes. None may cost data, and the next one repairs. */

import { nextVersion } from "@holdfast/cluster";
import { listOf } from "./samples.ts";
import { fail, SHELF } from "./shelf.ts";
import { errorOf, type Handle, type Stage } from "./stage.ts";

/** What a release changes in the machine, and the error with which it must refuse to start. */
const BAD_MACHINES: readonly (readonly [change: object, error: RegExp])[] = [
  [{ state: {} }, /machine.state: must be a function/],
  [{ state: () => 0 }, /machine.state: must return an object/],
  [{ state: () => ({ fail }) }, /state.fail: a function/],
  [{ queries: null }, /machine.queries: /],
  [{ commands: { put: 1 } }, /machine.commands.put: /],
  [{ commands: { put: async () => {} } }, /machine.commands.put: can't be async/],
  [{ version: 1.5 }, /machine.version: /],
  [{ previous: SHELF }, /machine.version: must be above 1/],
  [{ snapshot: fail }, /machine.restore: /],
  [{ inputs: null }, /machine.inputs: /],
  [{ inputs: { put: {} } }, /machine.inputs.put: must be a Standard Schema/],
  [{ commands: {} }, /machine.inputs.remind: must have the name/],
  [{ onThrow: "ignore" }, /machine.onThrow: /],
  [{ upgrade: (old: object, _from: number, _at: object) => old }, /machine.previous: /],
];

export async function releases(stage: Stage): Promise<void> {
  await stage.calls.do.put(["kept", 1]);
  for (const [change, error] of stage.dice.some(BAD_MACHINES, 7))
    await refuseStart(stage, { ...SHELF, ...change }, error);
  await deploy(stage, { ...SHELF, state: () => ({ ...SHELF.state(), added: 1 }) });
  await stage.reports(/ignores added of state\(\)/);
  await (stage.dice.chance(50) ? stopAll(stage) : storeBad(stage));
  await upgrade(stage);
  for (const { state } of await stage.blackout())
    stage.equal("a bad release costs no data", state, { items: new Map([["kept", 1]]) });
}

/** Restarts one process after the other. */
async function deploy(stage: Stage, release: object): Promise<void> {
  stage.release = release;
  for (const host of stage.dice.shuffled(stage.world.hosts)) {
    stage.world.kill(host, "all");
    await stage.settle();
  }
}

async function refuseStart(stage: Stage, release: object, error: RegExp): Promise<void> {
  const { world, release: good } = stage;
  const host = stage.members.find(({ program }) => !program) ?? stage.dice.pick(stage.members);
  Object.assign(stage, { release, stops: [] });
  world.kill(host, "all");
  world.start(host);
  await stage.reports(error, stage.stops);
  world.kill(host, "all");
  Object.assign(stage, { release: good, stops: undefined });
}

/** With `onThrow: "stop"` a command stops the members, and whatever waits on one must learn so. */
async function stopAll(stage: Stage): Promise<void> {
  await deploy(stage, { ...SHELF, onThrow: "stop" });
  const { program } = stage.dice.pick(stage.world.members);
  const cluster = program.cluster as unknown as Handle;
  const lease = await cluster.lock("held", { ttlMs: 600_000 });
  const loops = [cluster.kv.watch("k"), (await cluster.map("flags")).changes()];
  const waits = [cluster.lock("held"), ...loops.map((one) => one[Symbol.asyncIterator]().next())];
  const errors: string[] = [];
  for (const wait of waits) void errorOf(() => wait).then((error) => errors.push(error));
  stage.stops = [];
  await errorOf(() => cluster.do.err("typo"));
  const hasLearned = (): boolean => errors.filter((one) => one.includes("got pt")).length === 3;
  await stage.until("a stop ends all waits", () => lease.signal.aborted && hasLearned(), errors);
  Object.assign(stage, { release: SHELF, stops: undefined });
  await stage.blackout();
}

/** A state that can't be stored prevents snapshots, until a command repairs it. */
async function storeBad(stage: Stage): Promise<void> {
  await stage.calls.do.storeBad(stage.dice.pick(["function", "getter"]));
  await stage.reports(/can't take snapshots .*get\("kept"\).total/);
  const replica = stage.dice.pick(await stage.settle()).parts?.replica;
  await stage.fails("no snapshot loses a value", () => replica?.snapshot(), '("kept").total');
  await stage.calls.do.put(["kept", 1]);
  await stage.settle();
  await replica?.snapshot();
}

/** The first upgrade fails halfway. The second one removes a command that timers still need. */
async function upgrade(stage: Stage): Promise<void> {
  const { dice } = stage;
  const isThrown = dice.chance(50);
  const broken = ({ items }: ReturnType<typeof SHELF.state>): object => {
    items.clear();
    return isThrown ? fail(new Error("No such column")) : { items, fail };
  };
  await deploy(stage, { ...SHELF, version: 2, previous: SHELF, upgrade: broken });
  await stage.reports(/stays at version 1 .*(No such column|state.fail)/);
  const keys = listOf(5, (nth) => `timer ${nth}`);
  await Promise.all(
    dice
      .shuffled([...keys.entries()])
      .map(([nth, key]) => stage.calls.do.remind([key, 30_000 * (1 + nth)])),
  );
  const shown = dice.pick(await stage.settle()).machine.application.timers.soonest(10);
  stage.equal(
    "the live page has the timers",
    shown.map(({ key }) => key),
    keys,
  );
  await deploy(stage, nextVersion(SHELF, { version: 3, commands: { ring: null } }));
  await stage.reports(/will drop timers \("timer 0", .* and 2 more\)/);
  await refuseStart(stage, SHELF, /version 3/);
  await stage.settle();
  await stage.reports(/dropped the timer "timer 0"/);
}
