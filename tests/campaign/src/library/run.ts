/**
 * A run of the library. Calls are made under faults, the cluster recovers, a few calls must
 * succeed, and everything ends and closes. A disaster ends the cluster amid its faults, and the
 * run begins again with a new one.
 */

import { onFailedAssertion } from "@holdfast/raft";
import { decideMaybe } from "@holdfast/replica";
import type { RunFigures } from "@holdfast/sim";
import { type Pump, Scheduler } from "@holdfast/virtual";
import type { CountedOutcome } from "../job.ts";
import { rarePaths } from "../members/realism.ts";
import { bursts, findLeader, newCommands } from "./calls/bursts.ts";
import { eraCalls } from "./calls/era-calls.ts";
import { JobCalls } from "./calls/job-calls.ts";
import { keyCall, largeRevisions } from "./calls/key-calls.ts";
import { leaseCall } from "./calls/lease-calls.ts";
import { machineCall, peek, watch, write } from "./calls/machine-calls.ts";
import { MapCalls } from "./calls/map-calls.ts";
import { ScheduleCalls } from "./calls/schedule-calls.ts";
import { LAG_MS, TICK_MS } from "./checks/calm.ts";
import type { Check } from "./checks/checks.ts";
import { Judge, type Narrator } from "./checks/judge.ts";
import { closeProgram, keptBy } from "./checks/leftovers.ts";
import { Deploys } from "./deploys/deploys.ts";
import { Operator } from "./disasters/operator.ts";
import { BadDisks } from "./disks/bad-disks.ts";
import { Faults } from "./faults.ts";
import { OverloadRun } from "./overload/run.ts";
import { type Disaster, type Family, hasDisasters, type LibraryPlan } from "./plan.ts";
import { Leaders } from "./priorities/leaders.ts";
import { Ordeal } from "./priorities/ordeal.ts";
import { Scene, type Sequel } from "./scene.ts";
import { scriptOf } from "./scripts.ts";
import { ServerCalls } from "./server/server-calls.ts";
import { SpaceRun } from "./space/run.ts";
import { featuresOf } from "./used-features.ts";
import type { Program } from "./world/program.ts";
import type { Host } from "./world/world.ts";

/** A run with more events fails, as it probably loops. */
const EVENTS_MAX = 2_000_000;
/** For elections that fail several times, and for idle clients to notice a dead connection. */
const RECOVERY_MS = 60_000;
const REST_MS = 10_000;
/** As in `LinePool`. */
const POOL_IDLE_MS = 2000;
/** Pending calls of one process. More would only make the queues of locks longer. */
const PENDING_MAX = 8;

/** The same plan always gives the same outcome. */
export async function runLibrary(
  plan: LibraryPlan,
  pump: Pump,
  narratorFor: (scheduler: Scheduler) => Narrator | undefined,
): Promise<CountedOutcome> {
  const scheduler = new Scheduler({ eventsMax: EVENTS_MAX });
  const judge = new Judge(scheduler, narratorFor(scheduler));
  const scenes: Scene[] = [];
  const overload = plan.overload && new OverloadRun(plan, plan.overload, scheduler, judge);
  const deploys = plan.deploys === undefined ? undefined : new Deploys(plan, scheduler, judge);
  const disks = plan.badDisks === undefined ? undefined : new BadDisks(plan, scheduler, judge);
  const space = plan.space && new SpaceRun(plan, plan.space, scheduler, judge);
  const script = scriptOf({ plan, scheduler, judge, figures: {} });
  const special = space ?? overload ?? deploys ?? disks ?? script;
  const play = async (): Promise<void> => {
    if (special !== undefined) return await special.play();
    const operator = new Operator(plan.seed);
    let sequel: Sequel | undefined;
    do {
      const scene = new Scene(plan, scheduler, judge, sequel);
      const disaster = plan.disasters?.[scenes.length];
      scenes.push(scene);
      sequel = await new Run(scene).play(operator, disaster);
      for (const check of scene.finally) check();
    } while (sequel !== undefined);
  };
  const isRough = (): boolean => scenes.at(-1)?.isRough === true;
  const onRarePath = (): void => judge.uses("maybe points");
  decideMaybe(plan.realism && rarePaths(plan.seed, plan.realism, isRough, onRarePath));
  judge.uses(...featuresOf(plan));
  onFailedAssertion((error) => judge.threw(error));
  try {
    await scheduler.run(() => Promise.race([play(), judge.failed]), pump);
  } catch (error) {
    judge.threw(error);
  } finally {
    onFailedAssertion(undefined);
    decideMaybe(undefined);
  }
  return {
    failure: judge.failure,
    hash: scheduler.trace.digest(),
    figures: { ...figuresOf(plan, scheduler, scenes), ...special?.figures },
    marks: [...judge.checked.keys(), ...judge.situations].sort(),
    checked: Object.fromEntries(judge.checked),
    ...judge.usage,
  };
}

