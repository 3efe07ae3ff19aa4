/**
 * An operator restores or recovers a member while some of the old cluster is still there
 * (fault:restored-beside-living). If the old cluster has a majority, the restored one must give
 * way, and either remedy in its message must work. Otherwise the restored one must serve.
 * Or the operator restores on several members, of which exactly one must stay.
 */

import { examineStore, foundCluster, readableState, streamImage } from "@holdfast/replica";
import { SimDisk } from "@holdfast/virtual";
import { ANY_CLUSTER } from "../library/disasters/backups.ts";
import { DATE_MS } from "../library/world/program.ts";
import { BackupVolume, restoredDisk } from "./backup-volume.ts";
import type { Meeting } from "./plan.ts";
import type { Pod } from "./pod.ts";
import type { Deployment, DeploymentCheck, Stage } from "./stage.ts";

const GIVES_WAY = "old cluster: a restored member gives way to its majority";
const SERVES = "old cluster: without its majority, a restored member serves";
const REMEDY = "old cluster: each remedy gives one cluster with the right data";
const ALL_STOP = "joined: all stop with the member that meets the old cluster";
const ADVICE = "joined: the advice names the side with newer writes";
const ONE_STAYS = "rivals: one stays, and it has writes if any has";
const STAYS_OUT = "rivals: one that has given way never serves again";

/** Enough for an election, and for a former leader to notice that it has no quorum. */
const NOTICE_MS = 20_000;
const CALL = { timeoutMs: 30_000 };

export class OldCluster {
  readonly #stage: Stage;
  readonly #own: Deployment;
  readonly #hasDiscovery: boolean;
  /** The members that may stop with `OLD_CLUSTER_ALIVE`, and whether each has done so. */
  readonly #stopped = new Map<number, boolean>();
  #backup = new BackupVolume();
  #count = 0;
  #lastAdvice = "";

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#own = stage.deployments[1];
    this.#hasDiscovery = stage.plan.hasDiscovery === true;
    for (const deployment of stage.deployments) {
      deployment.excuses = (number, error) => {
        if (Object(error).code !== "OLD_CLUSTER_ALIVE") return false;
        const isRight = deployment === this.#own && this.#stopped.has(number);
        stage.judge.expect(SERVES, isRight, undefined, () => `member ${number}: ${error}`);
        this.#stopped.set(number, true);
        this.#lastAdvice = String(error);
        return true;
      };
      if (this.#hasDiscovery) deployment.podOptions = this.#stage.discoveryIn(deployment);
    }
  }

  async begin(): Promise<void> {
    await this.#settle(this.#own);
  }

