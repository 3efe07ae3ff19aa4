/**
 * A run of the recipe `rollouts`. A careless operator abandons rollouts, skips the abandoned
 * versions, removes commands and adds them again, and gives the members different limits. From the
 * code of each member, the run knows which version and which commands the cluster must have.
 */

import { assert } from "@holdfast/raft";
import type { Application } from "../application.ts";
import { PATIENT, type Setting } from "../checks/checker.ts";
import { DATE_MS } from "../world/program.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { Customers, VALID_MS } from "./customers.ts";
import { drawLimits, writeLarge } from "./large-writes.ts";
import { type Build, OPTIONAL, type TillVersion, tillIn, tillOf } from "./till.ts";

const RELEASES = 6;
const FIRST: Build = [{ number: 1, optional: OPTIONAL, isManual: false }];
/** A call that waits for other members gives up after this time. */
const WAIT_MS = 1000;
const TIMER_MS_MAX = 30_000;

export class RolloutsRun {
  readonly #cluster: ScriptedCluster;
  readonly #customers: Customers;
  /** The code of each member, unless that is `FIRST`. */
  readonly #builds = new Map<Host, Build>();
  /** The code that was released last. */
  #latest = FIRST;
  /** Each version as it was released last. A release may add commands to an existing version. */
  readonly #versions = new Map(FIRST.map((one) => [one.number, one]));
  /** The versions up to the one that must be running. */
  #active: readonly number[] = [1];

  constructor(setting: Setting) {
    const date = (): number => DATE_MS + setting.scheduler.now;
    const machineOf = (host: Host) => tillOf(this.#buildOf(host), date) as unknown as Application;
    this.#cluster = new ScriptedCluster(setting, { machineOf });
    this.#customers = new Customers(this.#cluster);
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const members = await cluster.settle();
    const isAgreed = (): boolean => members.every(({ machine }) => machine.application.agreed);
    await cluster.until("rollout: the members agree on a version", isAgreed, cluster.log);
    for (let nth = 0; nth < RELEASES; nth++) {
      const before = this.#running;
      await this.#rollOut(this.#nextBuild());
      if (cluster.dice.chance(50)) await writeLarge(cluster, `large${nth}`);
      if (this.#running > before && cluster.dice.chance(60)) await this.#restartLate();
    }
    await this.#restartLate();
    cluster.world.end();
  }

  get #running(): number {
    return Math.max(...this.#active);
  }

  get #allBuilds(): readonly Build[] {
    return this.#cluster.members.map((host) => this.#buildOf(host));
  }

  #buildOf(host: Host): Build {
    return this.#builds.get(host) ?? FIRST;
  }

  /** A release adds a command or a version, or takes back the versions that don't run yet. */
  #nextBuild(): Build {
    const { dice } = this.#cluster;
    const numbers = dice.chance(75) ? [...this.#active] : this.#latest.map(({ number }) => number);
    const newest = this.#versionOf(Math.max(...numbers));
    if (newest.optional.length < OPTIONAL.length && dice.chance(60)) {
      this.#versions.set(newest.number, { ...newest, optional: OPTIONAL });
    } else if (dice.chance(85)) {
      const number = Math.max(...this.#versions.keys()) + 1;
      const optional = OPTIONAL.filter(() => dice.chance(50));
      this.#versions.set(number, { number, optional, isManual: dice.chance(35) });
      numbers.push(number);
    }
    this.#latest = numbers.map((number) => this.#versionOf(number));
    return this.#latest;
  }

  #versionOf(number: number): TillVersion {
    const version = this.#versions.get(number);
    assert(version !== undefined, "rollouts: a version was never released");
    return version;
  }

  async #rollOut(build: Build): Promise<void> {
    const { dice, members } = this.#cluster;
    const count = dice.chance(40) ? dice.between(1, members.length - 1) : members.length;
    for (const host of dice.shuffled(members).slice(0, count)) {
      await this.#restart(host, build);
      await this.#check();
    }
    const { number } = newestOf(build);
    if (count === members.length && number > this.#running && dice.chance(80))
      await this.#activate(build);
  }

  async #restart(host: Host, build: Build): Promise<void> {
    const cluster = this.#cluster;
    const { dice, world, judge } = cluster;
    judge.say(undefined, `${host.name} gets ${JSON.stringify(build)}`);
    this.#builds.set(host, build);
    host.limits = drawLimits(dice);
    const restart = async (): Promise<void> => {
      await cluster.injectFor(host, dice.pick(["crash", "close"]), dice.between(0, 500));
      await cluster.settle();
    };
    const others = world.hosts.filter((other) => other !== host);
    await this.#customers.payDuring(restart(), others, dice.pick([20, 500, 500]));
    this.#switchIfDue();
  }

  /** Without a call, the cluster takes the lowest of the members' versions, if all have it. */
  #switchIfDue(): void {
    const builds = this.#allBuilds;
    if (builds.some((build) => newestOf(build).isManual)) return;
    const lowest = Math.min(...builds.map((build) => newestOf(build).number));
    if (!builds.every((build) => build.some(({ number }) => number === lowest))) return;
    this.#active = builds[0]?.flatMap(({ number }) => (number <= lowest ? number : [])) ?? [];
  }

  /** The switch overtakes payments that the old version has validated. */
  async #activate(build: Build): Promise<void> {
    const { dice, world, members } = this.#cluster;
    const till = tillIn(programOf(dice.pick(members)));
    const activated = till.activate(newestOf(build).number, PATIENT);
    await this.#customers.payDuring(activated, world.hosts, world.plan.latencyMs / 2);
    this.#active = build.map(({ number }) => number);
    await this.#check();
  }

  /** All members restart when the validator would refuse the payments so far. */
  async #restartLate(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.clock.sleep(VALID_MS + TIMER_MS_MAX);
    await this.#customers.pay(programOf(cluster.dice.pick(cluster.members)));
    await cluster.blackout();
    await this.#check();
  }

  async #check(): Promise<void> {
    const cluster = this.#cluster;
    const { dice, members } = cluster;
    const program = programOf(dice.pick(members));
    const hasSwitched = async (): Promise<boolean> =>
      ((await this.#customers.pay(program)) ?? Number.POSITIVE_INFINITY) >= this.#running;
    await cluster.until("rollout: a version that all members have runs", hasSwitched, cluster.log);
    await this.#customers.check(this.#active);
    await tillIn(program).with(PATIENT).do.remind(dice.between(0, TIMER_MS_MAX));
    const isEverywhere = this.#allBuilds.every((build) =>
      build.some(({ number, optional }) => number === this.#running && optional.includes("tip")),
    );
    const host = dice.pick(members);
    if (!newestOf(this.#buildOf(host)).optional.includes("tip")) return;
    const waitMs = isEverywhere ? PATIENT.timeoutMs : WAIT_MS;
    const hasRun = (await this.#customers.tip(programOf(host), waitMs)) !== undefined;
    cluster.equal("rollout: a command runs once all members have it", hasRun, isEverywhere);
  }
}

function newestOf(build: Build): TillVersion {
  const newest = build.at(-1);
  assert(newest !== undefined, "rollouts: a build has no version");
  return newest;
}
