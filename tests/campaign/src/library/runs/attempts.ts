/** Episodes in which the task of a schedule fails or hangs. */

import { PATIENT } from "../checks/checker.ts";
import { DATE_MS } from "../world/program.ts";
import { programOf } from "../world/scripted-cluster.ts";
import { NAME, type Schedule, type Task } from "./schedule.ts";

/** Its time doesn't come, so each run is one that the operator has asked for. */
const LATER = { nextRun: () => new Date(2 * DATE_MS) };
const GRACE_MS = 5000;
/** The timers of a simulated process are less late than this. */
const LATE_MS = 100;

const fail: Task = () => Promise.reject(new Error("The disk is full"));
const hang: Task = () => new Promise(() => {});
const obey: Task = ({ signal }) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

/** The task fails everywhere, while more and more workers are out of reach. */
export async function failures(schedule: Schedule): Promise<void> {
  const { cluster, attempts } = schedule;
  const { dice, world } = cluster;
  const options = { attempts: dice.between(1, 3), retryMs: dice.pick([0, 50, 1000]) };
  const well = [...dice.shuffled(schedule.workers)];
  for (const host of well) schedule.declare(host, LATER, fail, options);
  let runs = 0;
  const failRun = async (check: string): Promise<void> => {
    await schedule.request();
    runs++;
    await schedule.reaches(check, "failedRuns", runs);
    await cluster.until(check, async () => !(await schedule.isHeld()));
    cluster.expect(check, attempts.length === runs * options.attempts, attempts.length);
  };
  for (const host of well.slice(1).reverse()) {
    await Promise.all(well.map((one) => programOf(one).cluster.schedules.list(PATIENT)));
    await world.clock.sleep(1000);
    const from = attempts.length;
    while (attempts.length < from + well.length) await failRun("runs: a failed task is retried");
    const holders = attempts.slice(from, from + well.length).map(({ holder }) => holder);
    const isRotated = new Set(holders).size === well.length;
    cluster.expect("runs: another process gets the next attempt", isRotated, holders);
    await schedule.disable(host);
    well.pop();
  }
  await schedule.amidFault(() => failRun("runs: a lone process retries"));
}

export async function timeLimit(schedule: Schedule): Promise<void> {
  const { cluster, attempts } = schedule;
  const { dice } = cluster;
  const [timeoutMs, task] = [dice.spreadWhole(10, 4000), dice.pick([hang, obey])];
  for (const host of schedule.workers.slice(dice.between(0, 2)))
    schedule.declare(host, LATER, task, { timeoutMs, attempts: 2, retryMs: 0 });
  await schedule.request();
  const check = "runs: the time limit fails an attempt";
  await schedule.amidFault(() => schedule.reaches(check, "failedRuns", 1));
  const status = await schedule.status();
  const isNamed =
    status?.last?.stoppedBy === "time-limit" && /time limit/.test(`${status.error?.message}`);
  cluster.expect(check, attempts.length === 2 && isNamed, status);
  let freeAt = 0;
  for (const { beganAt, firedAt = 0 } of attempts) {
    const lateMs = firedAt - beganAt - timeoutMs;
    const isOnTime = lateMs >= -1 && lateMs < LATE_MS;
    cluster.expect("runs: the time limit fires the signal", isOnTime, lateMs);
    cluster.expect("runs: a task has its grace period", beganAt >= freeAt, freeAt - beganAt);
    freeAt = firedAt + (task === hang ? GRACE_MS : 0);
  }
}

/** The holder may have ended the schedule or be out of reach, and the record may be removed. */
export async function cancellation(schedule: Schedule): Promise<void> {
  const { cluster, attempts } = schedule;
  const { dice } = cluster;
  const { schedules } = schedule.operator.cluster;
  const first = dice.pick([hang, hang, obey, fail]);
  const task: Task = (run) => attempts.length === 1 && first(run);
  const [stop, retryMs] = [new AbortController(), 3_600_000];
  const workers = schedule.workers.slice(dice.pick([0, 2]));
  for (const host of workers) schedule.declare(host, LATER, task, { signal: stop.signal, retryMs });
  await schedule.request();
  const attempt = await cluster.until("runs: a requested run begins", () => attempts[0]);
  if (first === hang && dice.chance(30)) stop.abort();
  const isLost = first !== fail && dice.chance(50);
  const heal = isLost && (await schedule.disable(attempt.host, ["pause", "blackhole"]));
  const isRemoved = first !== fail && dice.chance(50);

  await schedule.amidFault(async () => {
    if (isRemoved) await schedules.remove(NAME, PATIENT);
    await cluster.clock.sleep(dice.spreadWhole(10, 3000));
    const before = await schedule.status();
    cluster.expect("runs: list shows the holder", before?.run?.holder === attempt.holder, before);
    const isCanceled = await schedules.cancel(NAME, PATIENT);
    const [after, isHeld] = [await schedule.status(), await schedule.isHeld()];
    const isNamed =
      after?.last?.stoppedBy === "cancel" && /canceled/.test(`${after.error?.message}`);
    const isEnded = !after?.run && (isRemoved || isNamed);
    cluster.expect("runs: cancel ends the run", isCanceled && isEnded && !isHeld, [after, isHeld]);
  });
  if (heal) heal();
  await cluster.until("runs: cancel fires the signal", () => attempt.firedAt);

  if (isRemoved) {
    // The workers would store a removed schedule again at its next due time, which never comes.
    const isFound = await schedules.run(NAME, PATIENT);
    cluster.expect("runs: a removed schedule stays removed", !isFound, await schedule.status());
    stop.abort();
  }
  if (stop.signal.aborted) schedule.declare(attempt.host, LATER, task);
  await schedule.request();
  const check = "runs: cancel lets the schedule go on";
  await schedule.reaches(check, "state", "ok");
  const numbers = attempts.map(({ run }) => run.attempt);
  cluster.expect(check, `${numbers}` === "1,1", numbers);
}