  async play(meeting: Meeting): Promise<void> {
    const { judge } = this.#stage;
    judge.say(undefined, meeting);
    judge.uses("restore");
    if (this.#hasDiscovery) judge.uses("discovery");
    const saved = await this.#write(1);
    await this.#saveBackup();
    if (meeting === "practice") await this.#practice(saved);
    else if (meeting === "rivals") await this.#restoreOnSeveral(saved);
    else if (meeting === "moved") await this.#move(saved);
    else if (meeting === "minority") await this.#loseMajority(saved);
    else await this.#loseMinority(meeting === "absent", saved);
  }

  /** Some members first serve alone, with or without a write. Then all start in any order. */
  async #restoreOnSeveral(saved: string): Promise<void> {
    const { dice, clock, judge } = this.#stage;
    const own = this.#own;
    const numbers = dice.some(own.numbers, dice.between(2, own.numbers.length));
    const [losers, written] = [new Set<number>(), new Map<number, string>()];
    this.#wipe(own, own.numbers);
    own.excuses = (number, error) => {
      losers.add(number);
      return Object(error).code === "RESTORED_TWICE";
    };
    for (const number of numbers) await this.#restore(own, number);
    for (const number of dice.some(numbers, dice.between(0, numbers.length))) {
      await this.#startAndServe(own, number);
      if (dice.chance(40)) written.set(number, await this.#write(number));
      if (dice.chance(50)) await this.#podOf(number).parts?.member.replica.snapshot();
      this.#stage.stop(own, number);
    }
    // Empty members may join either side. With discovery, they could found a cluster of their own.
    const starting = !this.#hasDiscovery && dice.chance(60) ? own.numbers : numbers;
    for (const number of dice.shuffled(starting)) {
      this.#start(own, number);
      await clock.sleep(dice.pick([0, 0, 50, 4000]));
    }
    await this.#until(ONE_STAYS, () => numbers.filter((one) => !losers.has(one)).length <= 1);
    await clock.sleep(NOTICE_MS / 4);
    const winner = numbers.find((one) => !losers.has(one)) ?? 0;
    const isRight = winner > 0 && (written.size === 0 || written.has(winner));
    judge.expect(ONE_STAYS, isRight, undefined, () => `${winner}, not ${[...written.keys()]}`);
    for (const number of starting) this.#stage.stop(own, number);
    const again = [...losers].map((number) => this.#start(own, number));
    await clock.sleep(NOTICE_MS / 4);
    for (const pod of again) judge.expect(STAYS_OUT, !pod.parts, pod.program, () => "it is open");
    this.#wipe(own, [...losers]);
    await this.#expectData(own, written.get(winner) ?? saved);
  }

  /** Neither the list of those that join nor their answers of DNS have an old member. */
  async #move(saved: string): Promise<void> {
    const { dice, clock, judge } = this.#stage;
    const own = this.#own;
    const first = dice.pick(this.#voters);
    const old = own.numbers.filter((one) => one !== first);
    const joiners = old.map((number) => number + own.numbers.length);
    const restored = [first, ...joiners];
    const [ours, theirs] = [dice.chance(50), dice.chance(50)];
    await this.#recover(first);
    if (theirs) await this.#write(dice.pick(old));
    const bringBack = this.#isolate(old);
    const addresses = Object.fromEntries(restored.map((one) => [one, own.addressOf(one)]));
    const blind = this.#hasDiscovery ? this.#stage.discoveryIn(own, restored) : { addresses };
    own.podOptions ??= blind;
    await this.#startAndServe(own, first);
    own.podOptions = blind;
    for (const number of joiners) await this.#startAndServe(own, number);
    await clock.sleep(NOTICE_MS);
    const kept = ours ? await this.#write(dice.pick(restored)) : saved;
    const away = dice.some(joiners, dice.between(0, joiners.length));
    for (const number of away) this.#stage.stop(own, number);
    for (const number of restored) this.#stopped.set(number, away.includes(number));
    const haveStopped = (): boolean => [...this.#stopped.values()].every(Boolean);
    bringBack();
    await this.#until(ALL_STOP, haveStopped);
    this.#checkAdvice(ours, theirs);
    for (const number of away) {
      this.#stopped.set(number, false);
      const pod = this.#start(own, number);
      await this.#until(SERVES, () => pod.parts !== undefined);
    }
    await clock.sleep(NOTICE_MS / 4);
    judge.say(undefined, "a member that has stopped starts again");
    await this.#expectRefusal(dice.pick(restored.filter((one) => !away.includes(one))));
    await this.#until(ALL_STOP, haveStopped);
    for (const number of restored) await this.#expectRefusal(number);
    this.#stopped.clear();
    this.#wipe(own, old);
    const pods = restored.map((number) => this.#start(own, number));
    await this.#until(REMEDY, () => pods.every(({ parts }) => parts?.port.isLed === true));
    const value = (await dice.pick(pods).parts?.handle.kv.get("count", CALL))?.value;
    judge.expect(REMEDY, value === kept, undefined, () => `has ${value}, not ${kept}`);
  }

  /** A side without a quorum, or one that has started from a snapshot, may be unsure of itself. */
  #checkAdvice(ours: boolean, theirs: boolean): void {
    const has = (side: boolean): string => (side ? "has newer" : "(has no|may have) newer");
    const alike = ours === theirs ? `|${ours ? "Both" : "Neither"} cluster` : "";
    const right = new RegExp(`restored cluster ${has(ours)}.* old cluster ${has(theirs)}${alike}`);
    const advice = this.#lastAdvice;
    this.#stage.judge.expect(ADVICE, right.test(advice), undefined, () => advice);
  }

  /** A copy runs at other addresses. With a list, one of its names may lead to the old cluster. */
  async #practice(saved: string): Promise<void> {
    const stage = this.#stage;
    const [copy] = stage.deployments;
    if (!this.#hasDiscovery) copy.cache.set(copy.addressOf(2), this.#podOf(2).ip);
    await this.#restore(copy, 1);
    await this.#startAndServe(copy, 1);
    await stage.clock.sleep(NOTICE_MS);
    copy.cache.clear();
    await this.#expectData(copy, saved);
    this.#wipe(copy, copy.numbers);
  }

  /** The former leader survives, and may come back from a pause believing that it still leads. */
  async #loseMajority(saved: string): Promise<void> {
    const { dice, clock } = this.#stage;
    const own = this.#own;
    const leader = own.list?.find(({ isLeader }) => isLeader)?.id ?? 1;
    const followers = dice.shuffled(this.#voters.filter((one) => one !== leader));
    const [first = 1, ...lost] = followers.slice(0, Math.floor(this.#voters.length / 2) + 1);
    const left = own.numbers.filter((one) => one !== first && !lost.includes(one));
    for (const number of lost) this.#podOf(number).network.cut = "both";
    if (dice.chance(50)) this.#wipe(own, lost);
    const bringBack = this.#isolate(dice.chance(60) ? left : []);
    // With discovery, a backup is served only once all other replicas are empty (restore-3).
    await (this.#hasDiscovery || dice.chance(50)
      ? this.#recover(first)
      : this.#restore(own, first));
    await this.#startAndServe(own, first);
    bringBack();
    await clock.sleep(NOTICE_MS);
    this.#wipe(own, [...lost, ...left]);
    await this.#expectData(own, saved);
  }

  async #loseMinority(isAbsent: boolean, saved: string): Promise<void> {
    const { dice } = this.#stage;
    const own = this.#own;
    const first = dice.pick(this.#voters);
    const spare = own.numbers.filter((one) => !this.#hasDiscovery || !this.#voters.includes(one));
    const isAutomatic = isAbsent && !this.#hasDiscovery && dice.chance(30);
    const hasJoiner = isAbsent && !isAutomatic && own.numbers.length > 3;
    const joiners = hasJoiner ? [dice.pick(spare.filter((one) => one !== first))] : [];
    const restored = [first, ...joiners];
    const old = own.numbers.filter((one) => !restored.includes(one));
    const bringBack = this.#isolate(isAbsent ? old : []);
    this.#wipe(own, joiners);
    if (isAutomatic) this.#restoreAtNextStart(first);
    else await (dice.chance(50) ? this.#recover(first) : this.#restore(own, first));
    const kept = isAbsent ? await this.#serveMeanwhile(first, joiners) : saved;
    if (isAutomatic) own.podOptions = undefined;
    for (const number of restored) this.#stopped.set(number, false);
    bringBack();
    if (isAbsent) await this.#until(GIVES_WAY, () => [...this.#stopped.values()].every(Boolean));
    for (const number of restored) await this.#expectRefusal(number);
    this.#stopped.clear();
    await this.#followRemedy(restored, kept);
  }

  /** `kept` is the value that the restored members have. */
  async #followRemedy(restored: readonly number[], kept: string): Promise<void> {
    const { dice } = this.#stage;
    const own = this.#own;
    const old = own.numbers.filter((one) => !restored.includes(one));
    const latest = await this.#write(dice.pick(old));
    const keepsOld = dice.chance(50);
    this.#wipe(own, keepsOld ? restored : old);
    if (!keepsOld) for (const number of restored) this.#start(own, number);
    await this.#expectData(own, keepsOld ? latest : kept);
  }

  /** Resolves with the value that the restored cluster has acknowledged. */
  async #serveMeanwhile(first: number, joiners: readonly number[]): Promise<string> {
    await this.#startAndServe(this.#own, first);
    for (const number of joiners) {
      const pod = this.#start(this.#own, number);
      await this.#until(SERVES, () => pod.parts?.port.isLed === true);
    }
    if (this.#stage.dice.chance(30)) await this.#startAndServe(this.#own, first);
    return await this.#write(first);
  }

  /** The member must not even open, as a program could take a lock at once. */
  async #expectRefusal(number: number): Promise<void> {
    this.#stopped.set(number, false);
    const pod = this.#start(this.#own, number);
    await this.#until(GIVES_WAY, () => this.#stopped.get(number) === true);
    this.#stage.judge.expect(GIVES_WAY, !pod.parts, pod.program, () => "it has opened");
    this.#stage.stop(this.#own, number);
  }

  async #expectData(deployment: Deployment, expected: string): Promise<void> {
    await this.#settle(deployment);
    for (const { handle } of deployment.open) {
      const value = (await handle.kv.get("count", CALL))?.value;
      const detail = (): string => `has ${value}, not ${expected}`;
      this.#stage.judge.expect(REMEDY, value === expected, undefined, detail);
    }
  }

  /** Pauses or cuts off these members, and takes them out of DNS, until the result is called. */
  #isolate(numbers: readonly number[]): () => void {
    const own = this.#own;
    const pods = numbers.map((number) => this.#podOf(number));
    const isPause = this.#stage.dice.chance(50);
    for (const { program, network, number } of pods) {
      this.#stage.judge.say(program, `fault: is ${isPause ? "paused" : "cut off"}`);
      if (isPause) program.process.pause();
      else network.cut = "both";
      if (this.#hasDiscovery) own.zone.delete(own.addressOf(number));
    }
    return () => {
      for (const { program, network, number, ip } of pods) {
        if (isPause) program.process.resume();
        network.cut = "none";
        own.zone.set(own.addressOf(number), ip);
      }
    };
  }

  async #saveBackup(): Promise<void> {
    this.#backup = new BackupVolume();
    const file = await this.#backup.disk.create("saved.snap");
    for await (const chunk of this.#podOf(1).parts?.member.replica.backup() ?? []) {
      file.write(file.size, chunk);
    }
    await file.close();
    // A recovery must find the last write in any directory.
    for (const { handle } of this.#own.open) await handle.kv.get("count", CALL);
    await this.#stage.clock.sleep(1000);
  }

  async #restore(deployment: Deployment, number: number): Promise<void> {
    this.#wipe(deployment, [number]);
    const disk = await restoredDisk([this.#backup], number, this.#stage);
    if (disk === undefined) throw new Error("The backup can't be restored");
    deployment.disks.set(number, disk);
  }

  /** With the others in its list, an empty member would wait for them instead (restore-5). */
  #restoreAtNextStart(number: number): void {
    this.#wipe(this.#own, [number]);
    this.#own.podOptions = {
      addresses: { [number]: this.#own.addressOf(number) },
      backupsOf: ({ program }) => {
        return { target: this.#backup.mountIn(program, () => {}), pathOf: String, restore: true };
      },
    };
  }

  /** What `holdfast recover` makes of the directory of this member. */
  async #recover(number: number): Promise<void> {
    const { clock, dice } = this.#stage;
    const pod = this.#podOf(number);
    const old = new SimDisk({ random: () => 0 }).withFilesOf(pod.disk);
    const clusterId = pod.parts?.port.clusterId ?? 0;
    this.#stage.stop(this.#own, number);
    const examined = await examineStore(() => Promise.resolve(old.copy()));
    const { snapshot: stored, entries } = readableState(examined, Number.POSITIVE_INFINITY);
    const snapshot = stored && { ...stored, chunks: streamImage(old, stored.name, ANY_CLUSTER) };
    const date = Math.floor(DATE_MS + clock.now());
    const from = { clusterId, date, isRecovered: true } as const;
    const disk = new SimDisk({ random: () => 0 });
    const random = (): number => dice.between(0, 2 ** 32 - 1);
    await foundCluster(disk, number, { snapshot, entries, floor: date * 1000, from }, random);
    this.#own.disks.set(number, disk.crash({ keep: "none" }, { clock }));
  }

  get #voters(): readonly number[] {
    return this.#own.list?.flatMap(({ id, part }) => (part === "voter" ? id : [])) ?? [];
  }

  #podOf(number: number): Pod {
    return this.#own.pods.get(number) as Pod;
  }

  async #write(number: number): Promise<string> {
    const value = String(++this.#count);
    await this.#podOf(number).parts?.handle.kv.put("count", value, CALL);
    return value;
  }

  #wipe(deployment: Deployment, numbers: readonly number[]): void {
    for (const number of numbers) {
      this.#stage.stop(deployment, number);
      deployment.disks.delete(number);
    }
  }

  #start(deployment: Deployment, number: number): Pod {
    const pod = this.#stage.start(deployment, number);
    deployment.zone.set(deployment.addressOf(number), pod.ip);
    return pod;
  }

  async #startAndServe(deployment: Deployment, number: number): Promise<void> {
    // An automatic restore first calls the members in its backup (restore-7).
    const limitMs = deployment.disks.has(number) ? NOTICE_MS : this.#stage.settleMs;
    const pod = this.#start(deployment, number);
    await this.#stage.until(SERVES, limitMs, deployment, () => pod.parts?.port.isLed === true);
  }

  #until(check: DeploymentCheck, isTrue: () => boolean): Promise<void> {
    return this.#stage.until(check, NOTICE_MS, this.#own, isTrue);
  }

  async #settle(deployment: Deployment): Promise<void> {
    const size = deployment.numbers.length;
    this.#stage.complete(deployment);
    await this.#stage.until(REMEDY, this.#stage.settleMs, deployment, () => {
      const well = deployment.open.filter(({ member: { replica, membership } }) => {
        const list = membership.list();
        const voters = list.filter(({ part }) => part === "voter").length;
        const isWhole = list.length === size && voters === (this.#hasDiscovery ? 3 : size);
        return isWhole && replica.status().trouble === undefined;
      });
      return well.length === size;
    });
  }
}
