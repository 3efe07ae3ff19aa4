/** Founds a deployment, writes to it, disturbs it, and checks that it heals. */

import { NotDone, Unknown } from "@holdfast/library";
import { MembersError } from "@holdfast/member";
import { receiversOf } from "@holdfast/raft";
import { numberOf, numbersOf } from "@holdfast/replica";
import type { Judge } from "../library/checks/judge.ts";
import { isVoteDue } from "./change-checks.ts";
import type { DiscoveryCheck } from "./checks.ts";
import { DNS_FAULTS } from "./dns.ts";
import type { Fleet } from "./fleet.ts";
import type { Instance } from "./instance.ts";
import type { RestoreCheck } from "./restore-plan.ts";
import type { ServiceCheck } from "./service/context.ts";

/** The value of each key that is written. */
export const VALUE: string = "x".repeat(100);

const TICK_MS = 250;
/** For several replacements in a row, and the wait of a seat that has lost its vote repeatedly. */
const HEAL_MS = 240_000;
/** Longer than a learner must be fit before it gets a vote. */
const QUIET_MS = 12_000;
/** A leader acts on an answer until its next survey ends: a pause, and two waits for replies. */
const SURVEY_MS = 8000;
const WRITE_EVERY_MS = 2500;
const CALL_MS = 20_000;
const FAULTS = ["restart", "pause", "out", "both"] as const;

/** The kinds of faults that may strike. Default: all. */
export interface Faults {
  readonly dns?: readonly (typeof DNS_FAULTS)[number][];
  readonly replicas?: readonly (typeof FAULTS)[number][];
}

export class Operator {
  readonly fleet: Fleet;
  readonly operations: Record<"ok" | "failed" | "unknown", number> = {
    ok: 0,
    failed: 0,
    unknown: 0,
  };
  /** The keys that the present cluster has acknowledged. */
  acknowledged: string[] = [];
  /** No later check reads the keys, so the writer stops. */
  isDone = false;
  #writes = 0;
  /** Faults go on while this is set. Each spell has an object of its own. */
  #spell: object | undefined;

  constructor(fleet: Fleet) {
    this.fleet = fleet;
    this.#tick();
    this.#write();
  }

