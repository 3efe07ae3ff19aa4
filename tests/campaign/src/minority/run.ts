/**
 * A run of the recipe `minority`. One member falls ill, and stays ill through a restart and an
 * election. Callers on the others must be served as well as they were while it was switched off.
 */

import type { Lease } from "@holdfast/library";
import { troubleIn } from "@holdfast/member";
import { assert } from "@holdfast/raft";
import { type Checker, PATIENT } from "../library/checks/checker.ts";
import { electedAfter } from "./elections.ts";
import { connectClients } from "./ill-members-clients.ts";
import { ILLNESSES } from "./illnesses.ts";
import { checkPassingLag } from "./passing-lag.ts";
import type { Case } from "./plan.ts";
import { BACKUP_MS, type Caller, type Machine, type Testbed, VOLUME_BYTES } from "./testbed.ts";

/** From this long after a change on, the checks apply. */
const SETTLING_MS = 20_000;
/** For the others to notice that a follower is switched off. */
const NOTICE_MS = 3000;
/** The manual says that a voter which is further behind doesn't count as a spare one. */
const BEHIND_MS = 5000;
const DATA = { keys: 8, valueBytes: 25_000 };
const SCHEDULE_MS = 5000;
const ROUNDS = 3;
/** How many times as long the calls may take as with the ill member switched off. */
const SLOWDOWN_MAX = 1.5;
const WAIT = { waitMs: 5000 };

export class MinorityRun {
  readonly #testbed: Testbed;
  readonly #checker: Checker;
  readonly #case: Case;
  readonly #ill: Machine;
  readonly #well: readonly Machine[];
  #locks: readonly Lease[] = [];
  #usualMs = 0;
  #calls = 0;
  #ranAt = 0;
  #ranOn: Machine | undefined;

  constructor(testbed: Testbed, chosen: Case) {
    const { machines, dice, checker } = testbed;
    this.#testbed = testbed;
    this.#checker = checker;
    this.#case = chosen;
    const part = this.#case.role === "learner" ? "learners" : "voters";
    this.#ill = dice.pick(machines.filter((one) => isAmong(part, one)));
    this.#well = machines.filter((one) => one !== this.#ill);
  }

