/**
 * A deployment with discovery loses all its volumes, and comes back from its backups
 * (fault:all-disks-lost).
 *
 * DNS can't show that no cluster exists, so the faults keep to what the protocol assumes. A seat
 * with a cluster stops the other seats whatever DNS says. Any other replica does so only while DNS
 * doesn't omit it.
 */

import { amidRestore, BackupVolume, restoredDisk } from "../deployments/backup-volume.ts";
import { assumes } from "../exemptions.ts";
import type { Judge } from "../library/checks/judge.ts";
import { DATE_MS } from "../library/world/program.ts";
import type { DiscoveryCheck } from "./checks.ts";
import type { Fleet, Site } from "./fleet.ts";
import type { Faults, Operator } from "./operator.ts";
import type { Disaster, RestoreCheck, RestorePlan } from "./restore-plan.ts";
import { restoreBesideSilence } from "./silent-address.ts";

/** A replica that restarts is out of DNS for a while. */
const WITHOUT_OMISSIONS: Faults = assumes("dns-lists-the-data", {
  dns: ["late", "cached", "empty", "failing"],
  replicas: ["pause", "out", "both"],
});
const REPLICAS_MAX = 5;
const EVERY_MS = 4000;
/** Longer than the replicas need to restore a backup if nothing stops them. */
const DOUBT_MS = 16_000;
/** A founder whose restore has failed waits up to a minute. */
const SETTLE_MS = 120_000;
const CALL = { timeoutMs: 30_000 };

export class Restores {
  readonly #operator: Operator;
  readonly #other: Operator;
  readonly #fleet: Fleet;
  readonly #site: Omit<Site, "judge"> & { readonly judge: Judge<DiscoveryCheck | RestoreCheck> };
  readonly #plan: RestorePlan;
  /** By the index of the replica. All may be the same. The other deployment uses the first. */
  readonly #folders: readonly BackupVolume[];
  /** For each value of the counter, the writes that were acknowledged before it. */
  readonly #acknowledged: (readonly string[])[] = [];
  /** In an automatic restore, the newest value on the replicas that must take part. */
  #foundersCount: number | undefined;
  #hasFaults = false;
  #isAutomatic = true;
  /** How many replicas have crashed amid a restore. */
  #crashes = 0;

