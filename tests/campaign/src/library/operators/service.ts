/**
 * The service that the recipe `operators` looks after: the code of its catalog, the model of its
 * state, and the calls and health checks of its operator.
 */

import { isDeepStrictEqual } from "node:util";
import { type ClusterHandle, callMember, type OperatorRequest } from "@holdfast/library";
import { budgetFor, type Member, troubleIn } from "@holdfast/member";
import { assert } from "@holdfast/raft";
import type { Application } from "../application.ts";
import { PATIENT, type Setting } from "../checks/checker.ts";
import { folderIn } from "../world/copy-folder.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Caller, Host } from "../world/world.ts";
import {
  type Catalog,
  type Commands,
  catalogAt,
  commandsAt,
  emptyCatalog,
  type Queries,
} from "./catalog.ts";

export class Service {
  readonly cluster: ScriptedCluster;
  /** The files in `differing` of all members, by their paths. */
  readonly files: Map<string, readonly Uint8Array[]> = new Map();
  /** What the acknowledged commands have made of the state. */
  model: Catalog = emptyCatalog();
  /** In the code of the next processes. */
  price = 1;
  /** What throws on all members: a write to `differing`, or a function of the machine. */
  failing: "folder" | "snapshot" | "restore" | undefined;
  readonly #operator: Caller;

  constructor(setting: Setting, hasOwnSnapshot: boolean) {
    const before = hasOwnSnapshot ? (step: string) => this.#try(step) : undefined;
    const budget = budgetFor({ memoryBytes: 8e9, volumeBytes: () => 100e9 });
    const onDisk = { ...budget, cacheBytes: 0, packSizes: { thresholdBytes: 1, packBytes: 1e6 } };
    this.cluster = new ScriptedCluster(setting, {
      machineOf: () => catalogAt(this.price, before) as unknown as Application,
      budgetOf: () => (setting.plan.cacheBytes === undefined ? budget : onDisk),
      folderOf: ({ node }) => folderIn(this.files, `${node}/`, () => this.#try("folder")),
    });
    this.#operator = this.cluster.world.newCaller("root");
  }

  /** No fault hits its process, so it learns how each of its calls has ended. */
  get client(): ClusterHandle<Catalog, Commands, Queries> {
    return programOf(this.cluster.clients[0]).cluster as never;
  }

  /** Waits for such a line in the log of any member, and forgets the lines so far. */
  async logged(line: RegExp): Promise<void> {
    await this.cluster.untilLogged(line);
    this.cluster.log.length = 0;
  }

  async ready(): Promise<void> {
    const trouble = () => this.cluster.members.map(troubleOf).find(Boolean);
    await this.cluster.until("members: recover after the faults", () => !trouble(), trouble);
  }

  /** Calls the port for peers, as the command line does. */
  call(request: OperatorRequest, host?: Host): Promise<unknown> {
    const { name } = host ?? this.cluster.dice.pick(this.cluster.members);
    const { dialer, program } = this.#operator;
    this.cluster.judge.say(program, `asks ${name}: ${JSON.stringify(request)}`);
    return callMember(`${name}:1`, request, { dialer, clock: program.clock, ...PATIENT });
  }

  refused(call: Promise<unknown>, why: RegExp): Promise<void> {
    return this.cluster.fails("a refusal says why", () => call, why);
  }

  async run<N extends "sell" | "grow" | "attach">(
    name: N,
    input: Parameters<Commands[N]>[1],
  ): Promise<void> {
    await (this.client.with(PATIENT).do[name] as (input: unknown) => Promise<void>)(input);
    commandsAt(this.price)[name](this.model, input as never);
  }

  /** Runs a few commands during a fault, and compares each member with the model afterwards. */
  async work(): Promise<void> {
    const sell = async (): Promise<void> => {
      for (let left = 3; left > 0; left--) {
        await this.run("sell", [this.cluster.dice.between(0, 50_000), left]);
        await this.cluster.clock.sleep(this.cluster.dice.between(0, 300));
      }
    };
    await Promise.all([sell(), this.disturb()]);
    await this.compare();
  }

  async compare(): Promise<void> {
    await this.ready();
    for (const { cluster, member, name } of this.cluster.members.map(programOf)) {
      await cluster.kv.get("none", PATIENT);
      const isEqual = isDeepStrictEqual(member?.state, this.model);
      this.cluster.expect("each member has the state of the model", isEqual, name);
    }
  }

  /** Hits one member, and resolves when all are ready again. */
  async disturb(): Promise<void> {
    const { dice, clock, members } = this.cluster;
    const fault = dice.pick(["crash", "close", "pause", "partition"] as const);
    await clock.sleep(dice.spreadWhole(1, 1500));
    await this.cluster.injectFor(dice.pick(members), fault, dice.spreadWhole(100, 3000));
    // A leader that was replaced meanwhile has yet to learn that.
    await clock.sleep(1000);
    await this.ready();
  }

  /** Closes all members, and starts them with this price in their code. */
  async deploy(price: number): Promise<void> {
    const { world, members } = this.cluster;
    await Promise.all(members.map((host) => programOf(host).cluster.close()));
    for (const host of members) world.kill(host, "all");
    this.price = price;
    for (const host of members) world.start(host);
  }

  #try(step: string): void {
    if (this.failing === step) throw new Error(`the ${step} fails`);
  }
}

export function memberOf(host: Host): Member {
  const port = host.program?.member?.parts?.port;
  assert(port !== undefined, "memberOf: the member isn't open");
  return port;
}

export function troubleOf(host: Host): string | undefined {
  if (host.program?.handle === undefined) return "is not open";
  return troubleIn(memberOf(host).health.conditions());
}
