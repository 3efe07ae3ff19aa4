/** What operators, tracers and logs show of locks, leaders, jobs and schedules. */

import type { Lease } from "@holdfast/library";
import { LockCensus, readHeldNames } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Caller } from "./caller.ts";
import { listOf } from "./samples.ts";
import { fail } from "./shelf.ts";

const LASTING = { ttlMs: 600_000 };

export async function names(caller: Caller): Promise<void> {
  const { cluster, spans } = caller;
  for (const step of cluster.dice.shuffled([queues, oldMark, failingLeader, schedules]))
    await step(caller);
  for (const span of ["semaphore pool", "lead.term boss", "schedule.run twice", "kv.put report"])
    cluster.expect("a tracer sees calls and jobs", spans.includes(span), span);
}

async function queues(caller: Caller): Promise<void> {
  const { cluster, handle } = caller;
  const { dice, world } = cluster;
  const permits = dice.between(2, 4);
  const pool = await Promise.all(listOf(permits, () => handle.semaphore("pool", permits, LASTING)));
  const lock = await handle.lock("pool/gate", LASTING);
  const waiter = handle.semaphore("pool", permits, LASTING);
  await handle.kv.lease(LASTING);
  const tokensOf = (leases: readonly Pick<Lease, "token">[]): number[] =>
    leases.map(({ token }) => token).sort((a, b) => a - b);
  for await (const term of handle.lead("boss", LASTING)) {
    const { store } = dice.pick(await caller.amidCrashes(() => world.clock.sleep(2000)));
    const census = new LockCensus(store, () => world.clock.now());
    census.advance(Number.POSITIVE_INFINITY);
    const listed = await readHeldNames(caller.store, "", PATIENT);
    await dice.pick(pool).release();
    const wanted = [
      ["boss", "leader", [term.token], []],
      ["pool", "semaphore", tokensOf(pool), [(await waiter).token]],
      ["pool/gate", "lock", [lock.token], []],
    ];
    for (const view of [census.last.names, listed]) {
      const got = view.map((one) => [
        one.name,
        one.kind,
        ...[one.holders, one.waiters].map(tokensOf),
      ]);
      cluster.equal("operators see holders and waiters", got, wanted);
    }
    break;
  }
}

/** Version 0.2 has marked a job as done by such a key with the job's name. */
async function oldMark(caller: Caller): Promise<void> {
  const { cluster, handle } = caller;
  const lease = await handle.kv.lease(LASTING);
  await caller.amidCrashes(() => handle.kv.put("report", '"host 42"', { lease, ...PATIENT }));
  cluster.equal("no key is taken for a mark", await handle.once("report", () => {}), true);
  await caller.amidCrashes(() => handle.kv.delete({ prefix: "report" }, PATIENT));
  cluster.equal(
    "a mark outlasts the key of its name",
    await handle.once("report", () => {}),
    false,
  );
}

async function failingLeader(caller: Caller): Promise<void> {
  const { cluster, handle, program } = caller;
  const error = new Error("fetch failed", { cause: new Error("failed", { cause: { port: 80 } }) });
  const stop = new AbortController();
  let terms = 0;
  const task = (): unknown => ++terms === 1 && fail(error);
  const options = cluster.dice.chance(50) ? { retryMs: 10 } : {};
  const leading = handle.lead("fetcher", task, { ...options, signal: stop.signal });
  await cluster.untilLogged(/failed as leader .*: fetch failed \({"port":80}\)$/, program.warnings);
  await cluster.untilLogged(/a term ends when its task returns/, program.warnings);
  stop.abort(null);
  await leading;
}

async function schedules(caller: Caller): Promise<void> {
  const { cluster, handle, program } = caller;
  const stop = new AbortController();
  const [times, options] = [{ everyMs: 1000, spread: true }, { signal: stop.signal }];
  if (cluster.dice.chance(40)) {
    const lock = await handle.lock("taken", LASTING);
    handle.schedule("taken", times, fail, options);
    await cluster.untilLogged(/"taken", as its name is taken/, program.warnings);
    stop.signal.addEventListener("abort", () => void lock.release());
  }
  handle.schedule("never", { nextRun: () => null }, fail, options);
  const dues: number[] = [];
  listOf(2, () => handle.schedule("twice", times, ({ dueAt }) => dues.push(+dueAt), options));
  await cluster.until("a schedule runs", () => dues.length >= 3);
  stop.abort(null);
  const shifts = new Set(dues.map((due) => due % times.everyMs));
  const got = [new Set(dues).size, shifts.size, shifts.has(0)];
  cluster.equal("spread times run once each, with one shift", got, [dues.length, 1, false]);
  for (const warning of [/"never", which is never due/, /"twice" twice/])
    await cluster.untilLogged(warning, program.warnings);
  await cluster.world.clock.sleep(2000);
}
