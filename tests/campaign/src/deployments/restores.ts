/** A deployment loses all its disks again and again, and comes back from its backups. */

import { partsOfName } from "@holdfast/member";
import { assumes } from "../exemptions.ts";
import { DATE_MS } from "../library/world/program.ts";
import { amidRestore, BackupVolume, restoredDisk } from "./backup-volume.ts";
import { isComplete } from "./episodes.ts";
import type { Disaster } from "./plan.ts";
import type { Deployment, Stage } from "./stage.ts";

const SETTLE_MS = 120_000;
const EVERY_MS = 2000;
/** Longer than founders need to restore a backup if nothing stops them. */
const DOUBT_MS = 12_000;
const LOOK_MS = 100;
const CALL = { timeoutMs: 30_000 };

export class Restores {
  readonly #stage: Stage;
  readonly #own: Deployment;
  readonly #other: Deployment;
  /** By the number of the member. All may be the same. */
  readonly #volumes: ReadonlyMap<number, BackupVolume>;
  /** The cluster that each member's present directory belongs to. */
  readonly #clusters = new Map<number, number>();
  /** The clusters that have had the data of this deployment. */
  readonly #lineage = new Set<number>();
  #isAutomatic = true;
  /** The operator wants an empty cluster, although there are backups. */
  #startsEmpty = false;
  #isOnEach = false;
  #count = 0;
  #revision = 0;