  /** Starts a deployment without volumes. */
  async found(size: number, hasFaults: boolean): Promise<void> {
    const { fleet } = this;
    const { dice, clock } = fleet.site;
    this.acknowledged = [];
    fleet.committed = undefined;
    const isStalled = hasFaults && dice.chance(25);
    if (hasFaults && !isStalled) this.disturb();
    for (const index of dice.shuffled([...Array(size).keys()])) {
      await clock.sleep(dice.pick([0, 0, 500, 4000]));
      fleet.wanted.add(index);
      fleet.start(index);
    }
    if (isStalled) await this.#stall();
    const needsInit = size < 3 || !fleet.isNumbered;
    if (needsInit || dice.chance(10)) await this.init(dice.some(fleet.all, 1));
    if (hasFaults) await clock.sleep(dice.between(0, 12_000));
    await this.calm();
    if (needsInit) await this.#initUntilFounded();
    await this.until("founding: succeeds", 30_000, () => this.#isFounded);
    await this.heal();
  }

  /** Until `heal`, DNS has faults, and replicas restart, pause and are cut off. */
  disturb({ dns = DNS_FAULTS, replicas = FAULTS }: Faults = {}): void {
    const { fleet } = this;
    const { dice, clock, judge } = fleet.site;
    const spell = {};
    this.#spell = spell;
    fleet.site.hardware.setFaulty(true);
    const loop = async (): Promise<void> => {
      while (this.#spell === spell) {
        if (dns.length > 0 && dice.chance(50)) this.setDns(dice.pick([...dns, undefined]));
        if (fleet.running.size > 0 && replicas.length > 0) {
          judge.spawn(this.#strike(dice.pick([...fleet.running]), replicas, spell));
        }
        await clock.sleep(dice.between(1000, 9000));
      }
    };
    judge.spawn(loop());
  }

  setDns(fault: Fleet["dns"]["fault"]): void {
    this.fleet.dns.fault = fault;
    this.fleet.site.judge.say(undefined, `DNS of ${this.fleet.name} is ${fault ?? "right"}`);
  }

  /** Makes a replica unreachable. Returns what ends that. */
  isolate({ pod }: Instance, how: "pause" | "out" | "both"): () => void {
    this.fleet.look();
    this.fleet.site.judge.say(pod.program, `fault: ${how}`);
    if (how === "pause") pod.program.process.pause();
    else pod.network.cut = how;
    return () => {
      if (how === "pause") pod.program.process.resume();
      else pod.network.cut = "none";
    };
  }

  /** Ends all faults. Then the cluster must put its members in order, and have all its data. */
  async heal(): Promise<void> {
    await this.calm();
    await this.until("healing: three fit members vote, seats first", HEAL_MS, () => this.#isWell);
    const acknowledged = [...this.acknowledged];
    const { judge } = this.fleet.site;
    for (const { pod } of this.fleet.all) {
      const entries =
        (await pod.parts?.handle.kv.list({ prefix: "" }, { timeoutMs: CALL_MS })) ?? [];
      const keys = entries.map(({ key }) => key);
      const lost = acknowledged.filter((key) => entries[keys.indexOf(key)]?.value !== VALUE);
      const foreign = keys.filter((key) => !key.startsWith(this.fleet.name));
      const check = "data: each replica has all acknowledged writes, and no others";
      const detail = (): string => `lacks [${lost}], and has [${foreign}]`;
      judge.expect(check, lost.length + foreign.length === 0, pod.program, detail);
    }
  }

  /** After `heal`, the cluster forgets the replicas that are gone, and then changes nothing. */
  async rest(): Promise<void> {
    const { fleet } = this;
    this.isDone = true;
    // The leader may still admit an empty replica that has answered just before it was stopped.
    const mayBeAdmitted = ({ volume, workedAt }: Instance): boolean =>
      volume.clusterId === 0 && fleet.site.clock.now() - workedAt < SURVEY_MS;
    await this.until("healing: changes stop", HEAL_MS, () => {
      if (fleet.instances.some(mayBeAdmitted)) return false;
      const learners = fleet.committed?.members.learners ?? [];
      return this.#isWell && learners.every((id) => fleet.instanceOf(id)?.isWorking);
    });
    // A leader may log a replacement a moment after it.
    await fleet.site.clock.sleep(500);
    const { all } = fleet.changes;
    await fleet.site.clock.sleep(QUIET_MS);
    await this.until("healing: changes stop", 0, () => fleet.changes.all === all);
  }

  /** Fails the check unless the condition becomes true in time. */
  async until(
    check: DiscoveryCheck | RestoreCheck | ServiceCheck,
    ms: number,
    isTrue: () => boolean,
  ): Promise<void> {
    const { fleet } = this;
    const { clock } = fleet.site;
    const judge: Judge<typeof check> = fleet.site.judge;
    const end = clock.now() + ms;
    while (!isTrue() && clock.now() < end) await clock.sleep(TICK_MS);
    judge.expect(check, isTrue(), undefined, () => {
      const { voters = [], learners = [], goal = [] } = fleet.committed?.members ?? {};
      const troubles = fleet.all.map(
        ({ trouble = "is ready", volume }) => `node ${volume.number} ${trouble}`,
      );
      const lists = [voters, learners, goal].map(numbersOf).join(" / ");
      return `${fleet.name} has voters / learners / goal ${lists}; ${troubles.join(" | ")}`;
    });
  }

  get #isFounded(): boolean {
    return this.fleet.all.some(({ volume }) => volume.clusterId !== 0);
  }

  get #isWell(): boolean {
    const { all, committed, voters } = this.fleet;
    if (committed === undefined) return false;
    const { members } = committed;
    if (members.goal.length > 0 || members.outgoing.length > 0) return false;
    const isIn = ({ volume }: Instance): boolean =>
      receiversOf(members).includes(volume.id) && volume.members?.version === members.version;
    if (all.length >= 3 && (voters.length < 3 || members.learners.some(isSeat))) return false;
    return all.every((one) => isIn(one) && one.isReady) && !isVoteDue(this.fleet, members);
  }

  /** Ends all faults, and starts the replicas that should run. */
  async calm(): Promise<void> {
    const { fleet } = this;
    const wasFaulty = this.#spell !== undefined;
    this.#spell = undefined;
    if (wasFaulty) fleet.site.hardware.setFaulty(false);
    if (fleet.dns.fault !== undefined) this.setDns(undefined);
    for (const { pod } of fleet.all) {
      pod.program.process.resume();
      pod.network.cut = "none";
    }
    fleet.complete();
    // The answers that are on their way may still be wrong.
    if (wasFaulty) await fleet.site.clock.sleep(3000);
  }

  async #strike(
    [index, instance]: readonly [number, Instance],
    faults: Required<Faults>["replicas"],
    spell: object,
  ): Promise<void> {
    const { fleet } = this;
    const { dice, clock } = fleet.site;
    if (!instance.isWorking) return;
    const fault = dice.pick(faults);
    if (fault === "restart") await fleet.crash(index, () => this.#spell === spell);
    const end = fault === "restart" ? undefined : this.isolate(instance, fault);
    await clock.sleep(dice.spreadWhole(500, 24_000));
    if (this.#spell !== spell) return;
    if (end !== undefined) end();
    else if (fleet.wanted.has(index) && !fleet.running.has(index)) fleet.start(index);
  }

  /** When all replicas begin to say that they are empty, one of them answers very late. */
  async #stall(): Promise<void> {
    const { dice, clock } = this.fleet.site;
    await clock.sleep(5500);
    // The faults of the episode before may have killed the only replica.
    if (this.fleet.all.length === 0) return;
    const resume = this.isolate(dice.pick(this.fleet.all), "pause");
    await clock.sleep(8000);
    resume();
  }

  async #initUntilFounded(): Promise<void> {
    const { fleet } = this;
    const { dice } = fleet.site;
    for (let attempt = 0; attempt < 20 && !this.#isFounded; attempt++) {
      // Operators also pick the wrong replica, and two of them act at once.
      const first = fleet.isNumbered ? fleet.running.get(0) : undefined;
      const chosen = dice.some(fleet.all, attempt === 0 && dice.chance(30) ? 2 : 1);
      await this.init(first !== undefined && attempt > 0 ? [first] : chosen);
    }
  }