  async play(): Promise<void> {
    const { clock, judge } = this.#checker;
    const [ill, illness] = [this.#ill, ILLNESSES[this.#case.illness]];
    const [first, second] = this.#well.filter((one) => isAmong("voters", one));
    assert(first !== undefined && second !== undefined, "minority: too few voters");
    await this.#timeWithoutIll(first);
    if (this.#case.role !== "leader")
      await checkPassingLag(ill, this.#testbed, this.#expect.bind(this));
    await this.#lead(this.#case.role === "leader" ? ill : first);
    await this.#beginLastingCalls();
    const heal = await this.#cutFollowers(first, second);
    const staysBusy = (): boolean => heal !== undefined && this.#leadsBusy;
    const followsBusy = (): boolean => this.#case.illness === "busy event loop" && !this.#leadsBusy;
    const expect = this.#expect.bind(this);
    const state = { staysBusy, followsBusy, keepsCrashing: this.#case.illness === "crash loop" };
    const checkClients =
      ill.connect && (await connectClients(ill.connect, this.#checker, expect, state));

    judge.say(ill.program(), `falls ill: ${this.#title}`);
    if (illness.isFatal) ill.allowStops();
    illness.begin(ill, this.#testbed);
    await (checkClients?.(SETTLING_MS) ?? clock.sleep(SETTLING_MS));
    if (heal !== undefined && this.#case.role === "leader" && this.#case.cut === "voters") {
      // Either successor would leave the other voter without a leader, so calls stay slow for now.
      await this.#checkPuts();
      this.#locks = this.#locks.filter(
        ({ signal }) => !(signal.aborted && judge.excuses("lease-at-busy-leader", staysBusy())),
      );
      heal();
      await clock.sleep(SETTLING_MS);
    }
    await this.#checkService();
    heal?.();
    if (illness.largeBytes !== undefined) await this.#checkLargePut(first, illness.largeBytes);

    ill.kill();
    await clock.sleep(500);
    ill.start();
    await this.#lead(second);
    await clock.sleep(SETTLING_MS);
    await this.#checkService();
    const quotaBytes = callerOf(first).member?.machine.quota.bytes;
    this.#expect("minority: the quota stays", quotaBytes === VOLUME_BYTES / 10, quotaBytes);
    await this.#checkNewcomer(second);
    await this.#checkSpare(second, first);
  }

  get #leadsBusy(): boolean {
    const leads = this.#ill.caller()?.member?.replica.coreStatus().role === "leader";
    return leads && this.#case.illness === "busy event loop";
  }

  async #timeWithoutIll(leader: Machine): Promise<void> {
    const { kv } = callerOf(leader).cluster;
    for (let nth = 0; nth < DATA.keys; nth++)
      await kv.put(`data/${nth}`, "x".repeat(DATA.valueBytes), PATIENT);
    await this.#lead(leader);
    this.#ill.kill();
    await this.#checker.clock.sleep(NOTICE_MS);
    this.#usualMs = await this.#timeOfCalls();
    this.#ill.start();
    await this.#checker.until("minority: a member returns", () => isReady(this.#ill));
  }

  async #lead(machine: Machine): Promise<void> {
    const { replica } = callerOf(machine).member ?? {};
    assert(replica !== undefined, "minority: a client is to lead");
    await this.#checker.until("minority: a healthy member can take over", () => {
      const { id: to, role } = replica.coreStatus();
      if (role === "leader") return true;
      // All except the leader refuse this.
      for (const other of this.#testbed.machines)
        other.caller()?.member?.replica.request({ kind: "transfer", to });
      return false;
    });
  }

  async #beginLastingCalls(): Promise<void> {
    const locks = this.#well.map((one, at) => callerOf(one).cluster.lock(`held ${at}`));
    this.#locks = await Promise.all(locks);
    for (const machine of this.#testbed.machines) {
      callerOf(machine).cluster.schedule("tick", { everyMs: SCHEDULE_MS }, () => {
        this.#ranAt = this.#checker.clock.now();
        this.#ranOn = machine;
      });
    }
  }

  /**
   * Adds the second fault of the case, and resolves with the function that heals it. If the illness
   * forces a leader on the cluster that may not reach all members, the cut isn't harmless, and the
   * run goes without it.
   */
  async #cutFollowers(first: Machine, second: Machine): Promise<(() => void) | undefined> {
    const { role, cut, illness } = this.#case;
    const { handsOver } = ILLNESSES[illness];
    const hasChoice = cut === "learner" ? handsOver !== undefined : handsOver === "if harmless";
    if (cut === undefined || (role === "leader" && !hasChoice)) return undefined;
    const learner = this.#well.find((one) => isAmong("learners", one));
    const from = learner ?? (role === "leader" ? first : this.#ill);
    const to = learner ? this.#testbed.dice.pick([first, second]) : second;
    const lift = from.cutFrom(to);
    let isCut = true;
    const heal = (): void => {
      if (isCut) lift();
      isCut = false;
    };
    await this.#checker.clock.sleep(2 * NOTICE_MS);
    // A busy leader may lose its role before it can choose a successor, and an election ignores
    // the cut. Healing the cut at once lets all other checks go on.
    if (role === "leader" && illness === "busy event loop") {
      void electedAfter(this.#ill, this.#well, this.#checker.clock).then((elected) => {
        const isBehindCut = elected === from || elected === to;
        if (isCut && this.#checker.judge.excuses("elected-behind-cut", isBehindCut)) heal();
      });
    }
    return heal;
  }

  async #checkPuts(): Promise<void> {
    for (const machine of this.#well)
      await this.#succeeds(
        "minority: each call succeeds",
        callerOf(machine).cluster.kv.put("cut", ""),
      );
  }

