/** The cluster of the recipe `waits`, and its faults. Two of its processes never crash. */

import { assert } from "@holdfast/raft/internal";
import type { Dice } from "@holdfast/sim/internal";
import type { Scheduler } from "@holdfast/virtual";
import type { Application } from "../application.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { type Host, World } from "../world/world.ts";
import { type OfficeHandle, officeOf } from "./office.ts";

/** Long enough for several elections that fail. */
export const PATIENT = { timeoutMs: 60_000 };

export class Floor {
  readonly world: World;
  readonly judge: Judge<string>;
  readonly dice: Dice;
  readonly faults = { crash: 0, pause: 0, partition: 0, connection: 0 };
  /** The evaluations of the query `report` on all members, and their CPU time. */
  readonly reports = { count: 0, ms: 0 };

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge<string>) {
    const onReport = (host: Host, costMs: number): void => {
      this.reports.count++;
      this.reports.ms += costMs;
      host.program?.process.spend(costMs);
    };
    this.judge = judge;
    this.world = new World(plan, scheduler, {
      machineOf: (host) => officeOf((costMs) => onReport(host, costMs)) as Application,
      stopped: (program, error) =>
        judge.expect("members: none stops", false, program, () => `${error}`),
    });
    this.dice = this.world.dice.fork("waits");
  }

  /** A member and a client. */
  get callers(): readonly [Program, Program] {
    const [member, client] = this.world.hosts.slice(-2).map(({ program }) => program);
    assert(member !== undefined && client !== undefined, "floor: a caller is down");
    return [member, client];
  }

  get now(): number {
    return this.world.clock.now();
  }

  async start(): Promise<void> {
    const { world } = this;
    for (const host of world.hosts) world.start(host);
    await this.until("waits: all open", () => world.programs.length === world.hosts.length);
  }

  /** Resolves when all processes have caught up. */
  async settle(): Promise<void> {
    await this.start();
    await Promise.all(this.world.programs.map(({ cluster }) => cluster.kv.get("none", PATIENT)));
  }

  /** Causes one fault, and resolves when it has healed. */
  async fault(): Promise<void> {
    const { world, dice } = this;
    const kind = dice.pick(["crash", "pause", "partition", "connection"] as const);
    const host = dice.pick(world.hosts.slice(0, kind === "crash" ? -2 : -1));
    this.faults[kind]++;
    this.judge.say(host.program, `has the fault ${kind}`);
    if (kind === "crash") world.kill(host, dice.pick(["all", "some"]));
    else if (kind === "pause") host.program?.process.pause();
    else if (kind === "partition") world.network.isolate(host.node);
    else this.disconnect();
    await world.clock.sleep(dice.spreadWhole(50, 4000));
    if (kind === "pause") host.program?.process.resume();
    world.network.heal();
    await this.settle();
  }

  disconnect(): void {
    for (const connection of this.world.connectionsOf(this.callers[1])) connection.reset();
  }

  async until(check: string, isTrue: () => boolean, detail = ""): Promise<void> {
    const deadline = this.now + PATIENT.timeoutMs;
    while (!isTrue() && this.now < deadline) await this.world.clock.sleep(20);
    this.expect(check, isTrue(), `${detail} waits in vain`);
  }

  expect(check: string, isKept: boolean, detail: string): void {
    this.judge.expect(check, isKept, undefined, () => detail);
  }
}

/** The calls of the machine. The signal ends watches. */
export function callsOf(program: Program, signal?: AbortSignal): ReturnType<OfficeHandle["with"]> {
  return (program.cluster as unknown as OfficeHandle).with({
    ...PATIENT,
    ...(signal && { signal }),
  });
}