  constructor(stage: Stage) {
    const { dice, deployments } = stage;
    const at = dice.between(0, 1);
    this.#stage = stage;
    this.#own = deployments[at === 0 ? 0 : 1];
    this.#other = deployments[at === 0 ? 1 : 0];
    const shared = dice.chance(40) ? new BackupVolume() : undefined;
    this.#volumes = new Map(this.#own.numbers.map((one) => [one, shared ?? new BackupVolume()]));
    for (const deployment of deployments) this.#giveBackups(deployment);
    stage.judge.spawn(this.#watch());
  }

  async begin(): Promise<void> {
    await this.#settle(this.#own);
  }

  async play(disaster: Disaster): Promise<void> {
    const { judge, dice, plan } = this.#stage;
    const own = this.#own;
    judge.uses("restore");
    const holder = dice.pick(own.numbers);
    judge.say(undefined, `${disaster}: ${own.name}, with the newest backup on member ${holder}`);
    await this.#backUp(own, this.#allVolumes);
    if (disaster === "foreign" || disaster === "copy" || disaster === "alive") {
      await this.#shareFolder(disaster === "copy");
    }
    await this.#backUp(own, [this.#volumeOf(holder)]);
    const survivor = disaster === "survivor" && own.numbers.length > 1 ? dice.pick(own.numbers) : 0;
    this.#wipe(survivor);
    this.#harmBackups(this.#volumeOf(holder));
    if (disaster === "late") this.#hideNewest();
    const expected = this.#newestCount;
    if (survivor > 0) await this.#outlive(survivor);
    else if (disaster === "foreign" || disaster === "copy") await this.#meetOthers();
    else if (disaster === "alive" && assumes("deployments-differ", !plan.hasShortNames))
      await this.#meetLiving();
    else if (disaster === "by-hand" || disaster === "on-each") await this.#byHand(disaster);
    await this.#dismissOther();
    await this.#startAmidFaults();
    await this.#settle(own);
    await this.#checkData(Math.max(expected, 1));
    this.#isAutomatic = true;
  }

  get #allVolumes(): readonly BackupVolume[] {
    return [...new Set(this.#volumes.values())];
  }

  /** The last write that a sound backup of this deployment has. */
  get #newestCount(): number {
    const counts = this.#allVolumes.flatMap((volume) =>
      volume.sound
        .filter((name) => this.#lineage.has(partsOfName(name)?.clusterId ?? 0))
        .map((name) => volume.countIn(name, this.#own.name)),
    );
    return Math.max(0, ...counts);
  }

  /** The other deployment uses the folder of member 1. */
  #volumeOf(number: number, deployment: Deployment = this.#own): BackupVolume {
    return this.#volumes.get(deployment === this.#own ? number : 1) as BackupVolume;
  }

  #giveBackups(deployment: Deployment): void {
    const { judge } = this.#stage;
    deployment.observe = ({ kind, text }) => {
      if (kind === "restored") judge.say(undefined, text);
    };
    deployment.backupsOf = (pod) => {
      const onRemove = (name: string): void => {
        const own = pod.parts?.port.clusterId;
        const isOwn = (partsOfName(name)?.clusterId ?? own) === own;
        judge.expect("restore: earlier backups stay", isOwn, pod.program, () => name);
      };
      const looksEmpty = (): boolean =>
        (deployment === this.#other || this.#startsEmpty) && !pod.parts?.port.clusterId;
      const volume = this.#volumeOf(pod.number, deployment);
      const target = volume.mountIn(pod.program, onRemove, looksEmpty);
      const restore = this.#isAutomatic && deployment === this.#own;
      return { target, pathOf: (name) => `backups/${name}`, everyMs: EVERY_MS, keep: 3, restore };
    };
  }

  async #watch(): Promise<void> {
    const { clock, judge } = this.#stage;
    for (; ; await clock.sleep(LOOK_MS)) {
      for (const [number, { parts }] of this.#own.pods) {
        if (parts?.port.clusterId) this.#clusters.set(number, parts.port.clusterId);
      }
      const ids = new Set(this.#clusters.values());
      const isOne = ids.size <= 1 || judge.excuses("restored-on-each", this.#isOnEach);
      judge.expect("restore: one cluster at a time", isOne, undefined, () => `${[...ids]}`);
    }
  }

  /** Writes, and waits until each of these volumes has that write. The others get no backup. */
  async #backUp(deployment: Deployment, volumes: readonly BackupVolume[]): Promise<void> {
    const count = ++this.#count;
    const { name, leader } = deployment;
    for (const volume of this.#allVolumes) volume.isReadOnly = !volumes.includes(volume);
    const revision = await leader?.handle.kv.put("count", `${name}-${count}!`, CALL);
    if (deployment === this.#own) {
      this.#revision = revision ?? 0;
      this.#lineage.add(leader?.port.clusterId ?? 0);
    }
    await this.#stage.until("restore: backups are written", SETTLE_MS, deployment, () =>
      volumes.every((one) => one.sound.some((file) => one.countIn(file, name) === count)),
    );
    for (const volume of this.#allVolumes) volume.isReadOnly = false;
  }

  /** The other deployment is a new cluster, or is restored from a backup of this one. */
  async #shareFolder(isCopy: boolean): Promise<void> {
    if (isCopy) await this.#restoreOn(this.#other, 1);
    await this.#settle(this.#other);
    await this.#backUp(this.#other, [this.#volumeOf(1)]);
  }

  async #dismissOther(): Promise<void> {
    const other = this.#other;
    for (const number of other.numbers) this.#stage.stop(other, number);
    other.disks.clear();
    this.#own.cache.clear();
    for (const volume of this.#allVolumes) await volume.moveAway((id) => !this.#lineage.has(id));
  }

  #wipe(except = 0): void {
    for (const number of this.#own.numbers.filter((one) => one !== except)) {
      this.#stage.stop(this.#own, number);
      this.#own.disks.delete(number);
      this.#clusters.delete(number);
    }
  }

  /** The last write is damaged in all backups, or the other volumes are lost with the disks. */
  #harmBackups(kept: BackupVolume): void {
    const { dice } = this.#stage;
    const hasLast = (name: string) => kept.countIn(name, this.#own.name) === this.#count;
    if (dice.chance(30)) for (const name of kept.sound.filter(hasLast)) kept.damage(name);
    for (const volume of this.#allVolumes) {
      if (volume !== kept && dice.chance(40)) volume.disk.lose("all");
    }
  }

  /** The last write turns up only while a founder is copying an older backup. */
  #hideNewest(): void {
    for (const volume of this.#allVolumes) {
      const hasLast = (name: string) => volume.countIn(name, this.#own.name) === this.#count;
      for (const name of volume.sound.filter(hasLast)) volume.hidden.add(name);
      volume.readMs = volume.hidden.size > 0 ? 1 : 3000;
    }
  }

  /** One member still has the old cluster, but the others can't know for a while. */
  async #outlive(survivor: number): Promise<void> {
    const stage = this.#stage;
    const pod = this.#own.pods.get(survivor);
    const fate = stage.dice.pick(["running", "killed", "paused", "both"] as const);
    stage.judge.say(pod?.program, `survives: ${fate}`);
    if (fate === "killed") stage.stop(this.#own, survivor);
    if (fate === "paused") pod?.program.process.pause();
    if (fate === "both" && pod !== undefined) pod.network.cut = fate;
    stage.complete(this.#own, survivor);
    await stage.clock.sleep(DOUBT_MS);
    stage.stop(this.#own, survivor);
    this.#own.disks.delete(survivor);
    this.#clusters.delete(survivor);
  }

  async #meetOthers(): Promise<void> {
    const volume = this.#volumeOf(1);
    for (const number of this.#other.numbers) this.#stage.stop(this.#other, number);
    if (volume.sound.length > 0) await this.#expectQuestion(/Which one is this deployment/);
  }

  /** The folders have only backups of the other deployment, which is running. */
  async #meetLiving(): Promise<void> {
    const other = this.#other;
    if (this.#volumeOf(1).sound.length === 0) return;
    for (const [number, { ip }] of other.pods) this.#own.cache.set(other.addressOf(number), ip);
    for (const { disk, hidden } of this.#allVolumes) {
      const isOwn = (name: string) => this.#lineage.has(partsOfName(name)?.clusterId ?? 0);
      for (const name of disk.names().filter(isOwn)) hidden.add(name);
    }
    await this.#expectQuestion(/still has a member/);
    for (const { hidden } of this.#allVolumes) hidden.clear();
  }

  async #expectQuestion(
    question: RegExp,
    check: Parameters<Stage["until"]>[0] = "restore: asks when in doubt",
  ): Promise<void> {
    const stage = this.#stage;
    stage.complete(this.#own);
    await stage.clock.sleep(DOUBT_MS);
    stage.judge.expect(check, this.#clusters.size === 0, undefined, () => "there is a cluster");
    await stage.until(check, SETTLE_MS, this.#own, () =>
      this.#own.open.some(({ member }) => question.test(member.replica.status().trouble ?? "")),
    );
  }

  /**
   * The members start empty, and must ask. The operator first insists on an empty cluster, whose
   * backups then are among the others. Then the operator follows the advice, or overdoes it.
   */
  async #byHand(disaster: "by-hand" | "on-each"): Promise<void> {
    const stage = this.#stage;
    const own = this.#own;
    this.#isAutomatic = false;
    const command = /holdfast snapshot restore backups\//;
    await this.#expectQuestion(command, "restore: no empty cluster beside backups");
    this.#startsEmpty = true;
    await this.#settle(own);
    this.#startsEmpty = false;
    await stage.clock.sleep(stage.dice.between(0, 2 * EVERY_MS));
    this.#wipe();
    const numbers = disaster === "on-each" ? own.numbers : [stage.dice.pick(own.numbers)];
    for (const number of numbers) await this.#restoreOn(own, number);
    this.#isOnEach = numbers.length > 1;
    if (this.#isOnEach) await this.#keepOne();
    this.#isOnEach = false;
  }

  /** All but at most one of the restored members must stop, and the operator empties those. */
  async #keepOne(): Promise<void> {
    const stage = this.#stage;
    const own = this.#own;
    const refused = new Set<number>();
    own.excuses = (number, error) => {
      const isRefusal = Object(error).code === "RESTORED_TWICE";
      if (isRefusal) refused.add(number);
      return isRefusal;
    };
    for (const number of stage.dice.shuffled(own.numbers)) {
      own.zone.set(own.addressOf(number), stage.start(own, number).ip);
      await stage.clock.sleep(stage.dice.pick([0, 0, 500, 3000]));
    }
    const isRefused = (): boolean => refused.size >= own.numbers.length - 1;
    await stage.until("restore: on each member is refused", DOUBT_MS, own, isRefused);
    const kept = own.numbers.find((one) => !refused.has(one)) ?? 1;
    this.#wipe(kept);
    stage.stop(own, kept);
    own.excuses = undefined;
  }

  /** What `holdfast snapshot restore` does with a folder that has the backups of all members. */
  async #restoreOn(deployment: Deployment, number: number): Promise<void> {
    const { judge } = this.#stage;
    const disk = await restoredDisk(this.#allVolumes, number, this.#stage);
    judge.expect("restore: has the newest backup", !!disk, undefined, () => "the command asks");
    if (disk !== undefined) deployment.disks.set(number, disk);
  }

  /** Starts the members. One may fail amid the restore, or have its volume mounted late. */
  async #startAmidFaults(): Promise<void> {
    const stage = this.#stage;
    const { dice, clock, plan } = stage;
    const own = this.#own;
    const volume = this.#volumeOf(dice.pick(own.numbers));
    volume.isMounted = !(plan.hasFaults && dice.chance(30));
    for (const number of dice.shuffled(own.numbers)) {
      const pod = own.pods.get(number) ?? stage.start(own, number);
      own.zone.set(own.addressOf(number), pod.ip);
      if (plan.hasFaults && dice.chance(60)) this.#crashAmidRestore(number);
      await clock.sleep(dice.pick([0, 0, 2000]));
    }
    if (!volume.isMounted) await clock.sleep(DOUBT_MS);
    volume.isMounted = true;
    await this.#disturbCopy();
  }

  /** Waits until a founder copies a backup. Then the hidden files turn up, and a fault may come. */
  async #disturbCopy(): Promise<void> {
    const { dice, clock, plan } = this.#stage;
    const own = this.#own;
    const isCopying = (): boolean =>
      [...own.disks.values()].some((one) => one.has("restoring.snap"));
    for (let left = DOUBT_MS; left > 0 && this.#clusters.size === 0; left -= LOOK_MS) {
      if (isCopying()) break;
      await clock.sleep(LOOK_MS);
    }
    for (const { hidden } of this.#allVolumes) hidden.clear();
    const pod = own.pods.get(dice.pick(own.numbers));
    if (pod?.program.process.isAlive !== true || !plan.hasFaults) return;
    if (dice.chance(50)) pod.program.process.pause();
    else pod.network.cut = dice.pick(["out", "both"] as const);
    await clock.sleep(dice.between(0, DOUBT_MS));
    if (pod.program.process.isAlive) pod.program.process.resume();
    pod.network.cut = "none";
  }

  #crashAmidRestore(number: number): void {
    const stage = this.#stage;
    const own = this.#own;
    const pod = own.pods.get(number);
    if (pod === undefined) return;
    const keep = stage.dice.pick(["all", "some", "none"] as const);
    amidRestore(pod.disk, stage.dice, () => {
      stage.judge.say(pod.program, `fault: crashes amid the restore, and its disk keeps ${keep}`);
      pod.program.process.kill();
      const restart = async (): Promise<void> => {
        await stage.clock.sleep(stage.dice.between(0, 3000));
        if (own.pods.get(number) !== pod) return;
        own.disks.set(number, keep === "all" ? pod.disk : pod.disk.crash({ keep }));
        own.zone.set(own.addressOf(number), stage.start(own, number).ip);
      };
      stage.judge.spawn(restart());
    });
  }

  async #settle(deployment: Deployment): Promise<void> {
    this.#stage.complete(deployment);
    const isWell = (): boolean =>
      [...deployment.pods.values()].every(({ program }) => program.process.isAlive) &&
      deployment.leader !== undefined &&
      isComplete(deployment);
    await this.#stage.until(
      "deployments: all members vote in the end",
      SETTLE_MS,
      deployment,
      isWell,
    );
    for (const pod of deployment.pods.values()) pod.disk.beforeOperation = undefined;
    for (const volume of this.#allVolumes) volume.readMs = 1;
  }

  async #checkData(expected: number): Promise<void> {
    const { judge } = this.#stage;
    const { open, name, leader } = this.#own;
    for (const { handle } of open) {
      const value = (await handle.kv.get("count", CALL))?.value ?? "nothing";
      const isNewest = value.startsWith(name) && Number(/\d+/.exec(value)) >= expected;
      const detail = (): string => `has ${value}, but a backup has ${name}-${expected}`;
      judge.expect("restore: has the newest backup", isNewest, undefined, detail);
    }
    const revision = (await leader?.handle.kv.put("probe", "", CALL)) ?? 0;
    const isAbove = revision > Math.max(this.#revision, DATE_MS * 1000);
    judge.expect("restore: revisions don't repeat", isAbove, undefined, () => `${revision}`);
  }
}
