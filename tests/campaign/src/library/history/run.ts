/**
 * A run of the recipe `history`: a schedule whose task fails and overruns, while workers and
 * members crash, pause and are cut off. An operator reads its history, pauses it, and retries or
 * dismisses its failures.
 */

import { PATIENT, type Setting } from "../checks/checker.ts";
import { Schedule } from "../runs/schedule.ts";
import { type Fault, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { Job } from "./job.ts";
import { Operator } from "./operator.ts";
import { SeenHistory } from "./seen-history.ts";

const FAULTS: readonly Fault[] = ["crash", "close", "pause", "blackhole", "connection"];
/** Enough for the oldest rows to be replaced, even if many times are left out. */
const ROWS_MIN = 45;
const POLL_MS = 1000;

export async function playHistory(setting: Setting): Promise<void> {
  const cluster = new ScriptedCluster(setting);
  const { world, judge, clock } = cluster;
  await cluster.settle();
  await Promise.all(world.programs.map((one) => one.cluster.kv.put("ready", "", PATIENT)));
  const schedule = new Schedule(cluster);
  const job = new Job(schedule);
  const seen = new SeenHistory(schedule, job);
  const operator = new Operator(schedule, job, seen);
  for (const host of schedule.workers) job.declare(host);
  await schedule.reaches("history: the schedule is stored", "name", job.name);

  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    while (seen.rows.length < ROWS_MIN) await step();
  };
  let isOver = false;
  const poll = async (): Promise<void> => {
    while (!isOver) await Promise.all([seen.read(), clock.sleep(POLL_MS)]);
  };
  const work = async (): Promise<void> => {
    await Promise.all([repeat(() => operator.act()), repeat(() => disturb(schedule, job))]);
    await operator.finish();
    isOver = true;
  };
  await Promise.all([poll(), work()]);
  judge.say(undefined, `has seen ${seen.rows.length} rows`);
  seen.checkWhole();
  world.end();
}

/** Causes one fault, and heals it. Now and then it is a deployment that stops all workers. */
async function disturb({ cluster, workers }: Schedule, job: Job): Promise<void> {
  const { dice, clock, members } = cluster;
  await clock.sleep(dice.spreadWhole(500, 15_000));
  const hosts: readonly Host[] = dice.chance(20) ? workers : [dice.pick([...workers, ...members])];
  const fault = dice.pick(FAULTS);
  job.disturb();
  const heals = await Promise.all(hosts.map((host) => cluster.inject(host, fault)));
  await clock.sleep(dice.spreadWhole(100, 14_000));
  job.disturb();
  for (const heal of heals) heal();
  for (const host of hosts) {
    await cluster.until("members: recover after the faults", () => host.program?.handle);
    if (workers.includes(host) && (fault === "crash" || fault === "close")) job.declare(host);
  }
}
