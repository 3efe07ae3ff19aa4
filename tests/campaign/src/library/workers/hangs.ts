/**
 * Episodes in which a worker hangs. While it has a run, the host renews that run and the worker's
 * later locks, because the task may only be blocking. That protection must hold, and it must end.
 */

import { PATIENT } from "../checks/checker.ts";
import { type Attempt, NAME } from "../runs/schedule.ts";
import type { Program } from "../world/program.ts";
import { programOf } from "../world/scripted-cluster.ts";
import { EVERY_MS, type Service } from "./service.ts";

/** The worker hangs in its task, in a request handler during a run, or in one between two runs. */
type Place = "task" | "handler" | "idle";
/** When the host changes: before the worker hangs, or while it hangs. */
type Change = "never" | "before" | "during";

const CHANGES: readonly Change[] = ["never", "before", "during"];
const LOCK = "order";
const TTL_MS = 5000;
const GRACE_MS = 5000;
const OVERRUN_MS = 300_000;
/** For the expiry of a lease, and for the pause of a worker that stands by. */
const SLACK_MS = 2000;
const KEEPS = "a hung worker keeps its run and its lock";
const FREES = "a hung worker's names become free";

/** Whatever hangs, the run and the lock are free one TTL after the time limit and its grace. */
export async function hangsWithLimit(service: Service): Promise<void> {
  const { cluster, schedule } = service;
  const { dice } = cluster;
  const timeoutMs = dice.between(3000, 12_000);
  await service.start({ ttlMs: TTL_MS, timeoutMs });
  for (const place of dice.shuffled(["task", "handler", "idle"] as const)) {
    const attempt = await hang(service, place, dice.pick(CHANGES));
    const [hungAt, from] = [schedule.date, schedule.attempts.length];
    const endAt = place === "idle" ? hungAt : attempt.beganAt + timeoutMs + GRACE_MS;
    const freeAt = await expectFreeBy(service, endAt + TTL_MS + SLACK_MS);
    if (place !== "idle") {
      const again = await cluster.until(FREES, () => schedule.attempts[from]);
      const earlyMs = endAt - Math.min(freeAt, again.beganAt);
      cluster.expect(KEEPS, earlyMs <= 0, { place, earlyMs });
      cluster.expect(FREES, again.beganAt <= endAt + TTL_MS + SLACK_MS, again.beganAt - endAt);
      expectWarnings(service, attempt, /beyond its time limit/, 1);
    }
    const hasNote = !service.sharing.withoutNote.has(programOf(attempt.host));
    cluster.equal(
      "a worker has no note once the host has renewed for it",
      hasNote,
      place === "idle",
    );
    await service.replace(attempt.host, "crash");
  }
}

/** Without a limit, only the end of the worker or an operator ends the run, so the host warns. */
export async function hangsWithoutLimit(service: Service): Promise<void> {
  const { cluster, schedule } = service;
  const { dice, clock } = cluster;
  await service.start({ ttlMs: TTL_MS });
  for (const end of dice.shuffled(["crash", "cancel"] as const)) {
    // A host that the worker has never reached must still notice its end.
    const change = end === "crash" ? "during" : dice.pick(CHANGES);
    const attempt = await hang(service, dice.pick(["task", "handler"]), change);
    const from = schedule.attempts.length;
    const warnAt = +attempt.run.dueAt + EVERY_MS + OVERRUN_MS;
    await clock.sleep(end === "crash" ? 3 * TTL_MS : warnAt - schedule.date - SLACK_MS);
    expectWarnings(service, attempt, /jobs cancel/, 0);
    if (end === "cancel") await clock.sleep(5 * SLACK_MS);
    expectWarnings(service, attempt, /jobs cancel/, Number(end === "cancel"));
    const isHeld = (await schedule.operator.cluster.holder(LOCK)) !== undefined;
    cluster.expect(KEEPS, isHeld && schedule.attempts.length === from, { isHeld });
    if (end === "crash") await service.replace(attempt.host, "crash");
    else await schedule.operator.cluster.schedules.cancel(NAME, PATIENT);
    await expectFreeBy(service, schedule.date + TTL_MS + SLACK_MS);
    await service.next();
    if (end === "cancel") await service.replace(attempt.host, "crash");
  }
}

/** The lease of a run is among the later leases of an earlier run, which here has no limit. */
export async function hangsWithTwoRuns(service: Service): Promise<void> {
  const { cluster, schedule } = service;
  const timeoutMs = cluster.dice.between(3000, 12_000);
  await service.start({ ttlMs: TTL_MS, timeoutMs });
  const runner = programOf((await service.next()).host);
  let begun = 0;
  const endless = (): Promise<void> => new Promise(() => begun++);
  for (const program of [runner, programOf(service.host)]) {
    program.cluster.schedule("import", { everyMs: EVERY_MS }, endless, { ttlMs: TTL_MS });
    await cluster.until("the schedule goes on", () => begun > 0);
  }
  const { beganAt } = await hang(service, "task", "never");
  const from = schedule.attempts.length;
  const again = await cluster.until(FREES, () => schedule.attempts[from]);
  const lateMs = again.beganAt - beganAt - timeoutMs - GRACE_MS - TTL_MS;
  cluster.expect(FREES, lateMs <= SLACK_MS, lateMs);
  await cluster.clock.sleep(TTL_MS);
  cluster.expect(KEEPS, begun === 1, { begun, attempts: schedule.attempts.length });
}

/** Lets the runner take a lock and hang in it. Resolves with the runner's last attempt. */
async function hang(service: Service, place: Place, change: Change): Promise<Attempt> {
  const { cluster } = service;
  let attempt = await inOtherWorker(service);
  if (change === "before") {
    await service.changeHost(attempt.host);
    attempt = await inOtherWorker(service);
  }
  let isHung = false;
  const hangInLock = (program: Program): Promise<void> => {
    const forever = (): Promise<void> => {
      isHung = true;
      program.process.pause();
      return new Promise(() => {});
    };
    return program.cluster.lock(LOCK, forever, { ttlMs: TTL_MS });
  };
  await cluster.clock.sleep(200);
  if (place !== "idle") {
    service.task = place === "task" ? hangInLock : (program) => program.sleep(EVERY_MS);
    attempt = await service.next();
    service.task = () => {};
  }
  if (place !== "task") void hangInLock(programOf(attempt.host));
  await cluster.until("a free lock is granted", () => isHung);
  if (change === "during") {
    await cluster.clock.sleep(place === "idle" ? 0 : cluster.dice.between(0, 3000));
    await service.changeHost(attempt.host);
  }
  return attempt;
}

async function inOtherWorker(service: Service): Promise<Attempt> {
  await service.next();
  const attempt = await service.next();
  const isLeft = attempt.host !== service.host;
  service.cluster.expect("the host leaves its runs to the service", isLeft, attempt.holder);
  return attempt;
}

/** Resolves with the date at which the hung worker's lock has become free. */
async function expectFreeBy({ cluster, schedule }: Service, limitAt: number): Promise<number> {
  const waitMs = Math.max(1, limitAt - schedule.date);
  const lease = await schedule.operator.cluster.lock(LOCK, { waitMs }).catch(() => undefined);
  const freeAt = schedule.date;
  cluster.expect(FREES, lease !== undefined, `the lock is still taken after ${waitMs} ms`);
  await lease?.release();
  return freeAt;
}

function expectWarnings(service: Service, { holder }: Attempt, text: RegExp, count: number): void {
  const lines = service.warnings(text).filter((line) => line.includes(holder));
  service.cluster.expect("the host names a hung worker once", lines.length === count, lines);
}
