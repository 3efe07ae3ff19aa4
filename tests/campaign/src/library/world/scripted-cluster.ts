/**
 * The members and clients of a scripted recipe. No fault comes by itself: the script decides when
 * one begins and ends, so the script knows the right result of each call.
 */

import { assert } from "@holdfast/raft";
import type { Dice } from "@holdfast/sim";
import type { Application } from "../application.ts";
import { Checker, PATIENT, type Setting } from "../checks/checker.ts";
import type { Member } from "./member.ts";
import type { Program } from "./program.ts";
import { type Host, type Origin, World, type WorldEvents } from "./world.ts";

/**
 * - `crash`: the process is killed, or its machine loses power.
 * - `close`: the process closes its handle, and then crashes.
 * - `pause`: the process doesn't run.
 * - `block`: its event loop doesn't run, but its lease thread does.
 * - `partition`: a member loses its peers, but clients still reach it.
 * - `blackhole`: no connection can be made. A member loses its peers, and a client its connections.
 * - `connection`: the connections of the process are reset.
 */
export type Fault =
  | "crash"
  | "close"
  | "pause"
  | "block"
  | "partition"
  | "blackhole"
  | "connection";

export class ScriptedCluster extends Checker {
  readonly world: World;
  readonly dice: Dice;
  /** The hosts of the members that should run. A script that removes a member takes it out. */
  members: readonly Host[];
  readonly clients: readonly Host[];
  /** The machine of the processes that start from now on. Default: the usual application. */
  machine: unknown;
  /** What the members have logged. */
  readonly log: string[] = [];
  /** While this is defined, members may stop, and it collects their errors. */
  stops: string[] | undefined;
  readonly #faults: Record<string, number>;

  constructor(
    setting: Setting,
    events: Omit<WorldEvents, "observed" | "stopped"> = {},
    origin?: Origin,
  ) {
    super(setting);
    const { plan, scheduler, judge, figures } = setting;
    this.world = new World(
      plan,
      scheduler,
      {
        machineOf: () => this.machine as Application,
        ...events,
        observed: (program, { text }) => {
          judge.say(program, text);
          this.log.push(text);
        },
        stopped: (program, error) => {
          judge.expect("members: none stops", this.stops !== undefined, program, () => `${error}`);
          this.stops?.push(`${error}`);
          program.handle?.fail(error as Error);
          // A real member that has stopped closes its port, so its clients look for another one.
          if (program.member !== undefined) program.member.isClosed = true;
          for (const connection of this.world.connectionsOf(program)) connection.reset();
        },
      },
      origin,
    );
    this.#faults = { ...figures.faults };
    this.dice = this.world.dice.fork(`${plan.script}`);
    this.members = this.world.hosts.slice(0, plan.members);
    this.clients = this.world.hosts.slice(plan.members);
    Object.assign(figures, { nodes: plan.members, faults: this.#faults });
  }

  /** Starts what is down. Resolves with the members, once they have applied all that is done. */
  async settle(): Promise<readonly Member[]> {
    const { world } = this;
    const hosts = [...this.members, ...this.clients];
    for (const host of hosts) world.start(host);
    await this.until("all processes open", () => hosts.every(({ program }) => program?.handle));
    await Promise.all(world.programs.map(({ cluster }) => cluster.kv.get("none", PATIENT)));
    return world.members.map(({ member }) => member);
  }

  /** Waits for a matching line, by default in the log of any member. */
  async untilLogged(wanted: RegExp, lines: readonly string[] = this.log): Promise<void> {
    const isFound = (): boolean => lines.some((line) => wanted.test(line));
    await this.until("a mistake is reported", isFound, () => `no ${wanted} in: ${lines}`);
  }

  /** Causes a fault, and resolves with the function that heals it. */
  async inject(host: Host, fault: Fault): Promise<() => void> {
    const { world } = this;
    const program = programOf(host);
    this.#count(fault, program);
    switch (fault) {
      case "close":
      case "crash":
        if (fault === "close") await program.cluster.close();
        world.kill(host, this.dice.pick(["all", "some", "none"]));
        return () => world.start(host);
      case "pause":
        program.process.pause();
        program.thread?.process.pause();
        return () => {
          program.process.resume();
          program.thread?.process.resume();
        };
      case "block":
        program.process.pause();
        return () => program.process.resume();
      case "partition":
        world.network.isolate(host.node);
        return () => world.network.heal();
      case "blackhole":
        host.cuts++;
        if (host.node > 0) world.network.isolate(host.node);
        for (const connection of world.connectionsOf(program))
          if (host.node === 0 || connection.client === program.thread) connection.stall();
        return () => {
          host.cuts--;
          if (host.node > 0) world.network.heal();
        };
      case "connection":
        for (const connection of world.connectionsOf(program)) connection.reset();
        return () => {};
    }
  }

  /** Causes a fault, and heals it after this time. The cluster has yet to recover then. */
  async injectFor(host: Host, fault: Fault, durationMs: number): Promise<void> {
    const heal = await this.inject(host, fault);
    await this.clock.sleep(durationMs);
    heal();
  }

  /** Cuts the power of all machines at once, and then settles. */
  blackout(): Promise<readonly Member[]> {
    this.#count("blackout", undefined);
    for (const host of this.world.hosts) this.world.kill(host, "some");
    return this.settle();
  }

  #count(fault: Fault | "blackout", program: Program | undefined): void {
    this.#faults[fault] = (this.#faults[fault] ?? 0) + 1;
    this.judge.say(program, `fault: ${fault}`);
  }
}

/** The process of a host, which must be running. */
export function programOf(host: Host | undefined): Program {
  assert(host?.program !== undefined, "programOf: the host is down");
  return host.program;
}
