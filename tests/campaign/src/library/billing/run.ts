/**
 * A run of the recipe `billing`. All processes repeat calls with idempotency keys and set timers,
 * through faults and some of these: good and bad releases, an adoption, an outage, and a restore.
 */

import { callMember } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import { foundCluster, type Replica, streamImage } from "@holdfast/replica";
import { Random, SimDisk } from "@holdfast/virtual";
import type { Application } from "../application.ts";
import { PATIENT, type Setting } from "../checks/checker.ts";
import { ANY_CLUSTER, backupOn, saveBackup } from "../disasters/backups.ts";
import { troubleOf } from "../operators/service.ts";
import { changeMembers, leadersOf, wantedVoters } from "../world/members.ts";
import { DATE_MS, type Program } from "../world/program.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host, Origin } from "../world/world.ts";
import { bankAt, bankIn, LAST_VERSION } from "./bank.ts";
import { Payers } from "./payers.ts";
import { Subscribers } from "./subscribers.ts";

const FAULTS = ["crash", "crash", "close", "pause", "partition", "connection"] as const;
const STEPS = 3;
const CALLS_MAX = 12;

export class BillingRun {
  readonly #setting: Setting;
  readonly #payers = new Payers();
  readonly #subscribers = new Subscribers();
  #cluster: ScriptedCluster;
  /** In the code of the members that start from now on. Clients keep the first version. */
  #version = 1;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#cluster = this.#newCluster();
  }

  async play(): Promise<void> {
    const { dice } = this.#cluster;
    this.#version = dice.between(1, LAST_VERSION - 2);
    await this.#cluster.settle();
    await this.#disturb();
    const steps = [
      () => this.#release(),
      () => this.#release(),
      () => this.#disturb(),
      () => this.#restore(),
      () => this.#adopt(),
      () => this.#subscribers.checkCrash(this.#cluster, () => this.#client),
    ];
    for (const step of dice.shuffled(steps).slice(0, STEPS)) {
      await step();
      await this.#check();
    }
    this.#cluster.world.end();
  }

  get #client(): Program {
    return programOf(this.#cluster.dice.pick(this.#cluster.clients));
  }

  #newCluster(origin?: Origin): ScriptedCluster {
    const date = (): number => DATE_MS + this.#setting.scheduler.now;
    const machineOf = ({ node }: Host) =>
      bankAt(
        node > 0 ? this.#version : 1,
        date,
        this.#subscribers.refused,
      ) as unknown as Application;
    return new ScriptedCluster(this.#setting, { machineOf }, origin);
  }

  async #check(): Promise<void> {
    const cluster = this.#cluster;
    const members = await cluster.settle();
    const trouble = () => cluster.members.map(troubleOf).find(Boolean);
    await cluster.until("members: recover after the faults", () => !trouble(), trouble);
    const hasSwitched = (): boolean =>
      members.every(({ machine }) => machine.application.running === this.#version);
    await cluster.until("a version that all members have runs", hasSwitched);
    await this.#payers.check(cluster, this.#client);
    await this.#subscribers.check(cluster, this.#client, this.#version);
    if (this.#version === 3) await this.#payers.checkFreeKeys(cluster, this.#client);
  }

  /** All open processes make calls while the work goes on. One that is killed never answers. */
  async #during<T>(work: Promise<T>): Promise<T> {
    const cluster = this.#cluster;
    const { dice, clock, judge, world } = cluster;
    const open = new Set<{ readonly program: Program }>();
    let isWorking = true;
    const ended = work.finally(() => {
      isWorking = false;
    });
    judge.spawn(ended);
    for (let count = 0; count < 3 || (isWorking && count < CALLS_MAX); count++) {
      const call = { program: dice.pick(world.programs.filter(({ isAwake }) => isAwake)) };
      const hasCharge = call.program.node === 0 || this.#version < LAST_VERSION;
      const callers = hasCharge && dice.chance(75) ? this.#payers : this.#subscribers;
      open.add(call);
      judge.spawn(callers.call(cluster, call.program).finally(() => open.delete(call)));
      await clock.sleep(dice.pick([0, 0, 5, 100, 400]));
    }
    const result = await ended;
    const isQuiet = (): boolean => [...open].every(({ program }) => !program.process.isAlive);
    await cluster.until("each call ends", isQuiet);
    return result;
  }

  async #hit(host: Host, fault: (typeof FAULTS)[number]): Promise<void> {
    const cluster = this.#cluster;
    await cluster.clock.sleep(cluster.dice.between(0, 200));
    await cluster.injectFor(host, fault, cluster.dice.spreadWhole(50, 2500));
    await cluster.settle();
  }

  async #disturb(): Promise<void> {
    const { dice, members, clients } = this.#cluster;
    for (let left = dice.between(1, 2); left > 0; left--) {
      const isClient = dice.chance(20);
      const fault = isClient ? dice.pick(["crash", "connection"] as const) : dice.pick(FAULTS);
      await this.#during(this.#hit(dice.pick(isClient ? clients : members), fault));
    }
  }

  async #release(): Promise<void> {
    const { dice, members } = this.#cluster;
    this.#version++;
    for (const host of dice.shuffled(members))
      await this.#during(this.#hit(host, dice.pick(["crash", "close"])));
  }

  /** The others continue with a copy of one member's state, timers and records. */
  async #adopt(): Promise<void> {
    const { dice, members, world } = this.#cluster;
    const { dialer, program } = world.newCaller("root");
    const request = { call: "adopt", id: dice.pick(members).node } as const;
    const options = { dialer, clock: program.clock, ...PATIENT };
    await callMember(`${dice.pick(members).name}:1`, request, options);
  }

  /** Saves a backup amid calls, goes on for a while, and then founds a new cluster with it. */
  async #restore(): Promise<void> {
    const { dice, world, members, judge } = this.#cluster;
    const certain = this.#payers.answered();
    const replica = programOf(dice.pick(members)).member?.parts?.replica;
    assert(replica !== undefined, "billing: a member isn't open");
    const backup = await this.#during(saveBackup(replica));
    await this.#disturb();
    world.end();
    judge.uses("restore");
    const random = new Random(this.#setting.plan.seed).fork("restore");
    const disk = new SimDisk({ random: () => random.fraction() });
    const { meta, name } = await backupOn(backup);
    const snapshot = { meta, chunks: streamImage(backup, name, ANY_CLUSTER) };
    const floor = Math.floor(DATE_MS + this.#setting.scheduler.now) * 1000;
    await foundCluster(disk, 1, { snapshot, entries: [], floor }, () => random.word());
    const { hosts, diskPlan } = world;
    this.#cluster = this.#newCluster({ era: 1, hosts, first: 1, disk, diskPlan });
    await this.#grow();
    this.#payers.restored(certain, await bankIn(this.#client).with(PATIENT).ask.all());
  }

  /** Adds the other members to the first one of a restored cluster. */
  async #grow(): Promise<void> {
    const cluster = this.#cluster;
    const { world, members } = cluster;
    const [first, ...others] = members as [Host, ...Host[]];
    world.start(first);
    for (const host of others) {
      // A leader drops the request if it isn't ready for a change yet.
      const isAdded = (leader: Replica<unknown>): boolean => {
        const voters = wantedVoters(leader.members);
        if (voters.includes(host.node)) return true;
        changeMembers(world, leader, [...voters, host.node], []);
        return false;
      };
      await cluster.until("a new member gets a place", () => leadersOf(world).some(isAdded));
      world.start(host);
      const hasJoined = ({ members }: Replica<unknown>) => members.voters.length === host.node;
      await cluster.until("a new member joins", () => leadersOf(world).some(hasJoined));
    }
    await cluster.settle();
  }
}
