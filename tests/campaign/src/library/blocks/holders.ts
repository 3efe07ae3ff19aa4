/** Episodes in which a holder blocks, in or beside its task, while a rival wants its name. */

import type { Lease } from "@holdfast/library";
import { errorOf, PATIENT } from "../checks/checker.ts";
import type { Schedule } from "../runs/schedule.ts";
import type { Program } from "../world/program.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

type Task = (lease: Lease) => Promise<void>;
type Kind = (typeof KINDS)[number];

export const TTL_MS = 10_000;
/** For the expiry of a lease, and for an election before it. */
export const SLACK_MS = 5000;
export const KEEPS = "blocks: a blocked process keeps its names";
export const FREES = "blocks: the names of other processes become free";
const NO_SIGNAL = "blocks: no signal fires while the thread renews";
const TOLD = "blocks: a holder that has lost its name knows that at once";
const DONE = "blocks: a task is done after its own block, and interrupted after an outage";
const KINDS = ["lock", "semaphore", "once", "schedule"] as const;

/** No fault hits the holder, but a member may fail while a client blocks. */
export async function keepsNames(schedule: Schedule): Promise<void> {
  const { cluster, operator } = schedule;
  const { dice, clock } = cluster;
  for (const kind of dice.shuffled(KINDS)) {
    const host = dice.pick([...schedule.workers, ...cluster.members]);
    const program = programOf(host);
    // Long names have slots of their own.
    const name = kind + "x".repeat(dice.pick([0, 0, 100, 20_000]));
    const ttlMs = host.node === 0 && dice.chance(30) ? 5000 : TTL_MS;
    let isWorking = true;
    const { lease, ended } = await hold(schedule, [program, kind, name, ttlMs], async () => {
      if (dice.chance(50)) await block(schedule, host, dice.spreadWhole(500, 30_000));
      while (isWorking) await program.sleep(100);
    });
    const rival = operator.cluster.lock(name, () => cluster.expect(KEEPS, !isWorking, { kind }));
    await cluster.until(KEEPS, () => !program.process.isPaused);
    const blocks = async (): Promise<void> => {
      for (let left = dice.between(1, 4); left > 0; left--) {
        await clock.sleep(dice.spreadWhole(1, 3000));
        await cluster.injectFor(host, "block", dice.spreadWhole(1000, 40_000));
      }
    };
    await (host.node === 0 && ttlMs === TTL_MS ? schedule.amidFault(blocks) : blocks());
    await clock.sleep(TTL_MS);
    cluster.expect(NO_SIGNAL, !lease.signal.aborted, { kind, warnings: program.warnings });
    isWorking = false;
    await Promise.all([ended, rival]);
    if (kind === "once") cluster.equal(KEEPS, await operator.cluster.once(name, () => {}), false);
    await cluster.settle();
  }
}

/** The holder is frozen or cut off, or an operator deletes its key. */
export async function losesNames(schedule: Schedule): Promise<void> {
  const { cluster, operator } = schedule;
  const { dice, clock } = cluster;
  for (const cause of dice.shuffled(["pause", "blackhole", "delete"] as const)) {
    const host = dice.pick(schedule.workers);
    const [program, name] = [programOf(host), `lost by ${cause}`];
    const lease = await program.cluster.lock(name);
    // This key keeps the lease in the store after the delete.
    await program.cluster.kv.put(`key of ${name}`, "", { ...PATIENT, lease });
    const heals = [await cluster.inject(host, "block")];
    const told = program.sleep(0).then(() => lease.signal.aborted);
    await clock.sleep(dice.spreadWhole(100, 20_000));
    if (cause === "delete") await operator.cluster.kv.delete(keyOf(lease), PATIENT);
    else heals.push(await cluster.inject(host, cause));
    await expectFree(schedule, name, TTL_MS + SLACK_MS);
    if (cause === "delete") await clock.sleep(TTL_MS);
    for (const heal of heals) heal();
    cluster.expect(TOLD, await told, cause);
    await cluster.settle();
  }
  for (const isBlocked of [true, false]) await outlastsLease(schedule, isBlocked);
}

/** Fails unless the operator gets the name within this time. */
export async function expectFree(
  { cluster, operator }: Schedule,
  name: string,
  waitMs: number,
): Promise<void> {
  const got = await errorOf(() => operator.cluster.lock(name, () => {}, { waitMs }));
  cluster.equal(FREES, got, "no error");
}

/** Blocks from inside a task. The task goes on first afterwards, as synchronous code does. */
export async function block({ cluster }: Schedule, host: Host, ms: number): Promise<void> {
  void cluster.injectFor(host, "block", ms);
  await programOf(host).sleep(0);
}

/** A task of `once` is cut off until its signal fires, and then returns. */
async function outlastsLease(schedule: Schedule, isBlocked: boolean): Promise<void> {
  const { cluster } = schedule;
  const host = cluster.dice.pick(schedule.workers);
  const [program, name] = [programOf(host), `outlasts ${isBlocked}`];
  const task: Task = async (lease) => {
    // A block that the thread has covered must not excuse the outage after it.
    if (!isBlocked) await block(schedule, host, 3 * TTL_MS);
    const heal = await cluster.inject(host, "blackhole");
    if (isBlocked) await block(schedule, host, 2 * TTL_MS);
    while (!lease.signal.aborted) await program.sleep(100);
    heal();
    await cluster.inject(host, "connection");
  };
  const got = await errorOf(() => program.cluster.once(name, task));
  cluster.expect(DONE, got.startsWith(isBlocked ? "no error" : "LEASE_ENDED"), got);
  cluster.equal(DONE, await schedule.operator.cluster.once(name, () => {}), !isBlocked);
}

/** Resolves once the task has begun. */
function hold(
  { cluster: { judge } }: Schedule,
  [{ cluster }, kind, name, ttlMs]: readonly [Program, Kind, name: string, ttlMs: number],
  work: Task,
): Promise<{ lease: Lease; ended: Promise<void> }> {
  return new Promise((resolve) => {
    const task: Task = (lease) => {
      const ended = work(lease);
      resolve({ lease, ended });
      return ended;
    };
    const withPermit = async (): Promise<void> => {
      const lease = await cluster.semaphore(name, 1, { ttlMs });
      await task(lease).finally(() => lease.release());
    };
    if (kind === "lock") judge.spawn(cluster.lock(name, task, { ttlMs }));
    else if (kind === "once") judge.spawn(cluster.once(name, task, { ttlMs }));
    else if (kind === "semaphore") judge.spawn(withPermit());
    else {
      cluster.schedule(name, { everyMs: 1e11 }, task, { ttlMs });
      judge.spawn(cluster.schedules.run(name, PATIENT));
    }
  });
}

function keyOf(lease: Lease): Uint8Array {
  return (lease as Lease & { readonly key: Uint8Array }).key;
}
