/**
 * Sets and cancels timers, and checks that each succeeds, is refused, is canceled or is reported.
 */

import { NotDone, Unknown } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import { memberOf } from "../operators/service.ts";
import type { Program } from "../world/program.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import { bankIn, isBad, type Round, type Subscription } from "./bank.ts";

/** Without faults, a timer fires within this time. */
const LATE_MS = 2500;
/** What a crash may cost a timer that counts log time. */
const LOST_MS_MAX = 5000;

export class Subscribers {
  /** A refusal leaves nothing in the state, so the command notes it here. */
  readonly refused: Set<string> = new Set();
  #count = 0;

  async call({ dice }: ScriptedCluster, program: Program): Promise<void> {
    const { subscribe, cancel } = bankIn(program).with(PATIENT).do;
    const hasDate = dice.chance(50);
    const subscription: Subscription = {
      name: `timer ${++this.#count}`,
      hasDate,
      periodMs: dice.pick([0, 300, 2000, 9000, 40_000]) - (hasDate ? dice.between(0, 1000) : 0),
      rounds: dice.between(1, 3),
      fate: dice.pick(["succeeds", "succeeds", "fragile", "fragile", "refuses", "throws"]),
    };
    try {
      if (dice.chance(80)) await subscribe(subscription);
      else await cancel(`timer ${dice.between(1, this.#count)}`);
    } catch (error) {
      if (!(error instanceof NotDone || error instanceof Unknown)) throw error;
    }
  }

  /** Call it without faults, while this version runs. */
  async check(cluster: ScriptedCluster, program: Program, version: number): Promise<void> {
    const bank = bankIn(program).with(PATIENT);
    const due = { time: await bank.do.now(), date: program.platform.date() };
    await cluster.clock.sleep(LATE_MS);
    const { rounds } = await bank.ask.all();
    for (const round of rounds) {
      const { subscription, dueAt, isCanceled, firings } = round;
      const { name, hasDate, fate } = subscription;
      checkFirings(cluster, round, rounds);
      if (firings.length > 0 || isCanceled || dueAt > (hasDate ? due.date : due.time)) continue;
      const fails = fate === "throws" || (fate === "fragile" && isBad(version));
      const isSeen = fails ? await isReported(cluster, name) : this.refused.has(name);
      cluster.expect("timers: none is lost or late", isSeen, { round, due });
    }
  }

  /** Lets the cluster idle and then lose its power, while a timer is pending. */
  async checkCrash(cluster: ScriptedCluster, open: () => Program): Promise<void> {
    const { dice, clock } = cluster;
    const timer = { name: `timer ${++this.#count}`, hasDate: false, periodMs: 3_600_000 };
    const { subscribe, now } = bankIn(open()).with(PATIENT).do;
    await subscribe({ ...timer, rounds: 1, fate: "succeeds" });
    const before = await now();
    const idleMs = dice.between(6000, 12_000);
    await clock.sleep(idleMs);
    for (const host of cluster.world.hosts) cluster.world.kill(host, "some");
    // The timers with a date must not be late by this outage.
    await clock.sleep(dice.pick([0, 60_000]));
    await cluster.blackout();
    const lostMs = idleMs - ((await bankIn(open()).with(PATIENT).do.now()) - before);
    cluster.expect("timers: a crash costs at most 5 s", lostMs <= LOST_MS_MAX, { lostMs });
  }
}

function checkFirings(cluster: ScriptedCluster, round: Round, all: readonly Round[]): void {
  const { subscription, dueAt, setAt, isCanceled, firings } = round;
  cluster.expect("timers: each fires once", firings.length <= (isCanceled ? 0 : 1), round);
  const [firing] = firings;
  if (firing === undefined) return;
  const isDue = (subscription.hasDate ? firing.date : firing.time) >= dueAt;
  cluster.expect("timers: none is early", isDue && firing.index > setAt, round);
  const isPlain = ({ subscription: { hasDate, fate } }: Round) => hasDate && fate === "succeeds";
  if (!isPlain(round)) return;
  const overtaken = all.filter((one) => {
    const isBefore = one.dueAt < dueAt && one.setAt < firing.index && !one.isCanceled;
    const order = one.firings[0]?.order ?? Number.POSITIVE_INFINITY;
    return isPlain(one) && isBefore && order > firing.order;
  });
  cluster.equal("timers: dates keep their order", overtaken, []);
}

/** Whether each member has the timer among the failing ones, and a condition for those. */
async function isReported(cluster: ScriptedCluster, name: string): Promise<boolean> {
  await cluster.settle();
  return cluster.members.map(memberOf).every(({ health, machine }) => {
    const hasCondition = health.conditions().some(({ code }) => code === "timers-failing");
    return hasCondition && machine.application.timers.failing.has(name);
  });
}
