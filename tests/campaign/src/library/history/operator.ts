/** The operator of the recipe `history`, who checks what each of its calls does to the job. */

import { findBacklog, Refused, retryAll, type Schedules } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Schedule } from "../runs/schedule.ts";
import type { Call, Job } from "./job.ts";
import { OpenFailures } from "./open-failures.ts";
import { mayBeExtra, type SeenHistory } from "./seen-history.ts";

const ONLY_FAILED = "retry: takes only a failed time";
const EACH_ONCE = "retry: all open failures run, each once";
const NO_RUN = "pause: no due time runs";
const NO_ATTEMPT = "pause: no attempt begins";
const AT_RESUME = "pause: missed decides at resume";

/** From the answer to `pause` until the call of `resume`. */
interface Pause {
  readonly from: number;
  to: number;
}

export class Operator {
  readonly #schedule: Schedule;
  readonly #job: Job;
  readonly #seen: SeenHistory;
  readonly #open: OpenFailures;
  readonly #pauses: Pause[] = [];
  /** How often each time may be retried. */
  readonly #granted = new Map<number, number>();

  constructor(schedule: Schedule, job: Job, seen: SeenHistory) {
    this.#schedule = schedule;
    this.#job = job;
    this.#seen = seen;
    this.#open = new OpenFailures(schedule, job, seen);
    job.onCall = (call) => this.#checkCall(call);
  }

