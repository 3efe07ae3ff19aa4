/** The cluster of the recipe `operators`: its faults, its model, and what an operator can see. */

import { isDeepStrictEqual } from "node:util";
import { type ClusterHandle, callMember, type OperatorRequest } from "@holdfast/cluster/internal";
import { budgetFor, type CopyFolder, type Member, troubleIn } from "@holdfast/member/internal";
import { assert } from "@holdfast/raft/internal";
import type { Dice } from "@holdfast/sim/internal";
import type { Scheduler } from "@holdfast/virtual";
import type { Application } from "../application.ts";
import type { Check } from "../checks/checks.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { type Caller, type Host, World } from "../world/world.ts";
import {
  type Catalog,
  type Commands,
  catalogAt,
  commandsAt,
  emptyCatalog,
  type Queries,
} from "./catalog.ts";

type SiteCheck = Check | `operators: ${string}`;

/** Longer than any fault, and than the pause between two repairs. */
export const PATIENT = { timeoutMs: 60_000 };
const LOOK_MS = 200;

export class Site {
  readonly world: World;
  readonly dice: Dice;
  readonly faults: Record<string, number> = {};
  readonly operator: Caller;
  /** What the members have logged. */
  readonly log: string[] = [];
  /** The files in `differing` of all members, by their paths. */
  readonly files: Map<string, readonly Uint8Array[]> = new Map();
  /** The hosts that should be running. */
  members: readonly Host[];
  /** What the acknowledged commands have made of the state. */
  model: Catalog = emptyCatalog();
  /** In the code of the next processes. */
  price = 1;
  /** What throws on all members: a write to `differing`, or a function of the machine. */
  failing: "folder" | "snapshot" | "restore" | undefined;
  readonly #judge: Judge<SiteCheck>;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge, hasOwnSnapshot: boolean) {
    const before = hasOwnSnapshot ? (step: string) => this.#try(step) : undefined;
    const budget = budgetFor({ memoryBytes: 8e9, volumeBytes: () => 100e9 });
    const onDisk = { ...budget, cacheBytes: 0, packSizes: { thresholdBytes: 1, packBytes: 1e6 } };
    this.#judge = judge;
    this.world = new World(plan, scheduler, {
      machineOf: () => catalogAt(this.price, before) as unknown as Application,
      budgetOf: () => (plan.cacheBytes === undefined ? budget : onDisk),
      folderOf: ({ node }) => this.#folderAt(`${node}/`),
      observed: (program, { text }) => {
        judge.say(program, text);
        this.log.push(text);
      },
      stopped: (_, error) => this.expect("members: none stops", false, error),
    });
    this.dice = this.world.dice;
    this.members = this.world.hosts.slice(0, plan.members);
    this.operator = this.world.newCaller("root");
  }

  /** No fault hits its process, so it learns how each of its calls has ended. */
  get client(): ClusterHandle<Catalog, Commands, Queries> {
    return programOf(this.world.hosts.at(-1)).cluster as never;
  }

  expect(check: SiteCheck, isKept: boolean, detail: unknown): void {
    this.#judge.expect(check, isKept, undefined, () => `${detail}`);
  }

  /** Waits until `problem` returns nothing. */
  async until(check: SiteCheck, problem: () => unknown): Promise<void> {
    for (let ms = 0; ms < PATIENT.timeoutMs && problem(); ms += LOOK_MS)
      await this.world.clock.sleep(LOOK_MS);
    this.expect(check, !problem(), problem());
  }

  /** Waits for such a line in the log of any member, and forgets the lines so far. */
  async logged(line: RegExp): Promise<void> {
    const problem = () => !this.log.some((one) => line.test(one)) && `${line} in: ${this.log}`;
    await this.until("operators: the log says what is wrong", problem);
    this.log.length = 0;
  }

  ready(): Promise<void> {
    const problem = () => this.members.map(troubleOf).find(Boolean);
    return this.until("members: recover after the faults", problem);
  }

  /** Calls the port for peers, as the command line does. */
  call(request: OperatorRequest, { name }: Host = this.dice.pick(this.members)): Promise<unknown> {
    const { dialer, program } = this.operator;
    this.#judge.say(program, `asks ${name}: ${JSON.stringify(request)}`);
    return callMember(`${name}:1`, request, { dialer, clock: program.clock, ...PATIENT });
  }

  async refused(call: Promise<unknown>, why: RegExp): Promise<void> {
    const ending = await call.then(() => "done", String);
    this.expect("operators: a refusal says why", why.test(ending), `${ending}, not ${why}`);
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
        await this.run("sell", [this.dice.between(0, 50_000), left]);
        await this.world.clock.sleep(this.dice.between(0, 300));
      }
    };
    await Promise.all([sell(), this.disturb()]);
    await this.compare();
  }

  async compare(): Promise<void> {
    await this.ready();
    for (const { cluster, member, name } of this.members.map(programOf)) {
      await cluster.kv.get("none", PATIENT);
      const isEqual = isDeepStrictEqual(member?.state, this.model);
      this.expect("operators: each member has the state of the model", isEqual, name);
    }
  }

  /** Hits one member, and resolves when all are ready again. */
  async disturb(): Promise<void> {
    const { world, dice } = this;
    const host = dice.pick(this.members);
    const { process, cluster } = programOf(host);
    const fault = dice.pick(["crash", "close", "pause", "partition"] as const);
    await world.clock.sleep(dice.spreadWhole(1, 1500));
    this.#judge.say(host.program, `fault: ${fault}`);
    this.faults[fault] = (this.faults[fault] ?? 0) + 1;
    if (fault === "close") await cluster.close();
    if (fault === "pause") process.pause();
    else if (fault === "partition") world.network.isolate(host.node);
    else world.kill(host, dice.pick(["all", "none"] as const));
    await world.clock.sleep(dice.spreadWhole(100, 3000));
    if (fault === "pause") process.resume();
    world.network.heal();
    world.start(host);
    // A leader that was replaced meanwhile has yet to learn that.
    await world.clock.sleep(1000);
    await this.ready();
  }

  /** Closes all members, and starts them with this price in their code. */
  async deploy(price: number): Promise<void> {
    await Promise.all(this.members.map((host) => programOf(host).cluster.close()));
    for (const host of this.members) this.world.kill(host, "all");
    this.price = price;
    for (const host of this.members) this.world.start(host);
  }

  #try(step: string): void {
    if (this.failing === step) throw new Error(`the ${step} fails`);
  }

  #folderAt(path: string): CopyFolder {
    const { files } = this;
    return {
      names: async () =>
        [...files.keys()].flatMap((one) => (one.startsWith(path) ? one.slice(path.length) : [])),
      pathOf: (name) => path + name,
      write: async (name, source) => {
        const chunks: Uint8Array[] = [];
        for await (const chunk of source) chunks.push(chunk);
        this.#try("folder");
        files.set(path + name, chunks);
      },
      async *read(name) {
        yield* files.get(path + name) ?? [];
      },
      remove: async (name) => void files.delete(path + name),
    };
  }
}

export function programOf(host: Host | undefined): Program {
  assert(host?.program !== undefined, "site: the host is down");
  return host.program;
}

export function memberOf(host: Host): Member {
  const port = host.program?.member?.parts?.port;
  assert(port !== undefined, "site: the member isn't open");
  return port;
}

export function troubleOf(host: Host): string | undefined {
  if (host.program?.handle === undefined) return "is not open";
  return troubleIn(memberOf(host).health.conditions());
}