  /** Runs `holdfast init` in these replicas at once. Resolves with their refusals. */
  async init(instances: readonly Instance[]): Promise<readonly string[]> {
    const { clock, judge } = this.fleet.site;
    const refusals: string[] = [];
    await clock.sleep(TICK_MS);
    const runs = instances.map(async (instance) => {
      const { program, parts } = instance.pod;
      judge.say(program, "gets holdfast init");
      instance.isInitializing = true;
      try {
        await new Promise((resolve) => {
          program.after(0, () => resolve(parts?.port.operate({ call: "init" }, true)));
        });
      } catch (error) {
        if (!(error instanceof MembersError)) throw error;
        judge.say(program, error.message);
        refusals.push(error.message);
      }
      instance.isInitializing = false;
    });
    await Promise.race([Promise.all(runs), clock.sleep(CALL_MS)]);
    this.fleet.look();
    return refusals;
  }

  #tick(): void {
    this.fleet.look();
    this.fleet.site.scheduler.after(TICK_MS, () => this.#tick());
  }

  #write(): void {
    if (this.isDone) return;
    this.fleet.site.scheduler.after(WRITE_EVERY_MS, () => this.#write());
    this.put();
  }

  /** Writes a new key through any working replica, and doesn't wait for the answer. */
  put(): void {
    const { fleet } = this;
    const { dice, judge } = fleet.site;
    const open = fleet.all.filter((one) => one.volume.hasData && one.isWorking && !one.isClosing);
    if (open.length === 0) return;
    const key = `${fleet.name}/${this.#writes++}`;
    const acknowledged = this.acknowledged;
    const done = (): void => {
      this.operations.ok++;
      acknowledged.push(key);
    };
    const failed = (error: unknown): void => {
      if (error instanceof NotDone) this.operations.failed++;
      else if (error instanceof Unknown) this.operations.unknown++;
      else judge.threw(error);
    };
    dice.pick(open).pod.parts?.handle.kv.put(key, VALUE, { timeoutMs: 3000 }).then(done, failed);
  }
}

function isSeat(id: number): boolean {
  return numberOf(id) <= 3;
}