class Run {
  readonly #scene: Scene;
  readonly #faults: Faults;
  readonly #maps: MapCalls;
  readonly #server: ServerCalls | undefined;
  readonly #leaders: Leaders | undefined;
  readonly #families: Readonly<Record<Family, (program: Program) => Promise<void>>>;

  constructor(scene: Scene) {
    const jobs = new JobCalls(scene);
    this.#scene = scene;
    this.#faults = new Faults(scene);
    this.#maps = new MapCalls(scene);
    const { plan } = scene.world;
    this.#server = plan.etcdClients === undefined ? undefined : new ServerCalls(scene);
    this.#leaders = plan.priorities && new Leaders(scene);
    this.#families = {
      machine: (program) => machineCall(scene, program),
      locks: (program) => leaseCall(scene, program),
      jobs: (program) => jobs.call(program),
      maps: (program) => this.#maps.call(program),
      keys: (program) => keyCall(scene, program),
    };
  }

  /** Plays one era. Resolves with the beginning of the next, if there is one. */
  async play(operator: Operator, disaster: Disaster | undefined): Promise<Sequel | undefined> {
    const scene = this.#scene;
    const { world, judge } = scene;
    const tick = (): void => {
      if (world.isOver) return;
      world.scheduler.after(TICK_MS, tick);
      scene.tick();
    };
    tick();
    const schedules = new ScheduleCalls(scene);
    scene.onOpened = (program) => {
      this.#leaders?.opened(program);
      if (program.node > 0) this.#server?.serve(program);
      schedules.begin(program);
      judge.spawn(this.#use(program));
    };
    operator.begin(scene, disaster);
    if (this.#server !== undefined) judge.spawn(this.#server.play(world.plan.etcdClients ?? 0));
    if (this.#leaders !== undefined) judge.spawn(this.#leaders.change());
    if (world.has("large")) judge.spawn(this.#writeLarge());
    if (world.has("stream")) judge.spawn(this.#stream());
    await this.#faults.play();
    const sequel = disaster && (await operator.strike(scene, disaster));
    this.#faults.heal();
    if (sequel === undefined) await this.#finish();
    return sequel;
  }

  async #recover(): Promise<void> {
    const { world, calm, machineState } = this.#scene;
    await this.#until("members: recover after the faults", RECOVERY_MS, () => {
      this.#faults.restoreMembers();
      const isWell = ({ program }: Host): boolean =>
        program !== undefined && calm.isFor(program, LAG_MS + TICK_MS);
      if (this.#faults.isBusy) return "a fault";
      // It may wait for an operator.
      if (world.programs.some(({ member }) => member?.isHalted)) machineState.disagreement();
      return world.hosts.find((host) => !isWell(host))?.name;
    });
  }

  async #prefer(leaders: Leaders): Promise<void> {
    const { dice, plan } = this.#scene.world;
    await leaders.settle();
    if (await leaders.stay()) {
      // Minutes of a busy plan take too long to simulate.
      if (dice.chance(50) && !plan.isBusy) await new Ordeal(this.#scene, leaders).play();
      else if (dice.chance(50) && plan.members === 3) await leaders.leaveToLowest();
      else await leaders.demote();
      await this.#recover();
      await leaders.settle();
    }
    await this.#recover();
  }

  async #finish(): Promise<void> {
    const { world } = this.#scene;
    await this.#recover();
    if (this.#leaders !== undefined) await this.#prefer(this.#leaders);
    const busy = world.programs.filter((program) => this.#isBusy(program));
    await Promise.all(busy.map((program) => findLeader(this.#scene, program)));
    for (const program of world.programs) this.#call(program);
    await world.clock.sleep(world.dice.between(1, 2 * TICK_MS));
    // While all is well and work is running, which is when `close` promises most.
    await this.#close(world.hosts.filter(({ node }) => node === 0 && world.dice.chance(30)));
    await this.#end();
  }

  /** Ends all loops and calls, then closes the clients, then the members. */
  async #end(): Promise<void> {
    const scene = this.#scene;
    const { world, calls, holders } = scene;
    const members = world.programs.filter(({ node }) => node > 0);
    scene.isOver = true;
    if (scene.machineState.needsCommand) await write(scene, world.dice.pick(members));
    await this.#until("call: ends by its deadline", RECOVERY_MS, () =>
      world.programs
        .flatMap((one) => calls.pendingOf(one))
        .find((text) => !text.startsWith("map.changes")),
    );
    await this.#until("rpc: ends by its deadline", RECOVERY_MS, () =>
      (this.#server?.running ?? 0) > 0 ? "a client of etcd's API" : undefined,
    );
    await this.#until("lock: no key stays without its call", LAG_MS, () => {
      return world.programs.flatMap((one) => holders.queues.keysOf(one.name))[0]?.key;
    });
    await this.#until("call: leaves no listener", LAG_MS, () =>
      world.programs.map((one) => calls.listeningOf(one)).find((text) => text !== undefined),
    );
    await this.#close(world.hosts.filter(({ node }) => node === 0));
    // As the operating system does with connections that have been silent for long.
    for (const connection of world.connections) if (connection.isStalled) connection.reset();
    await this.#leaveNothing(members, true);
    await this.#until("members: states are equal", RECOVERY_MS, () =>
      scene.machineState.disagreement(),
    );
    const { backups } = scene;
    if (backups)
      await this.#until("backups: go on after the faults", RECOVERY_MS, () => backups.lacking);
    else await this.#leaveNothing(members, false);
    if (world.dice.chance(5) && !world.has("patient")) await this.#rest();
    if (backups) {
      // They have reads and entries of their own, and frequent ones leave no pause.
      await Promise.all(members.map(({ member }) => member?.parts?.port.backups?.close()));
      await this.#leaveNothing(members, false);
    }
    for (const one of members) {
      const { state, failure } = one.member?.parts?.replica.status() ?? {};
      scene.judge.expect("members: none stops", state === "running", one, () => `${failure}`);
    }
    await this.#close(world.hosts);
  }

  async #leaveNothing(members: readonly Program[], isRepairing: boolean): Promise<void> {
    const check = "call: leaves nothing pending";
    const pooledAt = (member: Program): number =>
      this.#scene.world
        .connectionsOf(member)
        .filter((one) => one.member === member && one.client.node > 0 && one.isOpenAtMember).length;
    const keptAt = (one: Program, pooled: number): string | undefined =>
      one.member && keptBy(one.member, this.#maps.countOf(one), isRepairing, pooled);
    await this.#until(check, LAG_MS, () =>
      members.map((one) => keptAt(one, pooledAt(one))).find(Boolean),
    );
    // A member keeps the connection on which it has relayed a renewal for the next one.
    await this.#until(check, LAG_MS + POOL_IDLE_MS, () =>
      members.map((one) => keptAt(one, 0)).find(Boolean),
    );
  }

  /** Once all that can expire has done so, nothing is written any more. */
  async #rest(): Promise<void> {
    const { world, truth, judge } = this.#scene;
    await world.clock.sleep(2 * REST_MS);
    const { index } = truth;
    await world.clock.sleep(REST_MS);
    const detail = (): string => `${truth.index - index} more entries`;
    judge.expect("members: an idle cluster stays idle", truth.index === index, undefined, detail);
  }

  async #close(hosts: readonly Host[]): Promise<void> {
    const { world } = this.#scene;
    const closing = hosts.map(async (host) => {
      if (host.program !== undefined) await closeProgram(this.#scene, host.program);
      world.kill(host, "all");
    });
    await Promise.all(closing);
  }

  /** Waits until `problem` returns nothing. */
  async #until(check: Check, limitMs: number, problem: () => string | undefined): Promise<void> {
    const { world, judge } = this.#scene;
    const deadline = this.#scene.now + limitMs;
    while (problem() !== undefined && this.#scene.now < deadline) await world.clock.sleep(TICK_MS);
    judge.expect(check, problem() === undefined, undefined, () => `still waits for ${problem()}`);
  }

  /** Begins calls without waiting for those before, also while the process closes. */
  async #use(program: Program): Promise<void> {
    const { world, calls } = this.#scene;
    const { faultsMs, isQuiet = false } = world.plan;
    const callsMs = isQuiet ? faultsMs / 2 : faultsMs;
    if (isQuiet) this.#scene.judge.spawn(watch(this.#scene, program, true));
    if (world.plan.isBusy) this.#scene.judge.spawn(bursts(this.#scene, program, callsMs));
    const gapMs = (callsMs * world.hosts.length) / world.plan.calls;
    if (this.#server !== undefined) this.#scene.judge.spawn(newCommands(this.#scene, program));
    peek(this.#scene, program);
    if (hasDisasters(world.plan) && this.#scene.ageMs < callsMs) {
      this.#scene.judge.spawn(eraCalls(this.#scene, program));
    }
    while (this.#scene.ageMs < callsMs) {
      if (calls.pendingOf(program).length < PENDING_MAX) this.#call(program);
      await program.sleep(program.dice.chance(25) ? 0 : program.dice.between(1, 2.6 * gapMs));
      if (program.isClosing && program.dice.chance(50)) return;
    }
  }

  #isBusy({ client }: Program): boolean {
    return client !== undefined && this.#scene.world.plan.isBusy === true;
  }

  #call(program: Program): void {
    const { world, judge } = this.#scene;
    const family = program.dice.pick(world.plan.families);
    judge.spawn(this.#families[family](program));
  }

  async #writeLarge(): Promise<void> {
    const scene = this.#scene;
    const { dice, clock, plan } = scene.world;
    await clock.sleep(dice.between(2000, plan.faultsMs - 1000));
    const program = scene.world.programs.find((one) => one.isAwake);
    if (program === undefined) return;
    const family = plan.families.includes("maps") ? "maps" : "keys";
    await largeRevisions(scene, program, scene.nameFor(family, program));
  }

  async #stream(): Promise<void> {
    const scene = this.#scene;
    const { clock, plan } = scene.world;
    while (scene.ageMs < Math.min(plan.faultsMs, 20_000)) {
      await clock.sleep(plan.latencyMs);
      const program = scene.world.programs.find(({ isAwake, isClosing }) => isAwake && !isClosing);
      if (program !== undefined) scene.judge.spawn(write(scene, program));
    }
  }
}

