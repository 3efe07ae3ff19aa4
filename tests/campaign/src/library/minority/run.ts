/**
 * A run of the recipe `minority`. One member falls ill, and stays ill through a restart and an
 * election. Callers on the others must be served as well as they were while it was switched off.
 */

import type { Lease } from "@holdfast/cluster";
import { budgetFor } from "@holdfast/member/internal";
import { SimDisk } from "@holdfast/virtual";
import { PATIENT, type Setting } from "../checks/checker.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { ILLNESSES, type Illness } from "./illnesses.ts";

/** From this long after a change on, the checks apply. */
const SETTLING_MS = 20_000;
const VOLUME_BYTES = 32e6;
const DATA = { keys: 8, valueBytes: 25_000 };
const BACKUP_MS = 10_000;
const SCHEDULE_MS = 2000;
const ROUNDS = 5;
/** How many times as long the calls may take as with the ill member switched off. */
const SLOWDOWN_MAX = 1.5;

export class MinorityRun {
  readonly #cluster: ScriptedCluster;
  readonly #illness: Illness;
  /** Consecutive seeds go through all illnesses, first of a follower and then of the leader. */
  readonly #isLeaderIll: boolean;
  #calls = 0;
  #ranAt = 0;

  constructor(setting: Setting) {
    const seed = Number(setting.plan.seed);
    this.#illness = ILLNESSES[seed % ILLNESSES.length] as Illness;
    this.#isLeaderIll = Math.floor(seed / ILLNESSES.length) % 2 === 1;
    this.#cluster = new ScriptedCluster(setting, {
      budgetOf: ({ disk }) => {
        if (disk !== undefined) disk.faults.capacityBytes = VOLUME_BYTES;
        const availableBytes = disk?.faults.currentCapacityBytes ?? VOLUME_BYTES;
        return budgetFor({ memoryBytes: 8e9, volumeBytes: () => VOLUME_BYTES, availableBytes });
      },
      backupsOf: (_, { process }) => {
        const target = new SimDisk({ random: () => 0.5, clock: this.#cluster.clock, process });
        return { target, pathOf: String, everyMs: BACKUP_MS, keep: 1 };
      },
    });
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const { world, clock, dice, judge } = cluster;
    await cluster.settle();
    const ill = dice.pick(cluster.members);
    const well = world.hosts.filter((host) => host !== ill);
    const [first = ill, second = ill] = well;
    for (let nth = 0; nth < DATA.keys; nth++) {
      await programOf(first).cluster.kv.put(`data/${nth}`, "x".repeat(DATA.valueBytes), PATIENT);
    }
    const usualMs = await this.#timeWithout(ill, well);
    await this.#lead(this.#isLeaderIll ? ill : first);
    const locks = await Promise.all(well.map((host) => programOf(host).cluster.lock(host.name)));
    for (const host of world.hosts) this.#schedule(host);

    judge.say(ill.program, `falls ill: ${this.#illness.name}`);
    if (this.#illness.isFatal) cluster.stops = [];
    this.#illness.begin(cluster, ill);
    await clock.sleep(SETTLING_MS);
    await this.#check(well, locks, usualMs);

    if (ill.program !== undefined) await cluster.injectFor(ill, "crash", 500);
    await this.#lead(second);
    await clock.sleep(SETTLING_MS);
    await this.#check(well, locks, usualMs);
    await this.#checkQuota(first);
    await this.#checkSpare(second, first);
    world.end();
  }

  async #checkQuota(host: Host): Promise<void> {
    const { quota } = programOf(host).member?.parts?.port.machine ?? {};
    const detail = `${this.#illness.name}: ${quota?.bytes}`;
    this.#cluster.expect("minority: the quota stays", quota?.bytes === VOLUME_BYTES / 10, detail);
  }

  /** An operator who reads that one more voter may fail will stop one. */
  async #checkSpare(leader: Host, follower: Host): Promise<void> {
    const cluster = this.#cluster;
    const program = programOf(leader);
    if (program.member?.parts?.replica.status().spareVoters === 0) return;
    await cluster.inject(follower, "crash");
    await cluster.clock.sleep(SETTLING_MS);
    const error = await program.cluster.kv.put("spare", "", PATIENT).then(() => undefined, String);
    const detail = `${this.#illness.name}: ${error}`;
    cluster.expect("minority: a spare voter may fail", error === undefined, detail);
  }

  async #timeWithout(ill: Host, well: readonly Host[]): Promise<number> {
    const cluster = this.#cluster;
    await cluster.inject(ill, "crash");
    await cluster.clock.sleep(SETTLING_MS);
    const usualMs = await this.#timeOfCalls(well);
    await cluster.settle();
    return usualMs;
  }

  async #lead({ node, program }: Host): Promise<void> {
    const { world } = this.#cluster;
    const leads = (): boolean => {
      for (const { member } of world.members) {
        const replica = member.parts?.replica;
        const { id, role } = replica?.status() ?? {};
        if (role === "leader" && id !== node) replica?.request({ kind: "transfer", to: node });
      }
      return program?.member?.parts?.replica.status().role === "leader";
    };
    await this.#cluster.until("a healthy member can take over", leads);
  }

  #schedule(host: Host): void {
    programOf(host).cluster.schedule("tick", { everyMs: SCHEDULE_MS }, () => {
      this.#ranAt = this.#cluster.clock.now();
    });
  }

  async #check(well: readonly Host[], locks: readonly Lease[], usualMs: number): Promise<void> {
    const cluster = this.#cluster;
    const { name } = this.#illness;
    const tookMs = await this.#timeOfCalls(well);
    const times = `${name}: ${Math.round(tookMs)} ms instead of ${Math.round(usualMs)}`;
    cluster.expect(
      "minority: calls are as fast as without it",
      tookMs <= SLOWDOWN_MAX * usualMs,
      times,
    );
    for (const { signal } of locks)
      cluster.expect("minority: locks stay", !signal.aborted, `${name}: ${signal.reason}`);
    const idleMs = cluster.clock.now() - this.#ranAt;
    cluster.expect("minority: schedules run", idleMs <= 3 * SCHEDULE_MS, `${name}: ${idleMs} ms`);
    for (const { parts } of well.flatMap(({ program }) => program?.member ?? [])) {
      const backup = parts?.port.backups?.status;
      const isCurrent = backup !== undefined && backup.ageMs <= 2 * BACKUP_MS;
      cluster.expect("minority: backups are current", isCurrent, { name, backup });
    }
  }

  /** The median time in which the healthy processes make each kind of call, one after the other. */
  async #timeOfCalls(well: readonly Host[]): Promise<number> {
    const cluster = this.#cluster;
    const timesMs: number[] = [];
    while (timesMs.length < ROUNDS) {
      const began = cluster.clock.now();
      for (const host of well) {
        const error = await this.#callAll(host).catch(String);
        const detail = `${this.#illness.name}: ${host.name}: ${error}`;
        cluster.expect("minority: each call succeeds", error === undefined, detail);
      }
      timesMs.push(cluster.clock.now() - began);
    }
    return timesMs.sort((a, b) => a - b)[ROUNDS >> 1] ?? 0;
  }

  async #callAll(host: Host): Promise<undefined> {
    const { cluster } = programOf(host);
    const id = ++this.#calls;
    await cluster.do.write({ id });
    await cluster.ask.count();
    await cluster.kv.put(`new/${id}`, "value");
    await cluster.kv.get(`new/${id}`);
    await cluster.lock(`lock ${id}`, () => {}, { waitMs: 5000 });
    await cluster.once(`job ${id}`, () => {}, { waitMs: 5000 });
  }
}
