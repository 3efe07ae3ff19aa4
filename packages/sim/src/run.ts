/** Runs a plan and reports the outcome. */

import { onMark } from "@holdfast/raft";
import { decideMaybe } from "@holdfast/replica";
import type { TraceSink } from "@holdfast/trace";
import { type Pump, Random, Scheduler } from "@holdfast/virtual";
import type { Application } from "./application.ts";
import { Clients } from "./clients/clients.ts";
import { type Fault, faultType } from "./faults/faults.ts";
import { KEY_VALUE } from "./key-value/workload.ts";
import type { Outcome, RunFigures } from "./outcome.ts";
import type { Plan } from "./plan/plan.ts";
import { heal, type Recovery, recover, staysCalm } from "./world/healing.ts";
import { World } from "./world/world.ts";

/** How to run a plan. */
export interface RunOptions {
  readonly pump: Pump;
  /** Receives every event as it happens. */
  readonly trace?: TraceSink | undefined;
}

/** A run with more events fails, as it probably loops. */
const EVENTS_MAX = 20_000_000;

/** The same plan always gives the same outcome. Never rejects because of what a server does. */
export function runPlan(plan: Plan, options: RunOptions): Promise<Outcome> {
  return runApplication(plan, KEY_VALUE, options);
}

/** Runs a plan with a different state machine and workload than campaigns use. */
export async function runApplication(
  plan: Plan,
  application: Application,
  options: RunOptions,
): Promise<Outcome> {
  const marks = new Set<string>();
  const chance = chances(plan, marks);
  let made: World | undefined;
  const mark = (name: string): void => {
    marks.add(name);
    made?.trace?.mark(name);
  };
  // Rare paths drop packets and take time, so they stop when the second phase demands progress.
  const decide =
    chance === undefined
      ? undefined
      : (point: string): boolean => made?.isHealed !== true && chance(point);
  const scheduler = new Scheduler({
    eventsMax: EVENTS_MAX,
    // Several runs may take turns in one thread, for example in tests.
    enter: () => {
      onMark(mark);
      decideMaybe(decide);
    },
    ...(plan.shuffled === true ? { shuffle: new Random(plan.seed).fork("order") } : {}),
  });
  const world = new World(plan, scheduler, application, options.trace);
  made = world;
  const clients = new Clients(world, application.workload(world), world.trace);
  let recovery: Recovery | undefined;
  const whole = async (): Promise<void> => {
    recovery = await play(world, clients);
  };
  try {
    await scheduler.run(() => Promise.race([whole(), world.failed]), options.pump);
    clients.check(world.watch.given.all);
  } catch (error) {
    world.watch.fail(0, error);
  } finally {
    onMark(undefined);
    decideMaybe(undefined);
  }
  const { failure } = world.watch;
  if (failure !== undefined) {
    const { check, message } = failure;
    world.trace?.world({ kind: "invariant", check, message });
  }
  return {
    failure,
    hash: scheduler.trace.digest(),
    figures: { ...figures(world, clients), ...(recovery === undefined ? {} : { recovery }) },
    marks: [...marks].sort(),
    exempted: world.watch.exempted,
  };
}

/** Both phases of a run. */
async function play(world: World, clients: Clients): Promise<Recovery> {
  const { plan, scheduler, servers } = world;
  for (const server of servers) server.start();
  for (const fault of plan.faults) scheduler.after(fault.at, () => inject(world, fault));
  clients.start();
  await world.sleep(plan.safetyMs);
  const core = await heal(world);
  const recovery = await recover(world, core, clients);
  await staysCalm(world, core);
  return recovery;
}

function inject(world: World, fault: Fault): void {
  if (world.isHealed) return;
  const began = (): void => world.faultBegan(fault);
  if (faultType(fault.kind).inject(world, fault, began)) began();
}

/**
 * Decides `maybe` points by the odds in the plan, each with its own random stream. Undefined if the
 * plan has none.
 */
function chances(plan: Plan, marks: Set<string>): ((point: string) => boolean) | undefined {
  if (Object.keys(plan.maybe).length === 0) return undefined;
  const random = new Random(plan.seed);
  const streams = new Map(
    Object.entries(plan.maybe).map(([point, odds]) => [
      point,
      { odds, random: random.fork(`maybe ${point}`) },
    ]),
  );
  return (point) => {
    const stream = streams.get(point);
    if (stream === undefined || !stream.random.chance(stream.odds, 1000)) return false;
    marks.add(point);
    return true;
  };
}

function figures(world: World, clients: Clients): RunFigures {
  const { scheduler, network, watch, servers } = world;
  return {
    nodes: servers.length,
    events: scheduler.ran,
    simulatedMs: scheduler.now,
    faults: Object.fromEntries(world.faults),
    operations: clients.operations,
    committed: watch.committed,
    elections: watch.elections,
    starts: servers.reduce((sum, { starts }) => sum + starts, 0),
    packets: network.figures().packets,
    bytes: network.figures().bytes,
    syncs: world.syncs,
  };
}
