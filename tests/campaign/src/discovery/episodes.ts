/** What happens to a deployment with discovery. Each episode begins with a healthy cluster. */

import { isMajority } from "@holdfast/raft";
import { assumes } from "../exemptions.ts";
import type { Fleet, Site } from "./fleet.ts";
import type { Operator } from "./operator.ts";
import type { DiscoveryPlan, Episode } from "./plan.ts";
import { forgetBesideSilence } from "./silent-address.ts";
import { joinAmidTransfer } from "./slow-join.ts";

const SIZES = [0, 0, 1, 2, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7, 8, 9];
/** Longer than a closing replica waits. */
const TOO_LATE_MS = 6000;
const CROWD = 16;

export class Episodes {
  readonly #plan: DiscoveryPlan;
  readonly #operator: Operator;
  readonly #other: Operator;
  readonly #fleet: Fleet;
  readonly #site: Site;

  constructor(plan: DiscoveryPlan, operator: Operator, other: Operator) {
    this.#plan = plan;
    this.#operator = operator;
    this.#other = other;
    this.#fleet = operator.fleet;
    this.#site = operator.fleet.site;
  }

  async begin(): Promise<void> {
    const { size, otherSize, hasFaults } = this.#plan;
    const other = otherSize > 0 && this.#other.found(otherSize, false);
    await Promise.all([this.#operator.found(size, hasFaults), other]);
  }

  async play(episode: Episode): Promise<void> {
    const hasFaults = this.#plan.hasFaults && this.#site.dice.chance(80);
    this.#site.judge.say(undefined, `episode: ${episode}`);
    const episodes: Record<Episode, () => Promise<void>> = {
      scale: () => this.#scale(hasFaults),
      outage: () => this.#outage(hasFaults),
      roll: () => this.#roll(),
      addresses: () =>
        this.#site.dice.chance(25) ? this.#inherit() : this.#mixAddresses(hasFaults),
      volumes: () => this.#mixVolumes(hasFaults),
      flap: () => this.#flap(),
      add: () => this.#addAbsentVoter(),
      crowd: () => this.#crowd(),
      "silent-address": () => forgetBesideSilence(this.#operator),
      "slow-join": () => joinAmidTransfer(this.#operator),
      redeploy: () => this.#redeploy(hasFaults),
    };
    await episodes[episode]();
    await this.#operator.heal();
  }

  /** For an election, the silence, and a learner to become stable under the new leader. */
  get #swapMs(): number {
    return this.#site.replaceAfterMs + 22_000;
  }

  async #scale(hasFaults: boolean): Promise<void> {
    const { dice, clock } = this.#site;
    const { wanted } = this.#fleet;
    const size = dice.pick(SIZES.filter((one) => one !== wanted.size));
    if (hasFaults) this.#operator.disturb();
    if (size < wanted.size) return await this.#shrink(size, hasFaults);
    await this.#grow(size);
    if (hasFaults) await clock.sleep(dice.between(0, 15_000));
    if (size <= 3 || dice.chance(40)) return;
    await this.#operator.heal();
    await this.#shrink(dice.between(3, size - 1), false);
  }

  /** Some of the new replicas need a snapshot, which travels slowly. */
  async #grow(size: number): Promise<void> {
    const fleet = this.#fleet;
    const { dice, clock } = this.#site;
    const isSlow = dice.chance(40);
    const snapshots = (isSlow ? fleet.all : []).map(({ pod }) =>
      pod.parts?.member.replica.snapshot(),
    );
    await Promise.race([Promise.allSettled(snapshots), clock.sleep(1000)]);
    for (let index = 0; fleet.wanted.size < size; index++) {
      if (fleet.wanted.has(index)) continue;
      fleet.wanted.add(index);
      fleet.start(index).pod.network.chunkMs = isSlow ? 200 : 0;
    }
  }

  async #growTo(size: number): Promise<void> {
    if (this.#fleet.wanted.size >= size) return;
    await this.#grow(size);
    await this.#operator.heal();
  }

  async #shrink(
    size: number,
    hasFaults: boolean,
    isOrderly = this.#site.dice.chance(65),
  ): Promise<void> {
    const fleet = this.#fleet;
    const { dice, clock, judge } = this.#site;
    const before = [...fleet.wanted].sort((a, b) => a - b);
    const leaving = (fleet.isNumbered ? before : dice.shuffled(before)).slice(size).reverse();
    judge.say(undefined, `scales down to ${size}`);
    for (const index of leaving) fleet.wanted.delete(index);
    if (isOrderly) await this.#closeAll(leaving, !hasFaults && size >= 3);
    for (const index of leaving) fleet.kill(index);
    if (hasFaults) await clock.sleep(dice.between(0, 10_000));
    const isLost = dice.chance(50);
    if (size === 0 && isLost) {
      fleet.volumes.clear();
      return await this.#operator.found(dice.between(1, 4), hasFaults);
    }
    if (size > 0 && fleet.areMajority([...fleet.wanted])) {
      if (isLost) fleet.loseVolumes(leaving);
      return;
    }
    // The cluster stands still until the replicas return, all at new addresses.
    await clock.sleep(dice.between(0, 12_000));
    for (const index of leaving) fleet.wanted.add(index);
  }