  constructor(plan: RestorePlan, operator: Operator, other: Operator) {
    this.#operator = operator;
    this.#other = other;
    this.#fleet = operator.fleet;
    this.#site = operator.fleet.site;
    this.#plan = plan;
    const shared = this.#site.dice.chance(30) ? new BackupVolume() : undefined;
    // A burst of commands adds a replica.
    this.#folders = Array.from({ length: REPLICAS_MAX + 1 }, () => shared ?? new BackupVolume());
    for (const { fleet } of [operator, other]) {
      fleet.backupsOf = (index, pod) => ({
        // The other deployment has moved to this folder only after its founding.
        target: this.#folderOf(index).mountIn(
          pod.program,
          () => {},
          () => fleet !== this.#fleet && !pod.parts?.port.clusterId,
        ),
        restore: this.#isAutomatic && fleet === this.#fleet,
        ...{ pathOf: (name) => `backups/${name}`, everyMs: EVERY_MS, keep: 2 },
      });
    }
  }

  async play(disaster: Disaster): Promise<void> {
    const { dice, judge } = this.#site;
    judge.say(undefined, `disaster: ${disaster}`);
    await this.#scaleFor(disaster);
    const all = this.#indexes;
    // With fewer than three seats, only the first one takes `init`.
    const holder = this.#fleet.isNumbered && all.length < 3 ? 0 : dice.pick(all);
    await this.#backUp(this.#operator, all);
    await this.#backUp(this.#operator, [holder]);
    this.#hasFaults = this.#plan.hasFaults && dice.chance(80);
    this.#foundersCount = undefined;
    let count: number;
    if (disaster === "by-hand") count = await this.#byHand();
    else if (disaster === "on-several") count = await this.#onSeveral();
    else if (disaster === "beside-silence") count = await this.#besideSilence(holder);
    else {
      if (disaster === "survivor") await this.#outlive();
      if (disaster === "foreign") await this.#meetStranger();
      count = await this.#automatically(holder);
    }
    await this.#checkData(count);
    await this.#operator.heal();
  }

  get #indexes(): readonly number[] {
    return [...this.#fleet.wanted].sort((a, b) => a - b);
  }

  get #needsInit(): boolean {
    return !this.#fleet.isNumbered || this.#fleet.wanted.size < 3;
  }

  get #hasCluster(): boolean {
    this.#fleet.look();
    return [...this.#fleet.volumes.values()].some(({ clusterId }) => clusterId !== 0);
  }

  #folderOf(index: number): BackupVolume {
    return this.#folders[index] as BackupVolume;
  }

  #isSeat(index: number): boolean {
    return this.#fleet.isNumbered && index < 3;
  }

  /** Starts the replicas that this disaster needs. A rollout may have scaled away the first. */
  async #scaleFor(disaster: Disaster): Promise<void> {
    const { wanted } = this.#fleet;
    if (disaster === "survivor" || disaster === "on-several") {
      for (let index = this.#site.dice.pick([2, 3]); index >= 0; index--) wanted.add(index);
    } else if (disaster === "foreign" && !wanted.has(0)) wanted.add(0);
    else return;
    await this.#operator.heal();
  }

  /** The highest value of the counter in the folders of these replicas. */
  #countIn(indexes: readonly number[], { name }: Fleet = this.#fleet): number {
    const counts = indexes
      .map((index) => this.#folderOf(index))
      .flatMap((folder) => folder.sound.map((file) => folder.countIn(file, name)));
    return Math.max(0, ...counts);
  }

  /** Raises the counter, and waits until these replicas have backed it up. The others don't. */
  async #backUp(operator: Operator, indexes: readonly number[]): Promise<void> {
    const { fleet } = operator;
    const count = this.#acknowledged.push([...operator.acknowledged]);
    const chosen = indexes.map((index) => this.#folderOf(index));
    for (const folder of this.#folders) folder.isReadOnly = !chosen.includes(folder);
    const { name, leader } = fleet;
    await leader?.pod.parts?.handle.kv.put(`${name}/count`, `${name}-${count}!`, CALL);
    await operator.until("restore: backups are written", SETTLE_MS, () =>
      indexes.every((index) => this.#countIn([index], fleet) === count),
    );
  }

  /** All volumes are lost, also those of replicas that were scaled away, except `survivor`'s. */
  #wipe(isAutomatic: boolean, survivor?: number): void {
    this.#fleet.loseVolumes([...this.#fleet.volumes.keys()].filter((index) => index !== survivor));
    this.#fleet.committed = undefined;
    this.#operator.acknowledged = [];
    this.#isAutomatic = isAutomatic;
    for (const folder of this.#folders) folder.isReadOnly = false;
  }

  /** Starts the replicas that have no process, in any order, and lets the faults begin. */
  async #start(faults: Faults, except?: number, pausesMs = [0, 0, 500]): Promise<void> {
    const { dice, clock } = this.#site;
    for (const index of dice.shuffled(this.#indexes.filter((one) => one !== except))) {
      if (!this.#fleet.running.has(index)) this.#fleet.start(index);
      await clock.sleep(dice.pick(pausesMs));
    }
    if (this.#hasFaults) this.#operator.disturb(faults);
  }

  /** Resolves with the value of the counter that must come back, like the next two. */
  async #automatically(holder: number): Promise<number> {
    const { dice, clock } = this.#site;
    this.#wipe(true);
    // With faults, the founders may never learn of a replica that they don't need.
    const isNeeded = (index: number): boolean =>
      this.#needsInit ? index === holder : this.#isSeat(index);
    const counted = this.#indexes.filter((index) => !this.#hasFaults || isNeeded(index));
    const kept = this.#folderOf(holder);
    for (const folder of new Set(this.#folders)) {
      if (folder !== kept && counted.includes(holder) && dice.chance(35)) folder.disk.lose("all");
      folder.readMs = dice.pick([1, 1, 1500]);
    }
    const count = this.#countIn(this.#indexes);
    this.#foundersCount = this.#countIn(counted);
    await this.#start({});
    if (this.#hasFaults) {
      for (const index of this.#indexes) if (dice.chance(50)) this.#crashAmidRestore(index);
      if (this.#needsInit) await this.#init([holder]);
      await clock.sleep(dice.between(6000, 30_000));
    }
    await this.#calmAndInit(holder);
    return count;
  }

  /** If a replica crashes during `holdfast init`, the operator has to run the command again. */
  async #calmAndInit(holder: number): Promise<void> {
    const crashes = this.#crashes;
    await this.#operator.calm();
    // The operator goes from replica to replica until one takes the command.
    const order = this.#fleet.isNumbered
      ? [0, 0, 0]
      : [...this.#site.dice.shuffled(this.#indexes), holder, holder];
    if (!this.#needsInit) return;
    await this.#init(order);
    if (this.#crashes > crashes && !this.#hasCluster) await this.#calmAndInit(holder);
  }

  async #byHand(): Promise<number> {
    const { dice, clock } = this.#site;
    const index = dice.pick(this.#indexes);
    this.#wipe(dice.chance(50));
    const count = await this.#restoreOn(index, this.#indexes);
    // Seats would found a cluster on an answer from the time before the restored replica started.
    const mayBeOmitted = this.#isSeat(index) || !this.#fleet.isNumbered;
    if (!mayBeOmitted) this.#fleet.start(index);
    await this.#start(mayBeOmitted ? {} : WITHOUT_OMISSIONS, undefined, [0, 500, 8000]);
    await clock.sleep(dice.between(0, DOUBT_MS));
    return count;
  }

  #besideSilence(holder: number): Promise<number> {
    const isByHand = this.#needsInit || this.#site.dice.chance(50);
    const restore = () => (isByHand ? this.#byHand() : this.#automatically(holder));
    return restoreBesideSilence(this.#operator, restore);
  }

  /** Each takes the newest backup in its own folder. The operator empties those that stop. */
  async #onSeveral(): Promise<number> {
    const fleet = this.#fleet;
    const { dice, clock, judge } = this.#site;
    const check = "restore: of several, the one with writes or the newest backup stays";
    this.#wipe(dice.chance(50));
    const counts = new Map<number, number>();
    // It includes a seat, so that the others found nothing before a restored replica starts.
    const others = dice.some(this.#indexes.slice(1), dice.between(1, fleet.wanted.size - 1));
    for (const index of [0, ...others]) counts.set(index, await this.#restoreOn(index, [index]));
    fleet.excuses = (index, error) => {
      fleet.look();
      const own = counts.get(index) ?? 0;
      const hasServed = (one: number): boolean => fleet.volumes.get(one)?.hasData === true;
      counts.delete(index);
      const isOutdone = [...counts].some(([one, count]) => hasServed(one) || count >= own);
      judge.expect(check, isOutdone && !hasServed(index), undefined, () => `${index}: ${error}`);
      const empty = (): void => {
        fleet.loseVolumes([index]);
        fleet.start(index);
      };
      judge.spawn(clock.sleep(dice.between(0, 3000)).then(empty));
      return Object(error).code === "RESTORED_TWICE";
    };
    if (this.#hasFaults) this.#operator.disturb(WITHOUT_OMISSIONS);
    await this.#start(WITHOUT_OMISSIONS, undefined, dice.pick([[0], [0, 500, 8000]]));
    await clock.sleep(dice.between(0, DOUBT_MS));
    await this.#operator.calm();
    await this.#operator.until(check, SETTLE_MS, () => counts.size === 1);
    await clock.sleep(3000);
    fleet.excuses = undefined;
    return Math.min(...counts.values());
  }

  /** Neither the founders nor a replica that an operator has restored may serve beside it. */
  async #outlive(): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { dice, clock, judge } = this.#site;
    const survivor = dice.chance(40) ? Math.max(...fleet.wanted) : dice.pick(this.#indexes);
    const other = dice.pick(this.#indexes.filter((index) => index !== survivor));
    const isByHand = dice.chance(30);
    const mayBeOmitted = this.#isSeat(survivor) && !isByHand;
    this.#wipe(true, survivor);
    if (isByHand) await this.#restoreOn(other, this.#indexes);
    const fate = dice.pick([undefined, "pause", "both", mayBeOmitted ? "kill" : "out"] as const);
    const instance = fleet.running.get(survivor);
    if (fate === "kill") fleet.kill(survivor);
    else if (fate !== undefined && instance !== undefined) operator.isolate(instance, fate);
    // If the old cluster was restored from the same one, the new replica stops.
    fleet.excuses = (index, error) => index === other && Object(error).code === "RESTORED_TWICE";
    await this.#start(mayBeOmitted ? {} : WITHOUT_OMISSIONS, survivor);
    // A founder also waits for the survivor when it calls the members in the backup.
    await Promise.all([clock.sleep(2 * DOUBT_MS), this.#needsInit && this.#tryInit(other)]);
    const old = fleet.volumes.get(survivor)?.clusterId;
    const isServing = fleet.all.some(({ volume }) => volume.hasData && volume.clusterId !== old);
    const check = "restore: nothing is served while the old cluster lives";
    judge.expect(check, !isServing, undefined, () => `replica ${survivor} has cluster ${old}`);
    fleet.excuses = undefined;
    await this.#endDoubt();
  }

  /**
   * If the folders have only the stranger's backups, then either its DNS name or an answer of its
   * cluster must show whose they are.
   */
  async #meetStranger(): Promise<void> {
    const [operator, stranger] = [this.#operator, this.#other.fleet];
    const { dice, clock } = this.#site;
    const check = "restore: asks about the backups of another deployment";
    const [kind, question] = dice.pick([
      ["beside", /Which one is this deployment/],
      ["named", /had another DNS name/],
      ["running", /still has a member/],
    ] as const);
    this.#wipe(true);
    const own = new Map(this.#folders.map((folder) => [folder, folder.disk.names()]));
    stranger.dnsName = kind === "named" ? "staging:1" : this.#fleet.dnsName;
    await this.#other.found(1, false);
    await this.#backUp(this.#other, [0]);
    if (kind !== "running") stranger.kill(0);
    for (const [{ hidden }, names] of kind === "beside" ? [] : own) {
      for (const name of names) hidden.add(name);
    }
    // A cluster that is out of reach can't be told from one that is lost.
    await this.#start(kind === "running" ? assumes("deployments-differ", { replicas: [] }) : {});
    await Promise.all([clock.sleep(DOUBT_MS), this.#needsInit && this.#tryInit(0)]);
    await operator.calm();
    const refusals = this.#needsInit ? await this.#init([0, 0]) : [];
    const troubles = () =>
      this.#fleet.all.map(({ pod }) => pod.parts?.member.replica.status().trouble);
    await this.#expect(
      check,
      () => this.#hasCluster || question.test([...refusals, ...troubles()].join()),
    );
    await operator.until(check, 0, () => !this.#hasCluster);
    const foreign = stranger.volumes.get(0)?.clusterId;
    stranger.wanted.clear();
    stranger.loseVolumes([0]);
    await this.#endDoubt();
    await this.#folderOf(0).moveAway((clusterId) => clusterId === foreign);
    for (const { hidden } of this.#folders) hidden.clear();
  }

  /** Stops all replicas. A fault that is still to come must not start one. */
  async #endDoubt(): Promise<void> {
    const indexes = this.#indexes;
    this.#wipe(true);
    this.#fleet.wanted.clear();
    await this.#operator.calm();
    for (const index of indexes) this.#fleet.wanted.add(index);
  }

  /** Resolves with the value of the counter in the backup that it takes from these folders. */
  async #restoreOn(index: number, from: readonly number[]): Promise<number> {
    const { random, judge, started } = this.#site;
    const volume = this.#fleet.emptyVolume(index, random.fork(`${index} ${started.length}`));
    const folders = [...new Set(from.map((one) => this.#folderOf(one)))];
    const disk = await restoredDisk(folders, volume.number, this.#site);
    judge.say(undefined, `restores a backup for replica ${index}`);
    judge.expect("restore: has the newest backup", !!disk, undefined, () => "the command asks");
    this.#fleet.volumes.set(index, { ...volume, disk: disk ?? volume.disk });
    return this.#countIn(from);
  }

  /** Runs `holdfast init` in one replica after the other, until there is a cluster. */
  async #init(indexes: readonly number[]): Promise<readonly string[]> {
    const refusals: string[] = [];
    for (const index of indexes) {
      if (!this.#hasCluster) refusals.push(...(await this.#tryInit(index)));
    }
    return refusals;
  }

  async #tryInit(index: number): Promise<readonly string[]> {
    // The other replicas then no longer take the last one for a founder.
    await this.#site.clock.sleep(3000);
    const instance = this.#fleet.running.get(index);
    return instance === undefined ? [] : await this.#operator.init([instance]);
  }

  #crashAmidRestore(index: number): void {
    const fleet = this.#fleet;
    const { dice, clock, judge } = this.#site;
    const instance = fleet.running.get(index);
    if (instance === undefined) return;
    const { pod, volume } = instance;
    const keep = dice.pick(["all", "some", "none"] as const);
    const restart = async (): Promise<void> => {
      await clock.sleep(0);
      if (keep !== "all" && volume.disk === pod.disk) volume.disk = pod.disk.crash({ keep });
      await clock.sleep(dice.spreadWhole(100, 20_000));
      if (fleet.volumes.get(index) === volume && !fleet.running.has(index)) fleet.start(index);
    };
    amidRestore(pod.disk, dice, () => {
      if (volume.hasData || fleet.running.get(index) !== instance) return;
      judge.say(pod.program, `fault: crashes amid the restore, and its disk keeps ${keep}`);
      this.#crashes++;
      fleet.kill(index);
      judge.spawn(restart());
    });
  }

  #expect(check: RestoreCheck, isTrue: () => boolean): Promise<void> {
    return this.#operator.until(check, SETTLE_MS, isTrue);
  }

  /** The operator goes on to check the writes before that backup, and those since the restore. */
  async #checkData(count: number): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { judge } = this.#site;
    await operator.calm();
    await this.#expect("restore: the cluster comes back", () =>
      [...fleet.wanted].every((index) => fleet.running.get(index)?.isReady),
    );
    for (const { pod } of fleet.all) pod.disk.beforeOperation = undefined;
    for (const folder of this.#folders) folder.readMs = 1;
    const kv = fleet.all[0]?.pod.parts?.handle.kv;
    const value = (await kv?.get(`${fleet.name}/count`, CALL))?.value ?? "nothing";
    const restored = Number(/\d+/.exec(value));
    const isNewest =
      restored >= count ||
      judge.excuses("backup-of-unseen-replica", restored >= (this.#foundersCount ?? count));
    judge.expect(
      "restore: has the newest backup",
      isNewest,
      undefined,
      () => `has ${value}, not ${count}`,
    );
    const revision = (await kv?.put(`${fleet.name}/probe`, "", CALL)) ?? 0;
    const isAbove = revision > DATE_MS * 1000;
    judge.expect("restore: revisions don't repeat", isAbove, undefined, () => `${revision}`);
    operator.acknowledged.push(...(this.#acknowledged[restored - 1] ?? []));
  }
}
