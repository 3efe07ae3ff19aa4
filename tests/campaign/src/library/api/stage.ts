/**
 * The cluster on which an episode of the recipe `api` plays. One process makes the calls, while the
 * other members crash one at a time. A majority is always left, so every call has one right result.
 */

import { inspect, isDeepStrictEqual } from "node:util";
import type { ClusterHandle, StorePort } from "@holdfast/cluster/internal";
import { assert } from "@holdfast/raft/internal";
import type { Dice } from "@holdfast/sim/internal";
import type { Scheduler } from "@holdfast/virtual";
import type { Application } from "../application.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import { type Host, World } from "../world/world.ts";
import { type Commands, type Queries, SHELF, type Shelf } from "./shelf.ts";

export type Handle = ClusterHandle<Shelf, Commands, Queries>;

/** Long enough for several elections that fail. */
export const PATIENT = { timeoutMs: 60_000 };
/** The memory of each process for lists, maps and watches. */
export const LIST_BYTES_MAX = 4e6;

export class Stage {
  readonly world: World;
  readonly dice: Dice;
  readonly members: readonly Host[];
  readonly faults = { crash: 0, blackout: 0 };
  /** What the members have logged. */
  readonly logged: string[] = [];
  /** The calls and jobs that a tracer has seen to end. */
  readonly spans: string[] = [];
  /** The machine of processes that start from now on. */
  release: unknown = SHELF;
  /** While this is defined, members may stop, and it collects their errors. */
  stops: string[] | undefined;
  readonly #judge: Judge<string>;
  readonly #caller: Host;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge<string>) {
    const tracePromise = (run: () => Promise<unknown>, message: object): unknown => {
      const { operation, name } = Object(message);
      return run().finally(() => this.spans.push(`${operation} ${name}`));
    };
    const tracingChannel = () => ({ hasSubscribers: true, tracePromise });
    this.#judge = judge;
    this.world = new World(plan, scheduler, {
      platform: { tracingChannel, listBytesMax: LIST_BYTES_MAX },
      machineOf: () => this.release as Application,
      observed: (_, { text }) => this.logged.push(text),
      stopped: (program, error) => {
        judge.expect("members: none stops", this.stops !== undefined, program, () => `${error}`);
        this.stops?.push(`${error}`);
        program.handle?.fail(error as Error);
      },
    });
    this.dice = this.world.dice.fork("api");
    this.members = this.world.hosts.filter(({ node }) => node > 0);
    this.#caller = this.dice.pick(this.world.hosts.slice(-2));
  }

  get program(): Program {
    assert(this.#caller.program !== undefined, "stage: the caller is down");
    return this.#caller.program;
  }

  get cluster(): Handle {
    return this.program.cluster as unknown as Handle;
  }

  get calls(): ReturnType<Handle["with"]> {
    return this.cluster.with(PATIENT);
  }

  get store(): StorePort {
    const port = this.program.client ?? this.program.member?.parts?.port;
    assert(port !== undefined, "stage: the caller isn't open");
    return port.store;
  }

  /** Starts what is down. Resolves with the members, once they have applied all that is done. */
  async settle(): Promise<readonly Member[]> {
    const { world } = this;
    for (const host of world.hosts) world.start(host);
    await this.until("all processes open", () => world.programs.length === world.hosts.length);
    await Promise.all(world.programs.map(({ cluster }) => cluster.kv.get("none", PATIENT)));
    return world.members.map(({ member }) => member);
  }

  blackout(): Promise<readonly Member[]> {
    this.faults.blackout++;
    this.#judge.say(undefined, "the power fails");
    for (const host of this.world.hosts) this.world.kill(host, "some");
    return this.settle();
  }

  /** Does the work while members crash, and then settles. */
  async amidCrashes(work: () => Promise<unknown>): Promise<readonly Member[]> {
    const { world } = this;
    const { dice, clock, plan } = world;
    let left = plan.members < 3 ? 0 : 2;
    const crash = async (): Promise<void> => {
      await clock.sleep(dice.spreadWhole(1, 40) * plan.latencyMs);
      if (left-- <= 0) return;
      const host = dice.pick(this.members.filter((one) => one !== this.#caller));
      this.faults.crash++;
      this.#judge.say(host.program, "crashes");
      world.kill(host, dice.pick(["all", "some"]));
      await clock.sleep(dice.spreadWhole(10, 2000));
      await this.settle();
      await crash();
    };
    const end = (): void => {
      left = 0;
    };
    await Promise.all([crash(), work().then(end)]);
    return await this.settle();
  }

  equal(check: string, got: unknown, wanted: unknown): void {
    const detail = (): string => `got ${brief(got)}, wanted ${brief(wanted)}`;
    this.#expect(check, isDeepStrictEqual(got, wanted), detail);
  }

  /** The call must throw or reject. `wanted` must match the code and the message of the error. */
  async fails(check: string, call: () => unknown, wanted: RegExp | string): Promise<void> {
    const text = await errorOf(call);
    const isRight = typeof wanted === "string" ? text.includes(wanted) : wanted.test(text);
    this.#expect(check, isRight, () => `got ${text}, wanted ${wanted}`);
  }

  async until(check: string, isTrue: () => boolean, detail: unknown = this.logged): Promise<void> {
    const { clock } = this.world;
    const deadline = clock.now() + PATIENT.timeoutMs;
    while (!isTrue() && clock.now() < deadline) await clock.sleep(20);
    this.#expect(check, isTrue(), () => brief(detail));
  }

  reports(wanted: RegExp, lines: readonly string[] = this.logged): Promise<void> {
    const isFound = (): boolean => lines.some((line) => wanted.test(line));
    return this.until("a mistake is reported", isFound, [wanted, lines]);
  }

  #expect(check: string, isKept: boolean, detail: () => string): void {
    this.#judge.say(undefined, `checks that ${check}`);
    this.#judge.expect(`api: ${check}`, isKept, this.#caller.program, detail);
  }
}

/** The code and the message of what the call throws, or "no error". */
export async function errorOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return "no error";
  } catch (error) {
    return `${Object(error).code} ${Object(error).message}`;
  }
}

function brief(value: unknown): string {
  return inspect(value, { depth: 4, maxArrayLength: 12, maxStringLength: 300 });
}
