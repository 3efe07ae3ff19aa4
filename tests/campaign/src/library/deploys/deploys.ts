/**
 * Deploys changed commands without a new version, to all members at once or to one of them, and
 * does what the guide tells an operator to do if members refuse: docs/reference/comparing.md.
 */

import { type At, nextVersion } from "@holdfast/library";
import { isDifference, troubleIn } from "@holdfast/member";
import { NotCommittedError, SnapshotRefusedError } from "@holdfast/replica";
import type { RunFigures } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import type { Application } from "../application.ts";
import type { Check } from "../checks/checks.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { type Host, World } from "../world/world.ts";
import { CALLS, Customers, FIRST_PRICES, HOLD_MS, type Prices, shopIn, shopOf } from "./shop.ts";

/** `kill` and `power` come in the middle of the traffic. `idle` is one of them after a pause. */
type Stop = "close" | "kill" | "power" | "idle";
type Command = keyof Prices;

/** Members that can agree by themselves have done so by then. */
const READY_MS = 12_000;
/** For the calls in flight and their timers to end, and for the members to save their states. */
const IDLE_MS = 3000;
/** A member waits only so long for the others to report what they have answered. */
const START_GAP_MS = 150;
const LOOK_MS = 100;
/** The members compare their states this often, which then takes a few round trips. */
const ROUND_MS = 2000;

