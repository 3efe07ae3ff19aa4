/** What happens to processes, clocks, the network and the cluster while calls are made. */

import type { Command } from "@holdfast/kv";
import type { Replica } from "@holdfast/replica";
import { numberOf } from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import { linksOf } from "@holdfast/virtual";
import { atOperation } from "../members/realism.ts";
import { write } from "./calls/machine-calls.ts";
import { closeProgram } from "./checks/leftovers.ts";
import { Divergence } from "./divergence.ts";
import type { FaultName } from "./plan.ts";
import type { Scene } from "./scene.ts";
import { changeMembers, leadersOf, wantedVoters } from "./world/members.ts";
import type { Program } from "./world/program.ts";
import type { Host } from "./world/world.ts";

/** How soon a holder notices that its machine has slept (locks-3). */
const WAKING_MS = 300;
/** Longer than a lease lasts without the cluster. */
const AIMED_MS = 9000;
const STANDSTILL_PPM = -999_999;
/** `locks-2` allows for one jump of the leader's clock in the life of a lease. */
const JUMP_GAP_MS = 10_000;
/** A surge is three seconds of work, which is asked for at ten times the capacity. */
const SURGE = { commands: 100, entryMs: 30, gapMs: 3 };
/** If a member doesn't use its disk for this long, it loses power while it is idle. */
const IDLE_MS = 1500;

