/** Episodes in which the task of a schedule fails or hangs. */

import { PATIENT, programOf } from "../operators/site.ts";
import { DATE_MS } from "../world/program.ts";
import { type Crew, NAME, type Task } from "./crew.ts";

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
export async function failures(crew: Crew): Promise<void> {
  const { dice, world, attempts } = crew;
  const options = { attempts: dice.between(1, 3), retryMs: dice.pick([0, 50, 1000]) };
  const well = [...dice.shuffled(crew.workers)];
  for (const host of well) crew.declare(host, LATER, fail, options);
  let runs = 0;
  const failRun = async (check: string): Promise<void> => {
    await crew.request();
    runs++;
    await crew.until(check, async () => (await crew.status())?.failedRuns === runs);
    await crew.until(check, async () => !(await crew.isHeld()));
    crew.expect(check, attempts.length === runs * options.attempts, attempts.length);
  };
  for (const host of well.slice(1).reverse()) {
    await Promise.all(well.map((one) => programOf(one).cluster.schedules.list(PATIENT)));
    await world.clock.sleep(1000);
    const from = attempts.length;
    while (attempts.length < from + well.length) await failRun("runs: a failed task is retried");
    const holders = attempts.slice(from, from + well.length).map(({ holder }) => holder);
    const isRotated = new Set(holders).size === well.length;
    crew.expect("runs: another process gets the next attempt", isRotated, holders);
    crew.disable(host);
    well.pop();
  }
  await crew.amidFault(() => failRun("runs: a lone process retries"));
}

export async function timeLimit(crew: Crew): Promise<void> {
  const { dice, attempts } = crew;
  const [timeoutMs, task] = [dice.spreadWhole(10, 4000), dice.pick([hang, obey])];
  for (const host of crew.workers.slice(dice.between(0, 2)))
    crew.declare(host, LATER, task, { timeoutMs, attempts: 2, retryMs: 0 });
  await crew.request();
  const check = "runs: the time limit fails an attempt";
  await crew.amidFault(() =>
    crew.until(check, async () => (await crew.status())?.failedRuns === 1),
  );
  const status = await crew.status();
  crew.expect(
    check,
    attempts.length === 2 && /time limit/.test(`${status?.error?.message}`),
    status,
  );
  let freeAt = 0;
  for (const { beganAt, firedAt = 0 } of attempts) {
    const lateMs = firedAt - beganAt - timeoutMs;
    crew.expect("runs: the time limit fires the signal", lateMs >= -1 && lateMs < LATE_MS, lateMs);
    crew.expect("runs: a task has its grace period", beganAt >= freeAt, freeAt - beganAt);
    freeAt = firedAt + (task === hang ? GRACE_MS : 0);
  }
}

/** The holder may have ended the schedule or be out of reach, and the record may be removed. */
export async function cancellation(crew: Crew): Promise<void> {
  const { dice, attempts } = crew;
  const { cluster } = crew.operator;
  const first = dice.pick([hang, hang, obey, fail]);
  const task: Task = (run) => attempts.length === 1 && first(run);
  const [stop, retryMs] = [new AbortController(), 3_600_000];
  const workers = crew.workers.slice(dice.pick([0, 2]));
  for (const host of workers) crew.declare(host, LATER, task, { signal: stop.signal, retryMs });
  await crew.request();
  const attempt = await crew.until("runs: a requested run begins", () => attempts[0]);
  if (first === hang && dice.chance(30)) stop.abort();
  const isLost = first !== fail && dice.chance(50);
  const endFault = isLost ? crew.disable(attempt.host, ["pause", "partition"]) : undefined;
  const isRemoved = first !== fail && dice.chance(50);

  await crew.amidFault(async () => {
    if (isRemoved) await cluster.schedules.remove(NAME, PATIENT);
    await crew.world.clock.sleep(dice.spreadWhole(10, 3000));
    const before = await crew.status();
    crew.expect("runs: list shows the holder", before?.run?.holder === attempt.holder, before);
    const isCanceled = await cluster.schedules.cancel(NAME, PATIENT);
    const [after, isHeld] = [await crew.status(), await crew.isHeld()];
    const isEnded = !after?.run && (isRemoved || /canceled/.test(`${after?.error?.message}`));
    crew.expect("runs: cancel ends the run", isCanceled && isEnded && !isHeld, [after, isHeld]);
  });
  endFault?.();
  await crew.until("runs: cancel fires the signal", () => attempt.firedAt);

  if (stop.signal.aborted) crew.declare(attempt.host, LATER, task);
  await crew.request();
  const check = "runs: cancel lets the schedule go on";
  await crew.until(check, async () => (await crew.status())?.state === "ok");
  const numbers = attempts.map(({ run }) => run.attempt);
  crew.expect(check, `${numbers}` === "1,1", numbers);
}