export class Deploys {
  readonly #world: World;
  readonly #judge: Judge;
  readonly #customers: Customers;
  readonly #members: readonly Host[];
  /** Of the next process on each machine. */
  readonly #releases = new Map<Host, Prices>();
  readonly #stops = new Map<string, number>();
  /** The command that has used a price for each call, and when it first ran on any member. */
  readonly #calls = new Map<number, { readonly name: Command; readonly at: number }>();
  /** The calls that the last process of each member has run. */
  readonly #ranOn = new Map<Host, Set<number>>();
  readonly #isLarge: boolean;
  /** A placeholder can stand only for a version that isn't atomic, as none of 0.10 is. */
  readonly #triesVersion: boolean;
  /** During a rollout: whether the member with the changed command has replayed no call of it. */
  #isUnnoticed: (() => boolean) | undefined;
  /** The first entry that this member has then run with the changed command. */
  #wrongFrom = Number.POSITIVE_INFINITY;
  /** The member whose next process has a higher version, with `upgrade` after a placeholder. */
  #upgraded: Host | undefined;
  #prices = FIRST_PRICES;
  #hasTraffic = false;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge) {
    this.#judge = judge;
    this.#customers = new Customers(judge);
    this.#world = new World(plan, scheduler, {
      machineOf: (host) => this.#shopFor(host),
      opened: (program) => judge.spawn(this.#use(program)),
      observed: (program, { text }) => judge.say(program, text),
      stopped: (program, error) =>
        judge.expect("members: none stops", false, program, () => `${error}`),
    });
    this.#members = this.#world.hosts.filter(({ node }) => node > 0);
    this.#isLarge = this.#varies(15);
    this.#triesVersion = plan.members > 1 && this.#varies(50);
  }

  get figures(): Pick<RunFigures, "faults" | "operations"> {
    return { faults: Object.fromEntries(this.#stops), operations: this.#customers.counts };
  }

  async play(): Promise<void> {
    const { dice, hosts, plan } = this.#world;
    await this.#start(hosts, this.#prices);
    await this.#expectReady("members: recover after the faults");
    for (let nth = 0; nth < (plan.deploys ?? 0); nth++) {
      const isRolling =
        plan.members > 1 && (plan.snapshotEvery === 0 ? dice.chance(30) : this.#varies(40));
      const mayQuote = !isRolling || this.#varies(50);
      const changed = dice.pick<Command>([
        "sell",
        "give",
        "expire",
        ...(mayQuote ? (["quote"] as const) : []),
      ]);
      const next = { ...this.#prices, [changed]: 2 + nth };
      if (isRolling) await this.#rollOut(next, changed);
      else await this.#deploy(next, changed);
      await this.#checkServing();
    }
    if (this.#triesVersion) await this.#tryVersion();
    this.#world.end();
  }

  /** A plain plan replays a seed of an earlier release, so it must draw no further numbers. */
  #varies(percent: number): boolean {
    const { plan, dice } = this.#world;
    return plan.realism !== undefined && dice.chance(percent);
  }

  #shopFor(host: Host): Application {
    const prices = this.#releaseOf(host);
    const ran = new Set<number>();
    this.#ranOn.set(host, ran);
    const priceOf = (name: Command, id: number, { index }: At): number => {
      ran.add(id);
      if (!this.#calls.has(id)) this.#calls.set(id, { name, at: this.#world.clock.now() });
      if (prices[name] !== this.#prices[name] && this.#isUnnoticed?.() === true) {
        this.#customers.unsure.set(id, "answer-before-comparison");
        this.#wrongFrom = Math.min(this.#wrongFrom, index);
      }
      return prices[name];
    };
    const shop = { ...shopOf(priceOf, this.#isLarge), atomic: !this.#triesVersion };
    if (host !== this.#upgraded) return shop as unknown as Application;
    const changes = { ...shop, upgrade: (old: object) => old } as never;
    return nextVersion({ state: () => ({}), commands: {} }, changes) as unknown as Application;
  }

  #callsOf(command: Command, since = 0): readonly number[] {
    return [...this.#calls].flatMap(([id, { name, at }]) =>
      name === command && at >= since ? [id] : [],
    );
  }

  async #deploy(next: Prices, changed: Command): Promise<void> {
    const { dice, plan, clock } = this.#world;
    const stop = this.#varies(25) ? "power" : dice.pick(["close", "kill", "kill", "idle"] as const);
    const isSaved = stop === "close" || stop === "idle";
    const isWarm = dice.chance(isSaved ? 80 : 20);
    if (isWarm) await this.#callEach();
    await this.#work(dice.pick([1, 1, 30, 500, 2500]));
    await this.#stop(this.#members, stop);
    const comparedAt = clock.now() - ROUND_MS - 10 * plan.latencyMs;
    for (const id of stop === "power" ? this.#callsOf(changed, comparedAt) : [])
      this.#customers.unsure.set(id, "answer-before-blackout");
    const earlier = this.#prices;
    this.#prices = next;
    await this.#start(this.#members, next);
    // A member that has nothing to replay can't tell the others that it has the new code too.
    const isAlike = plan.members === 1 || (isWarm && plan.snapshotEvery === 0);
    const isReady = await this.#becomesReady();
    if (isSaved) {
      const isKept = isReady || this.#judge.excuses("some-replay-no-change", !isAlike);
      const detail = (): string => `${this.#members.map(troubleOf)}`;
      this.#judge.expect("deploy: a saved state just works", isKept, undefined, detail);
    }
    if (!isReady) await this.#help(earlier, changed);
    // A snapshot of the last seconds gives one member the earlier past, so the states differ.
    else if (stop === "power" && this.#members.some(reportsDifference)) await this.#adopt();
  }

  /** One member gets the new code, and must halt the rollout until it has the earlier one again. */
  async #rollOut(next: Prices, changed: Command): Promise<void> {
    const { dice, clock, plan } = this.#world;
    const judge = this.#judge;
    const host = dice.pick(this.#members);
    const stop = this.#varies(25) ? "power" : dice.pick(["close", "kill", "idle"] as const);
    const isMissed = dice.chance(30);
    if (!isMissed) await this.#callEach();
    await this.#stop([host], stop);
    if (isMissed) await this.#callEach();
    const earlier = this.#callsOf(changed);
    const isHidden = (): boolean =>
      plan.snapshotEvery > 0 && !earlier.some((id) => this.#ranOn.get(host)?.has(id));
    this.#isUnnoticed = isHidden;
    await this.#start([host], next);
    for (let ms = 0; ms < READY_MS / 3; ms += LOOK_MS) {
      const isHalted =
        troubleOf(host) !== undefined ||
        judge.excuses("change-not-replayed", isHidden()) ||
        judge.excuses("only-results-differ", changed === "quote" && isMissed);
      judge.expect("deploy: a rollout halts", isHalted, host.program, () => "it is ready");
      await clock.sleep(LOOK_MS);
    }
    await this.#rollBack(host, changed === "quote" && troubleOf(host) === undefined);
  }

  /** `hasQuoted`: the changed code has served, with other results. */
  async #rollBack(host: Host, hasQuoted: boolean): Promise<void> {
    const judge = this.#judge;
    await this.#stop([host], this.#world.dice.pick(["close", "kill"] as const));
    const wrongFrom = this.#wrongFrom;
    this.#wrongFrom = Number.POSITIVE_INFINITY;
    this.#isUnnoticed = undefined;
    await this.#start([host], this.#prices);
    const isReady = await this.#becomesReady();
    const restoredAt =
      host.program?.member?.parts?.port.machine.agreement.start?.snapshotIndex ?? 0;
    const isKept =
      isReady ||
      judge.excuses("snapshot-of-changed-code", restoredAt >= wrongFrom) ||
      judge.excuses("answers-of-changed-code", hasQuoted);
    const detail = (): string => `${this.#members.map(troubleOf)}`;
    judge.expect("deploy: the earlier code is a way out", isKept, undefined, detail);
    const sound = this.#members.find((other) => other !== host);
    if (isReady || sound === undefined) return;
    await sound.program?.member?.parts?.port.membership.adopt(sound.node);
    await this.#expectReady("deploy: adopt is a way out");
  }

  /** Neither the regular snapshots nor those that an operator asks for may end a rollback. */
  async #tryVersion(): Promise<void> {
    const { dice } = this.#world;
    const host = dice.pick(this.#members);
    await this.#stop([host], dice.pick(["close", "kill"] as const));
    this.#upgraded = host;
    await this.#start([host], this.#prices);
    this.#upgraded = undefined;
    await this.#work(dice.pick([500, 2500]));
    const replica = host.program?.member?.parts?.replica;
    try {
      if (dice.chance(30)) await replica?.snapshot();
      else for await (const _chunk of replica?.backup() ?? []);
    } catch (error) {
      if (!(error instanceof SnapshotRefusedError || error instanceof NotCommittedError))
        throw error;
    }
    await this.#stop([host], dice.pick(["close", "kill", "power", "idle"] as const));
    await this.#start([host], this.#prices);
    await this.#expectReady("deploy: the earlier code is a way out");
  }

  async #help(earlier: Prices, changed: string): Promise<void> {
    const { dice, plan, programs } = this.#world;
    const judge = this.#judge;
    const troubles = this.#members.map(troubleOf);
    judge.situations.add("members refuse a replay");
    const isNamed = troubles.some(
      (text) => text?.includes(`"${changed}"`) || text?.includes("..."),
    );
    judge.expect("deploy: a refusal names the command", isNamed, undefined, () => `${troubles}`);
    for (const program of programs) {
      const put = shopIn(program).kv.put("key", "value", { timeoutMs: READY_MS });
      const failure = await put.then(() => undefined, String);
      judge.expect("deploy: keys go on", failure === undefined, program, () => `${failure}`);
    }
    // Otherwise a member has served the new code, and the earlier code would rewrite that.
    if (troubles.includes(undefined) || dice.chance(35)) return await this.#adopt();
    await this.#stop(this.#members, dice.pick(["close", "kill"] as const));
    await this.#start(this.#members, earlier);
    if (plan.members === 1) await this.#expectReady("deploy: the earlier code is a way out");
    else if (!(await this.#becomesReady())) await this.#adopt();
    for (const program of this.#world.programs) await this.#customers.ask(program);
    await this.#stop(this.#members, "close");
    await this.#start(this.#members, this.#prices);
    if (plan.members === 1) await this.#expectReady("deploy: a saved state just works");
    else if (!(await this.#becomesReady())) await this.#adopt();
  }

  async #adopt(): Promise<void> {
    const { node, program } = this.#world.dice.pick(this.#members);
    this.#judge.situations.add("an operator chooses the state");
    this.#hasTraffic = false;
    await this.#world.clock.sleep(HOLD_MS);
    this.#customers.forget();
    await program?.member?.parts?.port.membership.adopt(node);
    this.#customers.forget();
    await this.#expectReady("deploy: adopt is a way out");
  }

  async #checkServing(): Promise<void> {
    for (const program of this.#world.programs) {
      const isServed = await this.#customers.ask(program);
      const price = isServed && (await this.#customers.call(program, "quote"));
      const isNew = price === this.#prices.quote || (program.node === 0 && !price);
      this.#judge.expect("deploy: new calls use the new code", isNew, program, () => `${price}`);
    }
  }

  /** Afterwards the log of each running member has each command. */
  async #callEach(): Promise<void> {
    const { clock, plan } = this.#world;
    // A member takes a snapshot after it has taken another state.
    await clock.sleep(HOLD_MS + 10 * plan.latencyMs);
    const program = this.#members.find((host) => host.program !== undefined)?.program;
    for (const name of CALLS) {
      const { ok } = this.#customers.counts;
      const dueAt = clock.now() + READY_MS;
      while (program && ok === this.#customers.counts.ok) {
        const detail = (): string => `${this.#members.map(troubleOf)}`;
        this.#judge.expect(
          "call: succeeds while all is well",
          clock.now() < dueAt,
          program,
          detail,
        );
        await this.#customers.call(program, name);
        // A member that refuses its replay fails a call at once.
        if (ok === this.#customers.counts.ok) await clock.sleep(LOOK_MS);
      }
    }
    await clock.sleep(2 * HOLD_MS + 10 * plan.latencyMs);
  }

  async #work(ms: number): Promise<void> {
    const { dice, clock } = this.#world;
    this.#hasTraffic = true;
    await clock.sleep(ms);
    // The stop follows at once, when perhaps no other member knows that the command is committed.
    await this.#customers.call(dice.pick(this.#world.programs), dice.pick(CALLS));
  }

  async #stop(hosts: readonly Host[], stop: Stop): Promise<void> {
    const { dice, clock } = this.#world;
    this.#judge.say(undefined, `${stop}: ${hosts.map(({ name }) => name)}`);
    this.#stops.set(stop, (this.#stops.get(stop) ?? 0) + 1);
    if (stop === "idle") {
      this.#hasTraffic = false;
      await clock.sleep(IDLE_MS);
    }
    const losesPower = stop === "power" || (stop === "idle" && dice.chance(30));
    const stopOne = async (host: Host): Promise<void> => {
      if (stop === "close") {
        await clock.sleep(dice.pick([0, 0, 200]));
        await host.program?.cluster.close();
      }
      const keep = this.#varies(50) ? "some" : "none";
      this.#world.kill(host, losesPower ? keep : "all");
    };
    await Promise.all(hosts.map(stopOne));
  }

  async #start(hosts: readonly Host[], prices: Prices): Promise<void> {
    const { dice, clock } = this.#world;
    this.#judge.say(undefined, `start with ${JSON.stringify(prices)}`);
    for (const host of hosts) this.#releases.set(host, prices);
    const gives = new Set(this.#members.map((host) => this.#releaseOf(host).give));
    this.#customers.givePrice = gives.size === 1 ? prices.give : undefined;
    this.#hasTraffic = dice.chance(70);
    for (const host of dice.some(hosts, hosts.length)) {
      this.#world.start(host);
      await clock.sleep(dice.between(0, START_GAP_MS));
    }
  }

  #releaseOf(host: Host): Prices {
    return this.#releases.get(host) ?? FIRST_PRICES;
  }

  async #becomesReady(): Promise<boolean> {
    for (let ms = 0; ms < READY_MS; ms += LOOK_MS) {
      // A member may learn from the last report that it has to stop.
      await this.#world.clock.sleep(LOOK_MS);
      if (this.#members.every((host) => troubleOf(host) === undefined)) return true;
    }
    return false;
  }

  async #expectReady(check: Check): Promise<void> {
    const isReady = await this.#becomesReady();
    this.#judge.expect(check, isReady, undefined, () => `${this.#members.map(troubleOf)}`);
  }

  /** Each process asks as soon as it is open, and later has one call after the other. */
  async #use(program: Program): Promise<void> {
    const customers = this.#customers;
    const { dice } = program;
    if (program.node > 0) customers.peek(program, this.#members.length === 1);
    this.#judge.spawn(customers.ask(program));
    for (; ; await program.sleep(dice.between(1, 400))) {
      if (!this.#hasTraffic) continue;
      await (dice.chance(30) ? customers.ask(program) : customers.call(program, dice.pick(CALLS)));
    }
  }
}

function reportsDifference({ program }: Host): boolean {
  return program?.member?.parts?.port.machine.problems.some(isDifference) === true;
}

/** As in `status()`. */
function troubleOf({ program }: Host): string | undefined {
  const parts = program?.member?.parts;
  if (parts === undefined) return "is not open";
  return troubleIn(parts.port.health.conditions());
}