  get #schedules(): Schedules {
    return this.#schedule.operator.cluster.schedules;
  }

  async act(): Promise<void> {
    const { dice, clock } = this.#schedule.cluster;
    await clock.sleep(dice.spreadWhole(200, 8000));
    const { name } = this.#job;
    const percent = dice.between(1, 100);
    if (percent <= 15) await this.#pause();
    else if (percent <= 25) await this.#schedules.run(name, PATIENT);
    else if (percent <= 35) await this.#cancel();
    else if (percent <= 55) await this.#open.dismiss();
    else if (percent <= 65) await this.#retryAll();
    else await this.#retry();
    await this.#open.check();
  }

  /** Pauses for good, and waits until the history has all that was asked for. */
  async finish(): Promise<void> {
    const { cluster } = this.#schedule;
    await this.#schedules.pause(this.#job.name, PATIENT);
    await this.#endRuns();
    await this.#open.dismiss();
    for (const [dueAt, count] of this.#granted) {
      const retries = this.#seen.runsFor(dueAt).filter(({ isRetry }) => isRetry);
      cluster.expect("retry: asking twice queues one run", retries.length <= count, retries);
    }
    for (const pause of this.#pauses) this.#checkPause(pause);
  }

  async #cancel(): Promise<void> {
    const { onCall } = this.#job;
    // The run that it hits may begin while the call is on its way.
    this.#job.onCall = (call) => {
      this.#job.mayLoseLock();
      onCall(call);
    };
    this.#job.mayLoseLock();
    await this.#schedules.cancel(this.#job.name, PATIENT);
    this.#job.onCall = onCall;
  }

  /** Asks twice for a time, whatever has become of it, and waits for the run. */
  async #retry(): Promise<void> {
    const { cluster } = this.#schedule;
    const rows = await this.#seen.read();
    const failed = rows.filter(({ outcome }) => outcome === "failed");
    const row = cluster.dice.chance(20)
      ? rows.at(-1)
      : failed[cluster.dice.between(0, failed.length)];
    if (row === undefined) return;
    const { dueAt } = row;
    const before = this.#seen.runsFor(dueAt);
    const isFailed = before.at(-1)?.outcome === "failed";
    this.#granted.set(dueAt, (this.#granted.get(dueAt) ?? 0) + Number(isFailed));
    // Otherwise the retry could fail before the second call, which would then rightly ask again.
    this.#job.isHeld = true;
    const ask = (): Promise<number | Refused> =>
      this.#schedules.retry(this.#job.name, { ...PATIENT, dueAt }).catch((error: unknown) => {
        if (error instanceof Refused) return error;
        throw error;
      });
    const answers = cluster.dice.chance(50)
      ? await Promise.all([ask(), ask()])
      : [await ask(), await ask()];
    this.#job.isHeld = false;
    const isAccepted = answers.every((answer) => answer === dueAt);
    // A failure may have left the history since it was read, and another process may run a time
    // that one has just left out.
    const isShown = (await this.#seen.read()).some((one) => one.dueAt === dueAt);
    if (isFailed) cluster.expect(ONLY_FAILED, isAccepted || !isShown, { row, answers });
    else if (before.length > 0) cluster.expect(ONLY_FAILED, !answers.includes(dueAt), { row });
    if (isFailed && answers.includes(dueAt)) await this.#awaitRetry(dueAt, before.length);
  }

  /** Does what `holdfast jobs retry --all` does. `#checkCall` sees any other time that runs. */
  async #retryAll(): Promise<void> {
    const { cluster, operator } = this.#schedule;
    if (operator.client === undefined) throw new Error("The operator isn't a client");
    const platform = { ...operator.platform, store: operator.client.store };
    await this.#open.check();
    const known = this.#seen.openFailures();
    if (known.length === 0) return;
    const { failures, ...rest } = await findBacklog(platform.store, {}, PATIENT);
    await this.#seen.read();
    const open = this.#seen.openFailures().map(({ dueAt }) => dueAt);
    const found = failures.map(({ dueAt }) => dueAt);
    const missed = known.filter(({ dueAt }) => open.includes(dueAt) && !found.includes(dueAt));
    cluster.equal(EACH_ONCE, missed, []);
    const runsBefore = found.map((dueAt) => this.#seen.runsFor(dueAt).length);
    const granted = found.filter((dueAt) => open.includes(dueAt));
    for (const dueAt of granted) this.#granted.set(dueAt, (this.#granted.get(dueAt) ?? 0) + 1);
    let left = 0;
    for await (const progress of retryAll(platform, { failures, ...rest }, PATIENT))
      left = progress.skipped + progress.closed;
    // It doesn't wait for a retry whose process is down.
    const isOver = async (): Promise<boolean> => {
      const { run, retries } = (await this.#schedule.status()) ?? {};
      return retries === undefined && !found.includes(run?.dueAt ?? Number.NaN);
    };
    await cluster.until(EACH_ONCE, isOver);
    await this.#seen.read();
    const added = found.map(
      (dueAt, at) => this.#seen.runsFor(dueAt).length - (runsBefore[at] ?? 0),
    );
    const unrun = added.filter((count) => count === 0).length;
    cluster.expect(EACH_ONCE, Math.max(...added) <= 1 && unrun <= left, { found, added, left });
  }

  async #awaitRetry(dueAt: number, runsBefore: number): Promise<void> {
    const { cluster } = this.#schedule;
    const hasRun = async (): Promise<boolean> => {
      await this.#seen.read();
      return this.#seen.runsFor(dueAt).length > runsBefore;
    };
    await cluster.until("retry: the time runs again", hasRun, dueAt);
    const newest = this.#seen.rows.findLast((row) => !row.isRetry && row.outcome !== "skipped");
    const last = (await this.#schedule.status())?.last;
    const isLeft = last?.dueAt !== dueAt || newest?.dueAt === dueAt;
    cluster.expect("retry: an older time leaves last alone", isLeft, { last, newest });
  }

  async #pause(): Promise<void> {
    const { cluster } = this.#schedule;
    const { name } = this.#job;
    const askedAt = this.#schedule.date;
    cluster.equal(NO_RUN, await this.#schedules.pause(name, PATIENT), true);
    const pause = { from: this.#schedule.date, to: Number.POSITIVE_INFINITY };
    this.#pauses.push(pause);
    const { run, state } = (await this.#schedule.status()) ?? {};
    const from = this.#job.calls.length;
    await cluster.clock.sleep(cluster.dice.spreadWhole(1000, 20_000));
    if (run && run.beganAt < askedAt && state !== "requested") {
      const later = this.#job.calls.slice(from).filter(({ dueAt }) => dueAt === run.dueAt);
      const attempts = later.map((call) => call.run.attempt);
      cluster.expect(NO_ATTEMPT, Math.max(...attempts) <= run.attempts, { run, attempts });
    }
    if (cluster.dice.chance(50)) await this.#retry();
    else await this.#runInPause();
    const status = await this.#schedule.status();
    const isShown = status?.pausedAt !== undefined && status.overdueMs === 0;
    cluster.expect("pause: is shown, and is never overdue", isShown, status);
    pause.to = this.#schedule.date;
    cluster.equal(AT_RESUME, await this.#schedules.resume(name, PATIENT), true);
    const { runs = 0 } = (await this.#schedule.status()) ?? {};
    const goesOn = async (): Promise<boolean> =>
      ((await this.#schedule.status())?.runs ?? 0) > runs;
    await cluster.until(AT_RESUME, goesOn);
  }

  /** Asks for each attempt that the pause holds back, until no run is left. */
  async #endRuns(): Promise<void> {
    await this.#schedule.cluster.until("pause: the current run finishes on request", async () => {
      const { state = "" } = (await this.#schedule.status()) ?? {};
      if (["retrying", "interrupted"].includes(state))
        await this.#schedules.run(this.#job.name, PATIENT);
      return ["ok", "failed", "new"].includes(state);
    });
  }

  async #runInPause(): Promise<void> {
    const { cluster } = this.#schedule;
    // A request would only hasten the next attempt of a run that hasn't ended.
    await this.#endRuns();
    const askedAt = this.#schedule.date;
    await this.#schedules.run(this.#job.name, PATIENT);
    const hasRun = (): boolean => this.#job.calls.some(({ beganAt }) => beganAt >= askedAt);
    await cluster.until("pause: an operator can still start a run", hasRun);
  }

  #checkCall({ dueAt }: Call): void {
    const { cluster } = this.#schedule;
    const runs = this.#seen.runsFor(dueAt);
    const retries = runs.filter(({ isRetry }) => isRetry).length;
    // The process of a canceled run may call its task late.
    const isLate = runs.some(({ stoppedBy }) => stoppedBy === "cancel");
    const isAllowed = runs.length === 0 || isLate || retries < (this.#granted.get(dueAt) ?? 0);
    cluster.expect(ONLY_FAILED, isAllowed, { dueAt, runs });
  }

  #checkPause({ from, to }: Pause): void {
    const { cluster } = this.#schedule;
    const { calls, everyMs, missed } = this.#job;
    const isOfPause = (dueAt: number): boolean =>
      dueAt > from &&
      dueAt < to &&
      dueAt % everyMs === 0 &&
      !this.#seen.runsFor(dueAt).some(mayBeExtra);
    const ofPause = calls.filter(({ dueAt }) => isOfPause(dueAt));
    const early = ofPause.filter(({ beganAt }) => beganAt < to).map(({ dueAt }) => dueAt);
    cluster.equal(NO_RUN, early, []);
    const late = ofPause.map(({ dueAt }) => dueAt);
    // The history of "all" is checked for times that were left out.
    const isRight =
      missed === "all" || late.every((dueAt) => missed === "latest" && dueAt + everyMs >= to);
    cluster.expect(AT_RESUME, isRight, { from, to, late });
  }
}