  /** All at about the same time, or one after the other. */
  async #closeAll(indexes: readonly number[], mustKeepMajority: boolean): Promise<void> {
    const fleet = this.#fleet;
    const { dice, clock } = this.#site;
    const check = "votes: an orderly scale-down to three keeps a majority";
    const close = async (index: number, afterMs: number): Promise<void> => {
      await clock.sleep(afterMs);
      await fleet.close(index);
      if (mustKeepMajority) await this.#operator.until(check, 0, () => this.#hasMajority);
    };
    const spreadMs = dice.pick([0, 10, 300, undefined]);
    if (spreadMs === undefined) for (const index of indexes) await close(index, 0);
    else await Promise.all(indexes.map((index) => close(index, dice.between(0, spreadMs))));
    // The reserve is back at once, and not only after `replaceAfterMs`.
    if (mustKeepMajority) await this.#operator.until(check, 0, () => fleet.voters.length === 3);
  }

  async #outage(hasFaults: boolean): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { dice, clock } = this.#site;
    const count = dice.pick([1, 1, 2]);
    await this.#growTo(3 + count);
    if (hasFaults) operator.disturb();
    const ends: (() => void)[] = [];
    for (const index of dice.shuffled(fleet.voters).slice(0, count)) {
      const { id = 0 } = fleet.volumes.get(index) ?? {};
      ends.push(this.#takeAway(index));
      const isSwapped = (): boolean => fleet.committed?.members.learners.includes(id) === true;
      if (hasFaults) await clock.sleep(dice.between(5000, this.#site.replaceAfterMs + 12_000));
      else await operator.until("votes: a voter that is gone is swapped", this.#swapMs, isSwapped);
    }
    if (dice.chance(25)) await clock.sleep(this.#site.forgetAfterMs);
    for (const end of ends) end();
    fleet.complete();
    if (hasFaults) return await clock.sleep(dice.between(0, 20_000));
    if (dice.chance(40)) return await this.#interruptVoter();
    // The seats are back and the leader hears them, but they have yet to get their votes.
    await this.#untilAllAreHeard();
    await this.#shrink(3, false, true);
  }

  async #untilAllAreHeard(): Promise<void> {
    const fleet = this.#fleet;
    await this.#operator.until(
      "healing: three fit members vote, seats first",
      2 * this.#swapMs,
      () => {
        const peers = fleet.leader?.pod.parts?.member.replica.status().peers ?? [];
        const heard = peers.filter(({ match, heardMsAgo }) => match > 0 && heardMsAgo < 500);
        return heard.length === fleet.all.length - 1 && fleet.all.every((one) => one.isReady);
      },
    );
  }

  /** As `docker compose up --build` does after `--scale`. Faults have moved votes before that. */
  async #redeploy(hasFaults: boolean): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { dice, clock } = this.#site;
    if (fleet.wanted.size > 3) await this.#shrink(3, false, true);
    await this.#growTo(3);
    const first = [...fleet.wanted];
    const added = (): number[] => [...fleet.volumes.keys()].filter((one) => !first.includes(one));
    fleet.loseVolumes(added());
    await this.#growTo(dice.pick([5, 5, 6]));
    if (hasFaults) {
      operator.disturb();
      await clock.sleep(dice.between(5000, 20_000));
      await operator.heal();
    }
    // Without seats, these replicas hand over their votes, and don't have them back in time.
    for (const index of dice.some(first, dice.pick([0, 1, 2, 2]))) {
      await fleet.close(index);
      fleet.start(index);
      await clock.sleep(2000);
      await this.#untilAllAreHeard();
    }
    await clock.sleep(dice.pick([1000, 3000, 8000]));
    const lateMs = dice.pick([0, 0, 500, 500, TOO_LATE_MS]);
    const close = async (index: number): Promise<void> => {
      await clock.sleep(dice.between(0, 20) + (first.includes(index) ? 0 : lateMs));
      await fleet.close(index);
    };
    await Promise.all([...fleet.wanted].map(close));
    for (const index of added()) fleet.wanted.delete(index);
    fleet.complete();
    if (lateMs === TOO_LATE_MS) await this.#bringBack(added());
    fleet.loseVolumes(added());
    const check = "votes: a deployment that also scales down keeps a majority";
    await operator.until(check, this.#swapMs, () => fleet.all.every((one) => one.isReady));
  }

  /** If the majority has left with these replicas, the operator does what the others advise. */
  async #bringBack(indexes: readonly number[]): Promise<void> {
    const fleet = this.#fleet;
    await this.#site.clock.sleep(10_000);
    if (!this.#site.judge.excuses("newer-replicas-close-late", fleet.leader === undefined)) return;
    await this.#operator.until(
      "votes: members without a majority say whom they miss",
      this.#swapMs,
      () =>
        fleet.all.some(({ trouble = "" }) =>
          /misses member.* back with their volumes/.test(trouble),
        ),
    );
    for (const index of indexes) fleet.start(index);
    await this.#operator.heal();
    await this.#closeAll(indexes, true);
  }

  /** At about the time when a vote returns, another voter is down for a moment. */
  async #interruptVoter(): Promise<void> {
    const fleet = this.#fleet;
    const { dice, clock } = this.#site;
    await clock.sleep(dice.between(6000, 11_000));
    fleet.kill(dice.pick(fleet.voters));
    await clock.sleep(this.#site.replaceAfterMs - 2000);
  }

  /** Returns what brings the replica back, unless a start does. */
  #takeAway(index: number): () => void {
    const fleet = this.#fleet;
    const instance = fleet.running.get(index);
    const how = this.#site.dice.pick(["kill", "wipe", "pause", "both"] as const);
    if (instance !== undefined && (how === "pause" || how === "both")) {
      return this.#operator.isolate(instance, how);
    }
    const rest = [...fleet.wanted].filter((one) => one !== index);
    if (how === "wipe" && fleet.areMajority(rest)) fleet.loseVolumes([index]);
    else fleet.kill(index);
    return () => {};
  }

  async #roll(): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { dice, clock } = this.#site;
    if (dice.chance(40)) await this.#growTo(4);
    const { votes } = fleet.changes;
    for (const index of [...fleet.wanted].sort((a, b) => b - a)) {
      await fleet.close(index);
      await clock.sleep(dice.between(0, 2000));
      fleet.start(index);
      const isReady = (): boolean => fleet.all.every((one) => one.isReady);
      await operator.until("healing: three fit members vote, seats first", this.#swapMs, isReady);
    }
    const check = "votes: a rolling restart of numbered replicas changes none";
    if (fleet.isNumbered) await operator.until(check, 0, () => fleet.changes.votes === votes);
    await this.#overlap();
  }

  /** A StatefulSet's rolling update doesn't wait for a pod that has crashed or is being evicted. */
  async #overlap(): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { dice, clock } = this.#site;
    await this.#grow(3);
    await operator.heal();
    const [first = 0, second = 0] = dice.shuffled(fleet.voters);
    if (dice.chance(50)) {
      fleet.kill(first);
      await clock.sleep(3000);
    }
    const check = "votes: restarts that overlap keep a majority";
    const restart = async (index: number): Promise<void> => {
      await clock.sleep(dice.pick([0, 0, 10, 300]));
      await fleet.close(index);
      await operator.until(check, 0, () => this.#hasMajority);
      await clock.sleep(dice.between(0, 1500));
      fleet.start(index);
    };
    await Promise.all([restart(first), restart(second)]);
  }

  get #hasMajority(): boolean {
    const runs = (id: number): boolean => this.#fleet.instanceOf(id)?.isWorking === true;
    const members = this.#fleet.committed?.members;
    return members !== undefined && isMajority(members, runs);
  }

  /** While a member is down, an empty replica of the other deployment has its address and name. */
  async #inherit(): Promise<void> {
    const other = this.#other.fleet;
    const index = other.wanted.size;
    await this.#growTo(Math.max(3, index + 1));
    const ip = this.#fleet.running.get(index)?.pod.ip;
    this.#fleet.kill(index);
    this.#operator.setDns("cached");
    this.#other.setDns(this.#site.dice.pick(["failing", "cached", undefined]));
    other.start(index, ip);
    await this.#site.clock.sleep(this.#site.replaceAfterMs + 5000);
    other.loseVolumes([index]);
    if (index > 0) await this.#other.heal();
  }

  /** Each address changes hands once, while both deployments still cache the old one. */
  async #mixAddresses(hasFaults: boolean): Promise<void> {
    const { dice, clock } = this.#site;
    const operators = [this.#operator, this.#other].filter(({ fleet }) => fleet.wanted.size > 0);
    const all = operators.flatMap(({ fleet }) =>
      [...fleet.running].map(([index, { pod }]) => ({ fleet, index, ip: pod.ip })),
    );
    const moving = dice.some(all, dice.pick([1, 1, 2, dice.between(1, all.length)]));
    const ips = dice.shuffled(moving.map(({ ip }) => ip));
    for (const operator of operators) operator.setDns("cached");
    for (const { fleet, index } of moving) fleet.kill(index);
    for (const { fleet, index } of moving) {
      const rest = [...fleet.wanted].filter((one) => one !== index);
      if (dice.chance(40) && fleet.areMajority(rest)) fleet.loseVolumes([index]);
    }
    // An address may also go to a replica that is added.
    const added = dice.pick(operators).fleet;
    const index = [...Array(CROWD).keys()].find((one) => !added.wanted.has(one)) ?? 0;
    if (dice.chance(70)) added.wanted.add(index);
    const starting = added.wanted.has(index) ? [...moving, { fleet: added, index }] : moving;
    for (const one of dice.shuffled(starting)) {
      one.fleet.start(one.index, ips.pop());
      await clock.sleep(dice.pick([0, 0, 1000]));
    }
    if (hasFaults) this.#operator.disturb({ dns: [] });
    await clock.sleep(dice.between(5000, 15_000));
    if (operators.length > 1) await this.#other.heal();
  }

  /** The assumption of discovery-5 holds: DNS has the replicas with data, which may be silent. */
  async #emptyAllSeats(hasFaults: boolean): Promise<void> {
    await this.#growTo(4);
    this.#operator.setDns(assumes("dns-lists-the-data", undefined));
    for (const index of [0, 1, 2]) this.#detach(index);
    const copies = this.#fleet.all.filter(({ volume }) => volume.hasData && hasFaults);
    for (const copy of copies)
      this.#operator.isolate(copy, this.#site.dice.pick(["pause", "both"]));
  }

  /** One seat keeps its data, so nothing may be founded, whatever DNS says. */
  async #emptySome(): Promise<void> {
    const { dice } = this.#site;
    await this.#growTo(3);
    const spared = dice.between(0, 2);
    for (let index = 0; index < Math.max(6, this.#fleet.wanted.size); index++) {
      if (index !== spared && dice.chance(50)) this.#detach(index);
      else if (dice.chance(75)) this.#fleet.kill(index);
    }
    this.#operator.setDns(dice.pick(["partial", "cached", undefined]));
  }

  /** An empty volume that has joined the cluster stays. The others give way to the old ones. */
  async #mixVolumes(hasFaults: boolean): Promise<void> {
    const fleet = this.#fleet;
    const { dice, clock } = this.#site;
    await (dice.chance(40) ? this.#emptyAllSeats(hasFaults) : this.#emptySome());
    await clock.sleep(dice.between(9000, 16_000));
    fleet.look();
    for (const [index, { volume }] of [...fleet.running]) {
      if (volume.clusterId !== 0) fleet.wanted.add(index);
      else fleet.loseVolumes([index]);
    }
    for (const [index, volume] of fleet.detached) {
      if (!fleet.volumes.has(index)) fleet.volumes.set(index, volume);
    }
    fleet.detached.clear();
    // A StatefulSet has no gaps.
    if (fleet.isNumbered) await this.#grow(Math.max(...fleet.wanted) + 1);
  }

  #detach(index: number): void {
    const fleet = this.#fleet;
    const volume = fleet.volumes.get(index);
    fleet.loseVolumes([index]);
    if (volume !== undefined) fleet.detached.set(index, volume);
    fleet.start(index);
  }

  async #flap(): Promise<void> {
    const [fleet, operator] = [this.#fleet, this.#operator];
    const { clock } = this.#site;
    await this.#growTo(4);
    // Members count setbacks in memory, so one that has led before must still be there.
    const seat = fleet.voters.find((index) => fleet.running.get(index) !== fleet.leader) ?? 0;
    const hasVote = (): boolean => fleet.voters.includes(seat);
    let backAt = 0;
    for (let round = 0; round < 2; round++) {
      fleet.kill(seat);
      const isSwapped = (): boolean => fleet.voters.length === 3;
      await operator.until("votes: a voter that is gone is swapped", this.#swapMs, isSwapped);
      fleet.start(seat);
      backAt = clock.now();
      await operator.until(
        "healing: three fit members vote, seats first",
        8 * this.#swapMs,
        hasVote,
      );
      await operator.heal();
    }
    const check = "votes: a seat that keeps failing waits longer";
    await operator.until(check, 0, () => clock.now() - backAt >= 20_000);
  }

  async #addAbsentVoter(): Promise<void> {
    const fleet = this.#fleet;
    await this.#growTo(3);
    const id = 100 + fleet.changes.all;
    const change = { do: "add", id, address: `${100 * id}:1` } as const;
    await fleet.leader?.pod.parts?.member.membership.change(change);
    const isWithdrawn = (): boolean => fleet.leader?.volume.members?.goal.length === 0;
    await this.#site.clock.sleep(this.#site.replaceAfterMs / 2);
    const check = "votes: a change that waits for a silent member is withdrawn";
    await this.#operator.until(check, this.#site.replaceAfterMs, isWithdrawn);
    await this.#removeStopped();
  }

  /** The leader's last survey still has the answer of the learner. */
  async #removeStopped(): Promise<void> {
    const fleet = this.#fleet;
    await this.#grow(4);
    await this.#operator.heal();
    const index = [...fleet.wanted].find((one) => !fleet.voters.includes(one)) ?? 0;
    const { number = 0 } = fleet.volumes.get(index) ?? {};
    const membership = fleet.leader?.pod.parts?.member.membership;
    fleet.kill(index);
    await membership?.change({ do: "remove", id: number });
    await this.#site.clock.sleep(5000);
    const isOut = (): boolean => membership?.list().every(({ id }) => id !== number) === true;
    await this.#operator.until(
      "joining: a member that was stopped and removed stays out",
      0,
      isOut,
    );
  }

  async #crowd(): Promise<void> {
    const fleet = this.#fleet;
    await this.#growTo(3);
    await this.#grow(CROWD);
    const isRefused = (): boolean =>
      fleet.all.some(({ pod }) =>
        /15 members/.test(pod.parts?.member.replica.status().trouble ?? ""),
      );
    const check = "joining: further replicas say that the cluster is full";
    await this.#operator.until(check, 8 * this.#swapMs, isRefused);
    await this.#site.clock.sleep(5000);
    const { voters } = fleet;
    const learners = [...fleet.wanted].filter((index) => !voters.includes(index));
    // It stays in DNS, so it is never forgotten.
    const paused = fleet.running.get(learners.find((one) => fleet.running.get(one)?.isReady) ?? 0);
    if (paused !== undefined) this.#operator.isolate(paused, "pause");
    await this.#operator.until(
      "joining: a learner that is gone makes way in a full cluster",
      this.#swapMs,
      () => fleet.all.every((one) => one === paused || one.isReady),
    );
    for (const index of learners) fleet.wanted.delete(index);
    fleet.loseVolumes(learners);
    await this.#site.clock.sleep(this.#site.forgetAfterMs + 15_000);
  }
}
