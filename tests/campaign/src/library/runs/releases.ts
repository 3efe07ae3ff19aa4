/** Episodes in which a schedule passes from one release to another. */

import { RECORD_KEYS } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { NAME, type Schedule } from "./schedule.ts";

const DAY_MS = 86_400_000;

/**
 * A release adds a time, ends before that time, and returns after it. If the release was only down,
 * the time was missed. After a rollback, or if it was a canary beside the old release, it wasn't.
 */
export async function secondRollout(schedule: Schedule): Promise<void> {
  const { cluster, attempts } = schedule;
  const { dice, world } = cluster;
  const [old, canary, next] = schedule.workers as [Host, Host, Host];
  const [added, usual] = [schedule.date + 10_000, schedule.date + DAY_MS];
  const missed = dice.pick(["latest", "all"] as const);
  const deploy = async (host: Host, ...times: number[]): Promise<void> => {
    schedule.declare(host, ruleOf(times), () => {}, { missed });
    const nextAt = times.find((at) => at > schedule.date);
    await schedule.reaches("runs: a plan is stored", "nextAt", nextAt);
  };
  const ending = dice.pick(["canary", "rollback", "outage"]);
  await deploy(old, usual);
  await deploy(canary, added, usual);
  if (ending !== "canary") await schedule.disable(old);
  if (ending === "rollback") await deploy(next, usual);
  await schedule.disable(canary);
  if (dice.chance(70)) world.kill(next, "all");
  await schedule.amidFault(() => world.clock.sleep(added + 7000 - schedule.date));
  if (ending === "canary") await schedule.reaches("runs: a plan is stored", "nextAt", usual);

  world.kill(next, "all");
  // Only this release has the second time, so the list shows when it has caught up.
  await schedule.amidFault(() => deploy(next, added, usual - 1));
  await schedule.reaches("runs: a run ends", "run", null);
  const dues = attempts.map(({ run }) => +run.dueAt);
  const isRight = `${dues}` === (ending === "outage" ? `${added}` : "");
  cluster.expect("runs: only the times of a current release are missed", isRight, [ending, dues]);
}

/** A process of version 0.4 or 0.5 is in a run. A lock and a record in its format stand for it. */
export async function olderVersion(schedule: Schedule): Promise<void> {
  const { cluster, attempts, date } = schedule;
  const { dice } = cluster;
  const [old, worker] = schedule.workers as [Host, Host];
  const { cluster: handle, client, name: holder } = programOf(old);
  const { token, signal } = await handle.lock(NAME, { ttlMs: 20_000 });
  const held = await client?.store.range({ key: Buffer.from(NAME), rangeEnd: RECORD_KEYS.key });
  const lease = held?.kvs[0]?.lease.toString(16);
  const [dueAt, next] = [date - 2000, date - 1000];
  const run = { id: token, dueAt, attempts: 1, failures: 0, beganAt: dueAt, holder, token, lease };
  const own = dice.pick([{ rules: [{ since: 0 }] }, { rules: [], runner: "old" }]);
  const record = { createdAt: 0, after: dueAt, next, runs: 7, failedRuns: 0, run, ...own };
  const key = Buffer.concat([RECORD_KEYS.key, Buffer.from(NAME)]);
  await client?.store.execute({ kind: "put", key, value: Buffer.from(JSON.stringify(record)) });

  schedule.declare(worker, ruleOf([dueAt, next, date + DAY_MS]), () => {});
  const isCanceled = dice.chance(70);
  const check = "runs: the record of an older version goes on";
  await schedule.amidFault(async () => {
    const status = await schedule.status();
    cluster.expect(check, status?.state === "running" && status.run?.holder === holder, status);
    if (isCanceled) await schedule.operator.cluster.schedules.cancel(NAME, PATIENT);
    else await schedule.disable(old);
    await cluster.until("runs: cancel fires the signal", () => !isCanceled || signal.aborted);
    await schedule.reaches(check, "runs", 9);
  });
  const dues = attempts.map((one) => +one.run.dueAt);
  cluster.expect(check, `${dues}` === `${isCanceled ? [next] : [dueAt, next]}`, dues);
}

function ruleOf(times: readonly number[]): { nextRun(after: Date): Date } {
  return { nextRun: (after) => new Date(times.find((at) => at > +after) ?? +after + DAY_MS) };
}