  async #checkService(): Promise<void> {
    const tookMs = await this.#timeOfCalls();
    const times = `${Math.round(tookMs)} ms instead of ${Math.round(this.#usualMs)}`;
    this.#expect(
      "minority: calls are as fast as without it",
      tookMs <= SLOWDOWN_MAX * this.#usualMs,
      times,
    );
    // The calls above take so little time that they may all fall between two pauses.
    const leads = this.#ill.caller()?.member?.replica.coreStatus().role === "leader";
    const { handsOver } = ILLNESSES[this.#case.illness];
    this.#expect(
      "minority: a slow leader hands over",
      !leads || handsOver !== "if harmless",
      "it leads",
    );
    for (const { signal } of this.#locks)
      this.#expect("minority: locks stay", !signal.aborted, signal.reason);
    await this.#checkSchedule();
    for (const { backups } of this.#well.flatMap((one) => callerOf(one).member ?? [])) {
      const isCurrent = backups !== undefined && backups.status.ageMs <= 2 * BACKUP_MS;
      this.#expect("minority: backups are current", isCurrent, JSON.stringify(backups?.status));
    }
  }

  async #checkSchedule(): Promise<void> {
    const { clock } = this.#checker;
    const idleMs = (): number => clock.now() - this.#ranAt;
    const isLate = (): boolean => idleMs() > 2 * SCHEDULE_MS;
    const wasHealthy = this.#isLatent && this.#ranOn === this.#ill;
    if (isLate() && this.#checker.judge.excuses("run-before-loss", wasHealthy))
      await clock.sleep(Math.max(0, SETTLING_MS - idleMs()));
    this.#expect("minority: schedules run", !isLate(), `${idleMs()} ms`);
  }

  async #checkLargePut(machine: Machine, bytes: number): Promise<void> {
    const { cluster, member } = callerOf(machine);
    const term = member?.replica.term;
    const put = cluster.kv.put("large", new Uint8Array(bytes), { timeoutMs: SETTLING_MS });
    await this.#succeeds("minority: each call succeeds", put);
    await this.#succeeds("minority: each call succeeds", cluster.kv.delete("large"));
    await this.#checker.clock.sleep(NOTICE_MS);
    this.#expect("minority: a large entry causes no election", member?.replica.term === term, term);
  }

  async #checkNewcomer(leader: Machine): Promise<void> {
    const newcomer = this.#testbed.scaleUp?.();
    if (newcomer === undefined) return;
    const hasJoined = async (): Promise<boolean> => {
      // Without writes, even a slow member would catch up.
      await callerOf(leader).cluster.kv.put("steady", "");
      await this.#checker.clock.sleep(100);
      return isReady(newcomer);
    };
    await this.#checker.until("minority: a new replica joins", hasJoined, this.#title);
  }

  /** An operator who reads that one more voter may fail will stop one. */
  async #checkSpare(leader: Machine, follower: Machine): Promise<void> {
    const { cluster, member } = callerOf(leader);
    if (member?.replica.status().spareVoters === 0) return;
    const illIndex = this.#ill.caller()?.member?.replica.status().lastIndex ?? 0;
    const keptUp = member !== undefined && member.replica.lagAfter(illIndex).ms <= BEHIND_MS;
    const wasHealthy = this.#isLatent && isAmong("voters", this.#ill) && keptUp;
    follower.kill();
    await this.#checker.clock.sleep(NOTICE_MS);
    const put = cluster.kv.put("spare", "", PATIENT).catch((error: unknown) => {
      if (!this.#checker.judge.excuses("spare-before-loss", wasHealthy)) throw error;
    });
    await this.#succeeds("minority: a spare voter may fail", put);
  }

  /** The median time in which the healthy processes make each kind of call, one after the other. */
  async #timeOfCalls(): Promise<number> {
    const { clock } = this.#checker;
    const timesMs: number[] = [];
    while (timesMs.length < ROUNDS) {
      const began = clock.now();
      for (const machine of this.#well)
        await this.#succeeds("minority: each call succeeds", this.#callAll(callerOf(machine)));
      timesMs.push(clock.now() - began);
    }
    return timesMs.sort((a, b) => a - b)[ROUNDS >> 1] ?? 0;
  }

  async #callAll({ cluster }: Caller): Promise<void> {
    const id = ++this.#calls;
    const key = `new/${id}`;
    await cluster.do.write({ id });
    await cluster.ask.count();
    const changes = cluster.kv.watch(key);
    await cluster.kv.put(key, "value");
    for await (const _ of changes) break;
    await cluster.kv.get(key);
    await cluster.lock(`lock ${id}`, () => {}, WAIT);
    await cluster.once(`job ${id}`, () => {}, WAIT);
  }

  async #succeeds(check: string, call: Promise<unknown>): Promise<void> {
    const error = await call.then(() => undefined, String);
    this.#expect(check, error === undefined, error);
  }

  #expect(check: string, isKept: boolean, detail: unknown): void {
    this.#checker.expect(check, isKept, `${this.#title}: ${detail}`);
  }

  get #isLatent(): boolean {
    return ILLNESSES[this.#case.illness].isLatent === true;
  }

  get #title(): string {
    const { illness, role, cut } = this.#case;
    return `${illness} of a ${role}${cut === undefined ? "" : `, with the cut "${cut}"`}`;
  }
}

function callerOf(machine: Machine): Caller {
  const caller = machine.caller();
  assert(caller !== undefined, "minority: a healthy machine is down");
  return caller;
}

function isAmong(part: "voters" | "learners", machine: Machine): boolean {
  const replica = machine.caller()?.member?.replica;
  return replica?.members[part].includes(replica.coreStatus().id) === true;
}

function isReady(machine: Machine): boolean {
  const health = machine.caller()?.member?.health;
  return health !== undefined && troubleIn(health.conditions()) === undefined;
}
