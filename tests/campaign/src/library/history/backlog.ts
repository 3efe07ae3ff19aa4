/**
 * A run of the recipe `backlog`: a job fails more often than its history has rows, while workers
 * and members have faults. Then an operator retries all of those times.
 */

import { findBacklog, retryAll } from "@holdfast/library";
import { PATIENT, type Setting } from "../checks/checker.ts";
import { NAME, Schedule, type Task } from "../runs/schedule.ts";
import { ScriptedCluster } from "../world/scripted-cluster.ts";

const COUNTED = "open failures: outlast their rows";

export async function playBacklog(setting: Setting): Promise<void> {
  const cluster = new ScriptedCluster(setting);
  const { world, dice } = cluster;
  await cluster.settle();
  const schedule = new Schedule(cluster);
  const [failed, billed] = [new Set<number>(), [] as number[]];
  let isDown = true;
  const task: Task = ({ dueAt }) => {
    if (!isDown) return billed.push(+dueAt);
    failed.add(+dueAt);
    throw new Error("The database is down");
  };
  const options = { attempts: 1, missed: "all", ttlMs: 5000 } as const;
  const declare = (host = dice.pick(schedule.workers)): void =>
    schedule.declare(host, { everyMs: 1000 }, task, options);
  for (const host of schedule.workers) declare(host);
  for (const wanted = dice.between(45, 70); failed.size < wanted; ) {
    await schedule.amidFault(() => cluster.clock.sleep(dice.between(3000, 15_000)));
    const host = dice.pick(schedule.workers);
    await cluster.inject(host, dice.pick(["crash", "close"] as const));
    declare(host);
  }
  const { operator } = schedule;
  await cluster.until(COUNTED, async () => {
    await operator.cluster.schedules.resume(NAME, PATIENT);
    await cluster.clock.sleep(1000);
    await operator.cluster.schedules.pause(NAME, PATIENT);
    return (await schedule.status())?.run === null;
  });
  cluster.equal(COUNTED, (await schedule.status())?.openFailures, failed.size);

  isDown = false;
  if (operator.client === undefined) throw new Error("The operator isn't a client");
  const platform = { ...operator.platform, store: operator.client.store };
  await schedule.amidFault(async () => {
    while ((await schedule.status())?.openFailures !== undefined) {
      const backlog = await findBacklog(platform.store, {}, PATIENT);
      for await (const { inFlight } of retryAll(platform, backlog, PATIENT))
        cluster.expect(
          "retry: a schedule has one retry of retry --all at a time",
          inFlight <= 1,
          inFlight,
        );
    }
  });
  const inOrder = (times: Iterable<number>): number[] => [...times].sort((a, b) => a - b);
  cluster.equal(COUNTED, inOrder(new Set(billed)), inOrder(failed));
  cluster.equal(
    "retry: all open failures run, each once",
    (await schedule.status())?.runs,
    2 * failed.size,
  );
  world.end();
}
