/** The runs of one schedule: what its tasks saw, against its record in the store. */

import { decodeRecord, OWNER, type ScheduleRecord } from "@holdfast/library";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { LAG_MS, TICK_MS } from "./calm.ts";
import type { Check } from "./checks.ts";
import { processOf } from "./queues.ts";
import type { SignalEffect } from "./signal-effect.ts";
import type { Change } from "./truth.ts";

export interface ScheduleSpec {
  readonly name: string;
  readonly everyMs: number;
  readonly missed: "latest" | "all" | "none";
  readonly attempts: number;
  readonly retryMs: number;
}

/** One due time, or one run that an operator has started. */
export interface RunFacts {
  readonly isManual: boolean;
  /** How often the schedule had been removed or repaired when it began. */
  readonly resets: number;
  isEnded: boolean;
  returns: number;
  throws: number;
  /** Throws that were stored. */
  pauses: number;
  /** By the token of an attempt: the date in its process when it threw. */
  readonly threwAt: Map<number, number>;
  /** No attempt may begin before this date. */
  notBefore: number;
}

/** The message of the tasks that throw. */
export const FAILURE = "The task fails";

/** For all processes to have their turn, and for a retry after a failed try. */
const TURNS_MS = 4000;
/** After a step of its clock, a process looks at the date within this time. */
const STEP_MS = 11_000;
/** A repair moves a record back by more than this. */
const SKEW_MS = 60_000;
const NOT_AGAIN = "schedule: a stored success never runs again";

export class ScheduleRuns {
  readonly spec: ScheduleSpec;
  /** The processes that have the schedule, with the time of their call. */
  readonly #callers: Map<Program, number> = new Map();
  /** Those of them whose signal has ended it. */
  readonly resigned: Set<Program> = new Set();
  /** Runs that operators have asked for, whatever the answer was. */
  requests = 0;
  /** A clock is or was hours ahead. */
  hasWrongClock = false;
  /** Each state of the record. */
  readonly history: (ScheduleRecord | undefined)[] = [undefined];
  readonly #scene: Scene;
  /** By the token of each attempt that the store has accepted. */
  readonly #runs = new Map<number, RunFacts>();
  #record: ScheduleRecord | undefined;
  #manualRuns = 0;
  #resets = 0;
  #lastDueAt: number | undefined;
  /** The due times whose end is stored. */
  readonly #ended = new Set<number>();
  /** The furthest that any clock has been ahead of the simulation's. */
  #offsetMs = Number.NEGATIVE_INFINITY;
  /** The least that the clock of each process has been ahead. */
  readonly #leastOffsets = new Map<Program, number>();
  /** When the record last changed or had a reason not to, and when something was last due. */
  #movedAt = 0;
  #dueAt = 0;

  constructor(scene: Scene, spec: ScheduleSpec) {
    this.#scene = scene;
    this.spec = spec;
  }

  called(program: Program): void {
    this.#callers.set(program, this.#scene.now);
    this.noteClock(program);
  }

  /** A task is called. */
  began(program: Program, token: number, dueAt: number): RunFacts | undefined {
    const run = this.#runs.get(token);
    const isAgain = run === undefined || run.isEnded;
    this.#expect(NOT_AGAIN, !isAgain, `${dueAt}`, program);
    const isInTime = run === undefined || run.notBefore <= this.#latestDate();
    this.#expect("schedule: retries as stated", isInTime, `${dueAt} has no pause`, program);
    return run;
  }