function figuresOf(plan: LibraryPlan, scheduler: Scheduler, scenes: readonly Scene[]): RunFigures {
  const sum = (of: (scene: Scene) => number): number =>
    scenes.reduce((total, scene) => total + of(scene), 0);
  const names = scenes.flatMap(({ faults }) => [...faults.keys()]);
  const { world, truth } = scenes.at(-1) ?? {};
  return {
    nodes: plan.members,
    events: scheduler.ran,
    simulatedMs: scheduler.now,
    faults: Object.fromEntries(
      names.map((name) => [name, sum((one) => one.faults.get(name) ?? 0)]),
    ),
    operations: {
      ok: sum(({ calls }) => calls.counts.ok),
      failed: sum(({ calls }) => calls.counts.failed),
      unknown: sum(({ calls }) => calls.counts.unknown),
    },
    committed: truth?.index ?? 0,
    elections: sum(({ calm }) => calm.elections),
    starts: world?.hosts.reduce((total, { starts }) => total + starts, 0) ?? 0,
    packets: sum((one) => one.world.network.figures().packets),
    bytes: sum((one) => one.world.network.figures().bytes),
    syncs: sum((one) => one.world.hosts.reduce((total, { disk }) => total + (disk?.syncs ?? 0), 0)),
  };
}
