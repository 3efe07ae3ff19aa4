/** What operators, tracers and logs show of locks, leaders, jobs and schedules. */

import type { Lease } from "@holdfast/cluster";
import { heldNamesOf, readHeldNames, Turns } from "@holdfast/cluster/internal";
import { listOf } from "./samples.ts";
import { fail } from "./shelf.ts";
import { PATIENT, type Stage } from "./stage.ts";

const LASTING = { ttlMs: 600_000 };

export async function names(stage: Stage): Promise<void> {
  for (const step of stage.dice.shuffled([queues, oldMark, failingLeader, schedules]))
    await step(stage);
  for (const span of ["semaphore pool", "lead.term boss", "schedule.run twice", "kv.put report"])
    stage.equal(
      "a tracer sees calls and jobs",
      stage.spans.find((one) => one === span),
      span,
    );
}

async function queues(stage: Stage): Promise<void> {
  const { dice, cluster, world } = stage;
  const permits = dice.between(2, 4);
  const pool = await Promise.all(
    listOf(permits, () => cluster.semaphore("pool", permits, LASTING)),
  );
  const lock = await cluster.lock("pool/gate", LASTING);
  const waiter = cluster.semaphore("pool", permits, LASTING);
  await cluster.kv.lease(LASTING);
  const tokensOf = (leases: readonly Pick<Lease, "token">[]): number[] =>
    leases.map(({ token }) => token).sort((a, b) => a - b);
  for await (const term of cluster.lead("boss", LASTING)) {
    const { store } = dice.pick(await stage.amidCrashes(() => world.clock.sleep(2000)));
    const { found } = await heldNamesOf(store, new Turns(world.clock));
    const listed = await readHeldNames(stage.store, "", PATIENT);
    await dice.pick(pool).release();
    const wanted = [
      ["boss", "leader", [term.token], []],
      ["pool", "semaphore", tokensOf(pool), [(await waiter).token]],
      ["pool/gate", "lock", [lock.token], []],
    ];
    for (const view of [found, listed]) {
      const got = view.map((one) => [
        one.name,
        one.kind,
        ...[one.holders, one.waiters].map(tokensOf),
      ]);
      stage.equal("operators see holders and waiters", got, wanted);
    }
    break;
  }
}

/** Version 0.1 has marked a job as done by a key with the job's name, which a put may overwrite. */
async function oldMark(stage: Stage): Promise<void> {
  const { cluster } = stage;
  const lease = await cluster.kv.lease(LASTING);
  await cluster.kv.put("report", '"host 42"', { lease, ...PATIENT });
  await stage.amidCrashes(() => cluster.kv.put("report", "text", PATIENT));
  stage.equal("an old mark outlasts its key", await cluster.once("report", () => {}), false);
}

async function failingLeader(stage: Stage): Promise<void> {
  const { cluster, program } = stage;
  const error = new Error("fetch failed", { cause: new Error("failed", { cause: { port: 80 } }) });
  const lead = () => cluster.lead("fetcher", () => fail(error));
  await stage.fails("lead rejects with the error of its task", lead, "fetch failed");
  const stop = new AbortController();
  let terms = 0;
  const task = (): unknown => ++terms === 1 && fail(error);
  const leading = cluster.lead("fetcher", task, { retryMs: 10, signal: stop.signal });
  await stage.reports(/failed as leader .*: fetch failed \({"port":80}\)$/, program.warnings);
  await stage.reports(/a term ends when its task returns/, program.warnings);
  stop.abort(null);
  await leading;
}

async function schedules(stage: Stage): Promise<void> {
  const { cluster, program, dice } = stage;
  const stop = new AbortController();
  const [times, options] = [{ everyMs: 1000, spread: true }, { signal: stop.signal }];
  if (dice.chance(40)) {
    const lock = await cluster.lock("taken", LASTING);
    cluster.schedule("taken", times, fail, options);
    await stage.reports(/"taken", as its name is taken/, program.warnings);
    stop.signal.addEventListener("abort", () => void lock.release());
  }
  cluster.schedule("never", { nextRun: () => null }, fail, options);
  const dues: number[] = [];
  listOf(2, () => cluster.schedule("twice", times, ({ dueAt }) => dues.push(+dueAt), options));
  await stage.until("a schedule runs", () => dues.length >= 3);
  stop.abort(null);
  const shifts = new Set(dues.map((due) => due % times.everyMs));
  const got = [new Set(dues).size, shifts.size, shifts.has(0)];
  stage.equal("spread times run once each, with one shift", got, [dues.length, 1, false]);
  for (const warning of [/"never", which is never due/, /"twice" twice/])
    await stage.reports(warning, program.warnings);
  await stage.world.clock.sleep(2000);
}