  /** A task has returned, so its run must soon have ended, unless its signal had fired. */
  returned(program: Program, run: RunFacts, effect: SignalEffect): void {
    const { calm, ticks, now } = this.#scene;
    if (effect !== "interrupts") run.returns++;
    if (effect === "interrupts" || effect === "lapse") return;
    const look = (): void => {
      if (this.#scene.now < now + LAG_MS) return;
      ticks.delete(look);
      if (!calm.isSince(program, now - LAG_MS) || program.isClosing) return;
      const isStored = run.isEnded || this.#isTakenOver(program, run);
      this.#expect("schedule: a task that returns is done", isStored, "isn't stored", program);
    };
    ticks.add(look);
  }

  changed(change: Change): void {
    const { name } = this.spec;
    const { holders, truth, calm, now } = this.#scene;
    if (holders.queues.nameOf(change) === name) {
      const program = [...this.#callers.keys()].find((one) => one.name === processOf(change));
      if (program === undefined || !calm.isFor(program, TURNS_MS)) return;
      const isNeeded = this.#isDue(this.#latestDate()) || now - this.#dueAt < LAG_MS;
      this.#expect("schedule: writes nothing while idle", isNeeded, "queues", program);
      this.#checkQueue();
    } else if (change.key.endsWith(`schedule/${name}`)) {
      const found = truth.front?.store.range({ key: change.keyBytes }, OWNER);
      const kv = found !== undefined && "kvs" in found ? found.kvs[0] : undefined;
      this.#stored(decodeRecord(kv?.value ?? new Uint8Array()));
    }
  }

  tick(): void {
    const { calm, holders, now, world } = this.#scene;
    const { name, everyMs } = this.spec;
    if (this.#isDue(this.#latestDate() + TICK_MS)) this.#dueAt = now;
    const well = [...this.#callers.keys()].filter(
      (one) => !one.isClosing && !this.resigned.has(one) && calm.isFor(one, 0),
    );
    const isWell = (key: Change): boolean => well.some((one) => one.name === processOf(key));
    const isExcused =
      this.#scene.isOver ||
      [...holders.all].some((holder) => holder.name === name) ||
      !holders.queues.of(name).keys.every(isWell) ||
      !well.some((one) => this.#isDue(one.platform.date()));
    if (isExcused) this.#movedAt = now;
    const hasSteps =
      this.hasWrongClock || world.plan.faults.some((one) => one === "date-jump" || one === "sleep");
    // A removed schedule returns at its next due time.
    const isRemoved = this.#record === undefined && this.history.length > 1;
    const waitsForTime = this.spec.missed === "none" || isRemoved;
    const limitMs = (waitsForTime ? everyMs : 0) + (hasSteps ? STEP_MS : TURNS_MS);
    const isMoving = now - this.#movedAt <= limitMs;
    if (isExcused) return;
    this.#expect("schedule: goes on, and takes over", isMoving, JSON.stringify(this.#record));
  }

  /** The holder, and one that has stepped in at the same moment. Any more are wasted entries. */
  #checkQueue(): void {
    const { holders, calm } = this.#scene;
    const { keys } = holders.queues.of(this.spec.name);
    const isWell = (key: Change): boolean =>
      [...this.#callers.keys()].some((one) => one.name === processOf(key) && calm.isFor(one, 0));
    // The task of a removed schedule holds the name like a stranger, for whom all end up waiting.
    const holder = [...holders.all].find(({ name }) => name === this.spec.name);
    const isRemoved = holder !== undefined && this.#record?.run === undefined;
    if (isRemoved || !keys.every(isWell)) return;
    this.#expect("schedule: one process asks for a run", keys.length <= 2, `${keys.length} queue`);
  }

  /** After a removal or a repair, the times after the new start are due, also if they have run. */
  #noteReset(before: ScheduleRecord | undefined, record: ScheduleRecord | undefined): void {
    if (record === undefined) return;
    const { after } = record;
    if (before !== undefined && !(this.hasWrongClock && before.after > after + SKEW_MS)) return;
    this.#resets++;
    this.#lastDueAt = undefined;
    for (const dueAt of this.#ended) if (dueAt > after) this.#ended.delete(dueAt);
  }

  #stored(record: ScheduleRecord | undefined): void {
    const before = this.#record;
    const { run } = record ?? {};
    const previous = before?.run && this.#runs.get(before.run.token);
    this.#record = record;
    this.history.push(record);
    this.#noteReset(before, record);
    this.#movedAt = this.#scene.now;
    this.#dueAt = this.#scene.now;
    if (before === undefined || record === undefined) return;
    if (previous !== undefined && run?.wantedAttempt !== undefined) previous.notBefore = 0;
    const wasRunning = before.run?.retryAt === undefined;
    if (previous === undefined) this.#begins(before, record);
    else if (run === undefined) this.#ends(previous, record);
    else if (!this.#runs.has(run.token)) {
      this.#runs.set(run.token, previous);
      if (wasRunning) this.#scene.judge.situations.add("a run is taken over");
    } else if (wasRunning && run.retryAt !== undefined) this.#pauses(previous, run.token);
  }

  #begins(before: ScheduleRecord, { run }: ScheduleRecord): void {
    if (run === undefined) return;
    const { everyMs } = this.spec;
    const { dueAt, token, holder } = run;
    const isManual =
      before.isRequested === true && (dueAt % everyMs !== 0 || dueAt <= before.after);
    const counts = { returns: 0, throws: 0, pauses: 0, notBefore: 0, resets: this.#resets };
    this.#runs.set(token, { ...counts, isManual, isEnded: false, threwAt: new Map() });
    if (isManual) this.#scene.judge.situations.add("an operator starts a run");
    this.#expect(NOT_AGAIN, isManual || !this.#ended.has(dueAt), `${dueAt}`);
    const isRight = isManual
      ? ++this.#manualRuns <= this.requests
      : dueAt % everyMs === 0 &&
        [...this.#callers.keys()].some((one) => dueAt > this.#calledAt(one));
    const isDue = isRight && dueAt <= this.#latestDate();
    this.#expect("schedule: only when due, and not for the past", isDue, `${dueAt}`);
    const program = [...this.#callers.keys()].find((one) => one.name === holder);
    if (!isManual && program !== undefined) this.#checkMissed(program, dueAt);
  }

  #checkMissed(program: Program, dueAt: number): void {
    const { everyMs, missed } = this.spec;
    const last = this.#lastDueAt;
    this.#lastDueAt = dueAt;
    const isCalm = this.#scene.calm.isFor(program, LAG_MS);
    const isLatest = !isCalm || program.platform.date() - dueAt < everyMs + LAG_MS;
    const rules = {
      all: last === undefined || dueAt === last + everyMs,
      latest: isLatest,
      none: isLatest && dueAt > this.#calledAt(program),
    };
    const isRight = rules[missed] && (last === undefined || dueAt > last);
    this.#expect("schedule: missed times as stated", isRight, `${dueAt} after ${last}`, program);
    if (last !== undefined && dueAt > last + everyMs) {
      this.#scene.judge.situations.add("a due time is skipped");
    }
  }

  #pauses(run: RunFacts, token: number): void {
    const { attempts, retryMs } = this.spec;
    const notBefore = (run.threwAt.get(token) ?? Number.NaN) + retryMs * 2 ** run.pauses++;
    const isRight = run.pauses < attempts && !Number.isNaN(notBefore);
    this.#expect("schedule: retries as stated", isRight, `pause ${run.pauses}`);
    run.notBefore = notBefore;
  }

  #ends(run: RunFacts, { last, error }: ScheduleRecord): void {
    run.isEnded = true;
    if (!run.isManual && run.resets === this.#resets) this.#ended.add(last?.dueAt ?? 0);
    if (last?.hasFailed !== true) {
      this.#expect("schedule: a task that returns is done", run.returns > 0, "none has returned");
      return;
    }
    const isSpent = run.pauses === this.spec.attempts - 1 && run.throws > run.pauses;
    const isKept = isSpent ? error?.message === FAILURE : last.attempts >= run.pauses + 10;
    this.#expect("schedule: retries as stated", isKept, `fails after ${run.throws} throws`);
    this.#scene.judge.situations.add("a run fails");
  }

  /** After a removal, the record may show a new run in the same process. */
  #isTakenOver({ name }: Program, facts: RunFacts): boolean {
    const run = this.#record?.run;
    return run?.holder !== name || this.#runs.get(run.token) !== facts;
  }

  #isDue(date: number): boolean {
    const { everyMs } = this.spec;
    if (this.#record === undefined) return true;
    const { after, run, isRequested } = this.#record;
    const at = run === undefined ? after - (after % everyMs) + everyMs : (run.retryAt ?? 0);
    return (
      (run === undefined ? isRequested === true : run.wantedAttempt !== undefined) || at <= date
    );
  }

  /** No clock has shown a later date. */
  #latestDate(): number {
    for (const program of this.#callers.keys()) this.noteClock(program);
    return this.#scene.now + this.#offsetMs;
  }

  /** The date of a process's call, by its clock at the time or after a step back. */
  #calledAt(program: Program): number {
    this.noteClock(program);
    return Math.floor((this.#callers.get(program) ?? 0) + (this.#leastOffsets.get(program) ?? 0));
  }

  noteClock(program: Program): void {
    const { dateOffsetMs } = program;
    this.#offsetMs = Math.max(this.#offsetMs, dateOffsetMs);
    const least = Math.min(this.#leastOffsets.get(program) ?? dateOffsetMs, dateOffsetMs);
    this.#leastOffsets.set(program, least);
  }

  #expect(check: Check, isKept: boolean, what: string, program?: Program): void {
    this.#scene.judge.expect(check, isKept, program, () => `${this.spec.name}: ${what}`);
  }
}
