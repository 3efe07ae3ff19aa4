/** The episode in which one worker is the runner of many schedules that are due together. */

import { PATIENT } from "../checks/checker.ts";
import { DATE_MS } from "../world/program.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import type { Service } from "./service.ts";

/** A worker starts 100 runs at once, so with these tasks the last ones wait beyond any standby. */
const SCHEDULES = 400;
const TASK_MS = 250;
const EVERY_MS = 10_000;
/** The wait for a runner that was busy a moment ago, and the writes that begin a run elsewhere. */
const REPLACED_MS = 500 + 200;
/** The others first claim all records that are left, which takes up to this many syncs. */
const CLAIM_SYNCS = 40;

/** Nobody steps in while the runner works through its runs, and all do soon after it has hung. */
export async function busyRunner(service: Service): Promise<void> {
  const { cluster, schedule } = service;
  const runner = cluster.dice.pick(service.others);
  const firstAt = schedule.date + 3000;
  const dueAts = [firstAt, firstAt + EVERY_MS, 2 * DATE_MS];
  const times = { nextRun: (after: Date) => new Date(dueAts.find((at) => at > +after) ?? 0) };
  const runs: { readonly host: Host; readonly beganAt: number }[] = [];
  for (const host of new Set([runner, ...schedule.workers])) {
    const program = programOf(host);
    const task = (): unknown => {
      runs.push({ host, beganAt: schedule.date });
      return host === runner && program.sleep(TASK_MS);
    };
    for (let nth = 0; nth < SCHEDULES; nth++) program.cluster.schedule(`job ${nth}`, times, task);
    await program.cluster.schedules.list(PATIENT);
  }
  await cluster.until("the schedule goes on", () => runs.length === SCHEDULES);
  const moved = runs.splice(0).filter(({ host }) => host !== runner).length;
  cluster.expect("a busy runner keeps its runs", moved === 0, { moved });

  await cluster.until("the schedule goes on", () => runs.length > 0);
  await cluster.clock.sleep(cluster.dice.between(0, TASK_MS));
  await cluster.inject(runner, "pause");
  const hungAt = schedule.date;
  const inOther = () => runs.find(({ host }) => host !== runner);
  const lateMs = (await cluster.until("the schedule goes on", inOther)).beganAt - hungAt;
  const claimMs = CLAIM_SYNCS * (cluster.world.plan.realism?.syncMs ?? 0);
  cluster.expect("a hung runner is replaced in time", lateMs <= REPLACED_MS + claimMs, lateMs);
}
