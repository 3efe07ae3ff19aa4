/** Episodes in which a schedule passes from one release to another. */

import { RECORD_KEYS } from "@holdfast/cluster/internal";
import { PATIENT, programOf } from "../operators/site.ts";
import type { Host } from "../world/world.ts";
import { type Crew, NAME } from "./crew.ts";

const DAY_MS = 86_400_000;

/**
 * A release adds a time, ends before that time, and returns after it. If the release was only down,
 * the time was missed. After a rollback, or if it was a canary beside the old release, it wasn't.
 */
export async function secondRollout(crew: Crew): Promise<void> {
  const { dice, world, attempts } = crew;
  const [old, canary, next] = crew.workers as [Host, Host, Host];
  const [added, usual] = [crew.date + 10_000, crew.date + DAY_MS];
  const missed = dice.pick(["latest", "all"] as const);
  const deploy = async (host: Host, ...times: number[]): Promise<void> => {
    crew.declare(host, ruleOf(times), () => {}, { missed });
    const nextAt = times.find((at) => at > crew.date);
    await crew.until(
      "runs: a plan is stored",
      async () => (await crew.status())?.nextAt === nextAt,
    );
  };
  const ending = dice.pick(["canary", "rollback", "outage"]);
  await deploy(old, usual);
  await deploy(canary, added, usual);
  if (ending !== "canary") crew.disable(old);
  if (ending === "rollback") await deploy(next, usual);
  crew.disable(canary);
  if (dice.chance(70)) world.kill(next, "all");
  await crew.amidFault(() => world.clock.sleep(added + 7000 - crew.date));
  if (ending === "canary")
    await crew.until("runs: a plan is stored", async () => (await crew.status())?.nextAt === usual);

  world.kill(next, "all");
  // Only this release has the second time, so the list shows when it has caught up.
  await crew.amidFault(() => deploy(next, added, usual - 1));
  await crew.until("runs: a run ends", async () => (await crew.status())?.run === null);
  const dues = attempts.map(({ run }) => +run.dueAt);
  const isRight = `${dues}` === (ending === "outage" ? `${added}` : "");
  crew.expect("runs: only the times of a current release are missed", isRight, [ending, dues]);
}

/** A process of version 0.4 or 0.5 is in a run. A lock and a record in its format stand for it. */
export async function olderVersion(crew: Crew): Promise<void> {
  const { dice, attempts, date } = crew;
  const [old, worker] = crew.workers as [Host, Host];
  const { cluster, client, name: holder } = programOf(old);
  const { token, signal } = await cluster.lock(NAME, { ttlMs: 20_000 });
  const held = await client?.store.range({ key: Buffer.from(NAME), rangeEnd: RECORD_KEYS.key });
  const lease = held?.kvs[0]?.lease.toString(16);
  const [dueAt, next] = [date - 2000, date - 1000];
  const run = { id: token, dueAt, attempts: 1, failures: 0, beganAt: dueAt, holder, token, lease };
  const own = dice.pick([{ rules: [{ since: 0 }] }, { rules: [], runner: "old" }]);
  const record = { createdAt: 0, after: dueAt, next, runs: 7, failedRuns: 0, run, ...own };
  const key = Buffer.concat([RECORD_KEYS.key, Buffer.from(NAME)]);
  await client?.store.execute({ kind: "put", key, value: Buffer.from(JSON.stringify(record)) });

  crew.declare(worker, ruleOf([dueAt, next, date + DAY_MS]), () => {});
  const isCanceled = dice.chance(70);
  const check = "runs: the record of an older version goes on";
  await crew.amidFault(async () => {
    const status = await crew.status();
    crew.expect(check, status?.state === "running" && status.run?.holder === holder, status);
    if (isCanceled) await crew.operator.cluster.schedules.cancel(NAME, PATIENT);
    else crew.disable(old);
    await crew.until("runs: cancel fires the signal", () => !isCanceled || signal.aborted);
    await crew.until(check, async () => (await crew.status())?.runs === 9);
  });
  const dues = attempts.map((one) => +one.run.dueAt);
  crew.expect(check, `${dues}` === `${isCanceled ? [next] : [dueAt, next]}`, dues);
}

function ruleOf(times: readonly number[]): { nextRun(after: Date): Date } {
  return { nextRun: (after) => new Date(times.find((at) => at > +after) ?? +after + DAY_MS) };
}
