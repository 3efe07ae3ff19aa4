/** Jobs that several processes want to run once. */

import type { Lease } from "@holdfast/library";
import type { Ending } from "../checks/calls.ts";
import type { LedMoment } from "../checks/calm.ts";
import type { Claim, Holder } from "../checks/holders.ts";
import { hasExpired } from "../checks/lease-times.ts";
import { effectOf, hideReadsOfSome, type SignalEffect } from "../checks/signal-effect.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { waiting, waitOptions, work } from "./lease-calls.ts";

/** There are new jobs this often. */
const EPOCH_MS = 3000;

interface Job {
  readonly name: string;
  readonly rememberMs: number;
  /** The token of each start. */
  readonly starts: number[];
  /** A call has resolved with true. */
  isDone: boolean;
  /** The log time when a start first came to its end. */
  finishedMs: number | undefined;
  /** When a caller learned that it is done; undefined if none has since its last start. */
  known: LedMoment | undefined;
}

/** One call of `once`. */
interface Try {
  readonly job: Job;
  readonly program: Program;
  readonly beganAt: number;
  /** The job must have been forgotten when the call began, if it had these starts. */
  readonly forgottenAt: number | undefined;
  /** Which start of the job it is; 0 if its task hasn't run. */
  start: number;
  holder?: Holder;
  /** Its key was gone when the task returned. */
  isLate?: boolean;
  /** What the signal meant when the task returned. */
  effect?: SignalEffect;
}

class TaskFailed extends Error {}

export class JobCalls {
  readonly #scene: Scene;
  readonly #jobs = new Map<string, Job>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async call(program: Program): Promise<void> {
    const scene = this.#scene;
    const job = this.#jobFor(program);
    const { name, rememberMs, known } = job;
    const options = waitOptions(scene, program);
    const check = "once: one process at a time";
    const claim: Claim = { program, name, permits: 1, check, given: options.signal, isTask: true };
    const isForgotten = known !== undefined && hasExpired(scene.calm, known, rememberMs);
    const forgottenAt = isForgotten ? job.starts.length : undefined;
    const run: Try = { job, program, beganAt: scene.now, forgottenAt, start: 0 };
    const spec = {
      ...options,
      text: `once ${name}`,
      fails: ["not-done", "lease-ended", "threw"] as const,
      timeoutMs: Number.POSITIVE_INFINITY,
      isExcused: () => run.holder?.isEvicted === true,
    };
    const task = (lease: Lease): Promise<void> => this.#task(run, claim, lease);
    const call = (): Promise<boolean> =>
      program.cluster.once(name, task, { ...options, rememberMs });
    this.#check(run, await scene.holders.claiming(claim, () => waiting(scene, claim, spec, call)));
  }

  #jobFor(program: Program): Job {
    const { dice } = program;
    const epoch = Math.max(0, Math.floor(this.#scene.now / EPOCH_MS) - dice.between(0, 2));
    // The store may have the marks of an earlier era, but `#jobs` doesn't.
    const era = "'".repeat(this.#scene.world.origin?.era ?? 0);
    const name = this.#scene.nameFor("jobs", program) + (epoch === 0 ? "" : `/${epoch}`) + era;
    const longMs = epoch % 2 === 0 ? Number.POSITIVE_INFINITY : 86_400_000;
    const rememberMs = dice.chance(25) ? dice.between(1000, 3000) : longMs;
    const fresh: Job = {
      name,
      rememberMs,
      starts: [],
      isDone: false,
      finishedMs: undefined,
      known: undefined,
    };
    const job = this.#jobs.get(name) ?? fresh;
    this.#jobs.set(name, job);
    return job;
  }

  async #task(run: Try, claim: Claim, lease: Lease): Promise<void> {
    const { judge, truth } = this.#scene;
    const { job, program } = run;
    const isAllowed = job.known === undefined || this.#mayBeForgotten(job);
    judge.expect("once: a job that is done doesn't start", isAllowed, program, () => job.name);
    if (job.known !== undefined) judge.situations.add("a job is forgotten");
    job.known = undefined;
    run.start = job.starts.push(lease.token);
    if (run.start > 1) judge.situations.add("a job is started again");
    hideReadsOfSome(lease);
    run.holder = await work(this.#scene, claim, lease);
    if (program.dice.chance(15)) throw new TaskFailed();
    run.isLate = !this.#scene.holders.hasKey(run.holder);
    run.effect = effectOf(lease, run.holder.signal);
    if (run.effect !== "interrupts") job.finishedMs ??= truth.timeMs;
  }

  #mayBeForgotten({ finishedMs, rememberMs }: Job): boolean {
    return finishedMs !== undefined && this.#scene.truth.timeMs >= finishedMs + rememberMs;
  }

  /**
   * Whether a process may overlook the runs that began after its own (locks-12). It may if they
   * have left the queue, and the history that shows them is compacted.
   */
  #mayMissLaterRuns({ job, start }: Try): boolean {
    const { truth, holders } = this.#scene;
    const [own = 0, ...later] = job.starts.slice(start - 1);
    const { keys } = holders.queues.of(job.name);
    const isHeld = keys.some(({ createRevision }) => later.includes(createRevision));
    return !isHeld && (truth.front?.store.compactedRevision ?? 0) > own;
  }

  /** The task has returned. Either the name was taken, or the cluster hasn't answered. */
  #checkUnmarked({ job, program, holder, beganAt, effect }: Try, { message }: Error): void {
    const { judge, calm, holders } = this.#scene;
    if (message.includes("returned after its signal")) {
      const isRight = effect === "interrupts" || effect === "lapse";
      judge.expect("once: a task that returns is done", isRight, program, () => message);
      return;
    }
    const isRight = message.includes("ttlMs")
      ? holders.queues.wasTaken(job.name, program.name, holder?.lease.token ?? 0)
      : program.graceMs === 0 || !calm.isSince(program, beganAt);
    judge.expect("once: a task that returns is done", isRight, program, () => message);
  }

  #check(run: Try, ending: Ending<boolean>): void {
    const { job, program, start, forgottenAt } = run;
    const isLast = start === job.starts.length;
    const { judge, calm } = this.#scene;
    const expect = (isKept: boolean, what: string): void =>
      judge.expect("once: its result is true", isKept, program, () => `${job.name} ${what}`);
    if (ending.kind === "threw") expect(ending.error instanceof TaskFailed, `${ending.error}`);
    else if (ending.kind === "not-done") expect(start === 0, "has run, but is NotDone");
    else if (ending.kind !== "ok") this.#checkUnmarked(run, ending.error);
    else if (ending.value) {
      expect(run.effect !== "interrupts", "is done, but has stopped at its signal");
      if (!this.#mayBeForgotten(job)) {
        // A compaction doesn't remove the mark, so it never hides a run that has succeeded.
        expect(!job.isDone, "is done here, and was done by another call");
        expect(isLast || this.#mayMissLaterRuns(run), "is done here, but has run again");
      }
      job.isDone = true;
      if (run.isLate) judge.situations.add("a job is done after its lease has ended");
    } else {
      expect(start === 0 && job.finishedMs !== undefined, "counts as done elsewhere");
      expect(forgottenAt !== job.starts.length, "is remembered too long");
    }
    const isLatest = ending.kind === "ok" && (isLast || !this.#mayBeForgotten(job));
    if (isLatest) job.known ??= calm.moment;
  }
}