export class Faults {
  readonly #scene: Scene;
  readonly #dice: Dice;
  readonly #divergence: Divergence;
  /** Machines that a fault has to itself. */
  readonly #busy = new Set<Host>();
  /** Each ends a fault that is in effect. */
  readonly #ends = new Set<() => void>();
  #jumpedAt = -JUMP_GAP_MS;
  #isHealed = false;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#dice = scene.world.dice.fork("faults");
    this.#divergence = new Divergence(scene, (host, isCrash) => this.#restart(host, isCrash));
  }

  /** Resolves at the end of the phase with faults. */
  async play(): Promise<void> {
    const { world, judge } = this.#scene;
    const { faultsMs, upgrade } = world.plan;
    judge.spawn(this.#inject());
    if (world.plan.strikes !== undefined) judge.spawn(this.#strike(world.plan.strikes));
    if (upgrade !== "none" && world.origin === undefined) judge.spawn(this.#rollOut());
    await world.clock.sleep(faultsMs);
  }

  /** Ends the faults that are in effect. */
  heal(): void {
    const { world, judge } = this.#scene;
    this.#isHealed = true;
    judge.say(undefined, "the faults end");
    for (const end of this.#ends) end();
    this.#divergence.heal();
    // Otherwise the clients have to notice by themselves, which takes long.
    if (this.#dice.chance(15)) return;
    for (const connection of world.connections) if (connection.isStalled) connection.reset();
  }

  get isBusy(): boolean {
    return this.#busy.size > 0 || this.#divergence.isBusy;
  }

  /** Asks the leader, if there is one, to make all members voters again. */
  restoreMembers(): void {
    const all = this.#members().map(({ node }) => node);
    this.#onLeader((replica) => {
      const { members } = replica;
      const { hasJoiners, retired } = this.#scene.world;
      const voters = hasJoiners ? wantedVoters(members) : members.voters;
      const ids = members.goal.length > 0 ? members.goal : members.voters;
      // New voters get their votes together, so one that never starts holds up the others.
      const joining = members.goal.filter((id) => !members.voters.includes(id)).map(numberOf);
      const running = joining.filter((number) => all.includes(number));
      const isHeldUp = running.length > 0 && running.length < joining.length;
      const isMissing = all.some((number) => !voters.map(numberOf).includes(number));
      if (isMissing || isHeldUp || ids.some((id) => retired.has(id)))
        this.#changeMembers(replica, all, []);
    });
  }

  async #inject(): Promise<void> {
    const { world, judge } = this.#scene;
    const { faults, faultGapMs } = world.plan;
    await world.clock.sleep(this.#dice.between(0, 4000));
    while (!this.#isHealed && faults.length > 0) {
      const host = this.#hostOfHolder() ?? this.#dice.pick(world.hosts);
      const name = this.#dice.pick(faults);
      judge.spawn(this.#on(host, name, (program) => this.#fault(name, host, program)));
      await world.clock.sleep(this.#dice.between(0, 2 * faultGapMs));
    }
  }

  /** They come close together, so that they take little of the time in which all is well. */
  async #strike(names: readonly FaultName[]): Promise<void> {
    const { world, judge } = this.#scene;
    const dice = world.dice.fork("strikes");
    const isFree = (host: Host): boolean => !this.#busy.has(host) && !!host.program?.handle;
    await world.clock.sleep(dice.between(0, Math.floor(0.8 * world.plan.faultsMs)));
    for (const name of dice.shuffled(names)) {
      while (!this.#isHealed && !this.#members().some(isFree)) await world.clock.sleep(200);
      if (this.#isHealed) return;
      const host = dice.pick(this.#members().filter(isFree));
      judge.spawn(this.#on(host, name, (program) => this.#fault(name, host, program)));
      await world.clock.sleep(dice.between(0, 500));
    }
  }

  #hostOfHolder(): Host | undefined {
    const { world, holders, now } = this.#scene;
    const awake = [...holders.all].filter(({ program }) => program.isAwake);
    if (world.plan.isAimed !== true || awake.length === 0) return undefined;
    const holder = this.#dice.pick(awake);
    holder.until = now + AIMED_MS;
    return world.hosts.find(({ program }) => program === holder.program);
  }

  /** Restarts one machine after the other with version 2, as far as the time allows. */
  async #rollOut(): Promise<void> {
    const { hosts, clock, plan } = this.#scene.world;
    for (const host of this.#dice.shuffled(hosts)) {
      await clock.sleep(this.#dice.between(0, plan.faultsMs / hosts.length));
      const isTaken = (): boolean => this.#busy.has(host) || host.program?.handle === undefined;
      while (isTaken() && !this.#scene.world.isOver) await clock.sleep(200);
      if (this.#isHealed) return;
      host.version = 2;
      await this.#on(host, "upgrade", (program) => this.#close(host, program, 300));
    }
  }

  async #on(
    host: Host,
    name: string,
    fault: (program: Program) => Promise<void> | void,
  ): Promise<void> {
    const { faults, judge, losses } = this.#scene;
    const { program } = host;
    if (this.#busy.has(host) || program?.handle === undefined) return;
    this.#busy.add(host);
    faults.set(name, (faults.get(name) ?? 0) + 1);
    judge.say(program, `fault: ${name}`);
    losses.begins(name, program);
    await fault(program);
    this.#busy.delete(host);
  }

  #fault(name: FaultName, host: Host, program: Program): Promise<void> | void {
    const dice = this.#dice;
    const forMs = dice.chance(50) ? dice.between(3000, 9000) : dice.spread(20, 3000);
    const faults: Record<FaultName, () => Promise<void> | void> = {
      crash: () => this.#crash(host, program, forMs),
      "crash-in-backup": async () => {
        await this.#scene.backups?.atOperation(host);
        if (!this.#isHealed) await this.#crash(host, program, forMs / 4);
      },
      "crash-at-operation": () => this.#cutPower(host, program, [], forMs / 4),
      blackout: () => this.#cutPower(host, program, this.#members(), forMs / 4),
      "rare-paths": () => this.#scene.judge.spawn(this.#roughen(program, forMs)),
      surge: () => this.#scene.judge.spawn(this.#surge(program)),
      close: () => this.#close(host, program, forMs),
      pause: () => this.#pause(program, forMs, false),
      sleep: () => this.#pause(program, forMs, true),
      "clock-jump": () => this.#jump(program),
      "date-jump": () => this.#setDate(program),
      partition: () => this.#partition(host, program, forMs),
      connection: () => this.#breakConnections(program),
      transfer: () => this.#transfer(),
      members: () => this.#otherMembers(),
      compact: () => this.#operate({ kind: "compact", revision: this.#scene.truth.revision }),
      evict: () => this.#evict(),
      replace: () => this.#replace(host, program, forMs),
      differ: () => this.#divergence.stray(program),
      flip: () => this.#divergence.flip(program),
      zone: () => this.#divergence.zone(host),
      edit: () => this.#divergence.edit(),
    };
    return faults[name]();
  }

  /** A fault of this process that lasts until `during` resolves. */
  async #lasting(program: Program, during: () => Promise<void>): Promise<void> {
    const { calm, judge } = this.#scene;
    const weight = program.node > 0 ? 1 : 0;
    calm.disturb(program);
    calm.faults += weight;
    await during();
    calm.faults -= weight;
    calm.disturb(program);
    judge.say(program, "fault ends");
  }

  /** Ends early when the faults end. */
  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#ends.delete(end);
        resolve();
      };
      this.#ends.add(end);
      this.#scene.world.scheduler.after(this.#isHealed ? 0 : ms, end);
    });
  }

  #crash(host: Host, program: Program, forMs: number): Promise<void> {
    const { world } = this.#scene;
    return this.#lasting(program, async () => {
      world.kill(host, this.#dice.pick(["all", "none"] as const));
      await this.#wait(forMs);
      world.start(host);
    });
  }

  /** The machine loses power while it waits for its disk, and `others` in the same moment. */
  async #cutPower(
    host: Host,
    program: Program,
    others: readonly Host[],
    forMs: number,
  ): Promise<void> {
    const { world, judge, losses } = this.#scene;
    const nextOperation = async ({ disk }: Host): Promise<void> => {
      await Promise.race([
        disk && atOperation(disk, world.scheduler, this.#dice),
        this.#wait(IDLE_MS),
      ]);
    };
    const cut = (victim: Host, running: Program): Promise<void> =>
      this.#lasting(running, async () => {
        for (let times = this.#dice.pick([1, 1, 2]); times > 0; times--) {
          judge.say(victim.program, "loses power");
          world.kill(victim, "some");
          await this.#wait(forMs);
          world.start(victim);
          // The second loss interrupts the recovery from the first.
          if (times > 1) await nextOperation(victim);
        }
      });
    await nextOperation(host);
    judge.uses("torn writes");
    losses.begins("crash", program);
    for (const other of others) judge.spawn(this.#on(other, "blackout", (one) => cut(other, one)));
    await cut(host, program);
  }

  #roughen(program: Program, forMs: number): Promise<void> {
    return this.#lasting(program, async () => {
      this.#scene.isRough = true;
      await this.#wait(forMs);
      this.#scene.isRough = false;
    });
  }

  /** Overload amid all other calls and faults. The recipe `overload` checks what gets done. */
  #surge(program: Program): Promise<void> {
    const scene = this.#scene;
    const { world, judge } = scene;
    return this.#lasting(program, async () => {
      judge.uses("overload");
      scene.entryMs = SURGE.entryMs;
      for (let nth = 0; nth < SURGE.commands && !this.#isHealed; nth++) {
        const caller = this.#dice.pick(world.hosts).program;
        if (caller?.handle !== undefined) caller.after(0, () => judge.spawn(write(scene, caller)));
        await world.clock.sleep(SURGE.gapMs);
      }
      await this.#wait(SURGE.commands * SURGE.entryMs);
      scene.entryMs = 0;
    });
  }

  async #close(host: Host, program: Program, forMs: number): Promise<void> {
    const { world } = this.#scene;
    await closeProgram(this.#scene, program);
    world.kill(host, "all");
    await this.#wait(forMs);
    world.start(host);
  }

  /** The event loop is blocked, or the whole machine sleeps and its steady clock with it. */
  #pause(program: Program, forMs: number, isAsleep: boolean): Promise<void> {
    return this.#lasting(program, async () => {
      program.process.pause();
      // Right after its date was set, the process is only blocked (locks-3).
      const standsStill = isAsleep && this.#scene.now > program.dateSetAt + WAKING_MS;
      if (standsStill) program.clock.drift(STANDSTILL_PPM);
      else program.stalls++;
      await this.#wait(forMs);
      program.clock.drift(program.driftPpm);
      program.process.resume();
      program.noticesAt = this.#scene.now + (isAsleep ? WAKING_MS : 0);
      // The wall clock isn't set back in the same moment (locks-3).
      await this.#scene.world.clock.sleep(WAKING_MS);
    });
  }

  #jump(program: Program): void {
    const { now, calm } = this.#scene;
    if (now - this.#jumpedAt < JUMP_GAP_MS) return;
    this.#jumpedAt = now;
    calm.disturb(program);
    program.clock.jump(this.#dice.between(500, 5000));
    program.stalls++;
  }

  async #setDate(program: Program): Promise<void> {
    this.#scene.calm.disturb(program);
    program.dateOffsetMs += this.#dice.between(-10_000, 3000);
    this.#scene.timerDates.clockSet(program);
    await this.#scene.world.clock.sleep(WAKING_MS);
  }

  /** A member loses the other members, but not its clients. A client loses all. */
  #partition(host: Host, program: Program, forMs: number): Promise<void> {
    const { world } = this.#scene;
    const ids = this.#members().map(({ node }) => node);
    const kind = this.#dice.pick(["isolate", "isolate", "deaf", "mute"] as const);
    return this.#lasting(program, async () => {
      const links = host.node === 0 ? [] : linksOf({ kind, who: host.node }, () => host.node, ids);
      const cut = world.network.cut(links);
      host.cuts++;
      if (host.node === 0) for (const one of world.connectionsOf(program)) one.stall();
      await this.#wait(forMs);
      host.cuts--;
      cut.lift();
    });
  }

  #breakConnections(program: Program): void {
    for (const connection of this.#scene.world.connectionsOf(program)) {
      this.#scene.calm.disturb(connection.client);
      if (this.#dice.chance(70)) connection.reset();
      else connection.stall();
    }
  }

  #transfer(): void {
    this.#scene.calm.disturb();
    this.#onLeader((replica) => replica.request({ kind: "transfer" }));
  }

  #otherMembers(): void {
    const dice = this.#dice;
    const all = this.#members().map(({ node }) => node);
    const voters = dice.some(all, dice.between(Math.max(1, all.length - 2), all.length));
    const { world } = this.#scene;
    // An upgrade doesn't wait for a member that has left, which then can't return with old code.
    const isOld = (id: number): boolean =>
      world.plan.upgrade !== "none" && world.hosts[id - 1]?.program?.version !== 2;
    const learners = all.filter((id) => !voters.includes(id) && (isOld(id) || dice.chance(50)));
    this.#scene.calm.disturb();
    this.#onLeader((replica) => this.#changeMembers(replica, voters, learners));
  }

  #changeMembers(
    replica: Replica<unknown>,
    voters: readonly number[],
    learners: readonly number[],
  ): void {
    this.#scene.judge.say(undefined, `the voters are to be ${voters}, the learners ${learners}`);
    changeMembers(this.#scene.world, replica, voters, learners);
  }

  /** A member loses its disk, and an empty one takes its place. Once in a run. */
  async #replace(host: Host, program: Program, forMs: number): Promise<void> {
    const { world, peeked } = this.#scene;
    if (host.node === 0 || world.plan.members < 3 || world.hasJoiners) return;
    if (this.#scene.truth.lines.length === 0) return;
    world.retired.add(host.node);
    peeked.delete(host.node);
    await this.#lasting(program, async () => {
      world.kill(host, "none");
      host.disk = undefined;
      await this.#wait(forMs / 4);
      world.start(host);
    });
    const isRetired = ({ members }: Replica<unknown>): boolean =>
      members.voters.includes(host.node);
    while (!this.#isHealed && leadersOf(world).every(isRetired)) {
      this.restoreMembers();
      await world.clock.sleep(500);
    }
  }

  /** Waits until no other fault has the machine. */
  async #restart(host: Host, isCrash: boolean): Promise<void> {
    while (this.#busy.has(host) || host.program?.handle === undefined)
      await this.#scene.world.clock.sleep(200);
    await this.#on(host, "deploy", (program) =>
      isCrash ? this.#crash(host, program, 100) : this.#close(host, program, 100),
    );
  }

  /** An operator deletes the key of a holder. */
  #evict(): void {
    const holders = [...this.#scene.holders.all];
    const holder = holders.length === 0 ? undefined : this.#dice.pick(holders);
    if (holder?.key === undefined) return;
    holder.isEvicted = true;
    this.#operate({ kind: "delete-range", key: holder.key.keyBytes });
  }

  #operate(command: Command): void {
    const { member, process } = this.#dice.pick(this.#members()).program ?? {};
    const execute = (): void => void member?.parts?.port.store.execute(command).catch(() => {});
    process?.deliver("io", execute);
  }

  #onLeader(request: (replica: Replica<unknown>) => void): void {
    for (const replica of leadersOf(this.#scene.world)) request(replica);
  }

  #members(): readonly Host[] {
    return this.#scene.world.hosts.filter(({ node }) => node > 0);
  }
}
