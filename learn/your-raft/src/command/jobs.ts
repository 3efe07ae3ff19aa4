/** The work that runs the student's code. Each job yields its results one by one. */

import { NoVerdict } from "../no-verdict.ts";
import { nearbyPlan } from "../search/draw.ts";
import { explore } from "../search/explore.ts";
import { shrink } from "../search/shrink.ts";
import { type Story, storyOf } from "../story/story.ts";
import type { Goroutine, Subject } from "../subject.ts";
import type { Part, Plan } from "../world/plan.ts";
import { play } from "../world/play.ts";
import { hashOf, type Run } from "../world/run.ts";

const SILENCE_MS_MAX = 20_000;

/** A run without its events. */
export type Outcome = Pick<Run, "plan" | "verdict">;

/** A watched run, which has a story if it fails. */
export interface Watched {
  readonly run: Run;
  readonly story: Story | undefined;
}

/** A worker has one of these, and `Runner` calls its methods. */
export class Jobs {
  readonly #subject: Subject;
  readonly #fresh: Subject;

  /** `fresh` is the same program, with a new instance for each life. */
  constructor(subject: Subject, fresh: Subject) {
    this.#subject = subject;
    this.#fresh = fresh;
  }

  /** Throws unless a server that is left alone does something that a run could judge. */
  probe(): Iterable<never> {
    const server = this.#subject.spawn(0);
    let outputs = server.step(0, {
      kind: "make",
      size: 3,
      seed: 1,
      snapshotEvery: 0,
      pauses: [],
      isDetailed: true,
    });
    while (!outputs.some(({ kind }) => kind === "call" || kind === "panic")) {
      if (server.wakeAtMs > SILENCE_MS_MAX) {
        explainSilence(server.waiting());
        break;
      }
      outputs = server.step(server.wakeAtMs, { kind: "wake" });
    }
    return [];
  }

  *explore(seed: number, part: Part): Iterable<Outcome> {
    for (const { plan, verdict } of explore(this.#subject, seed, part)) yield { plan, verdict };
  }

  *nearby(original: Plan, number: number): Iterable<Outcome> {
    const { plan, verdict } = play(this.#subject, nearbyPlan(original, number));
    yield { plan, verdict };
  }

  *shrink(failing: Plan): Iterable<Plan> {
    for (const { plan } of shrink(this.#subject, play(this.#subject, failing))) yield plan;
  }

  /** Restoring an instance relies on details of Go, so fresh instances have to confirm the run. */
  *watch(plan: Plan): Iterable<Watched> {
    const run = play(this.#fresh, plan, { isWatched: true });
    if (hashOf(run) !== hashOf(play(this.#subject, plan))) {
      throw new NoVerdict(
        "A run went differently when it was repeated, so it proves nothing about your code. Try another --seed or version of Go, and please report this",
      );
    }
    yield { run, story: run.failure && storyOf(this.#fresh, run) };
  }
}

function explainSilence(goroutines: readonly Goroutine[]): void {
  const loop = goroutines.find(({ waitsFor }) => waitsFor === "loop")?.stack[0];
  // A deadlock is left to the search, whose story says who waits where.
  if (
    loop === undefined &&
    goroutines.some(({ waitsFor }) => waitsFor === "lock" || waitsFor === "send")
  )
    return;
  const advice =
    loop === undefined
      ? "If this is the lab's skeleton, write the elections first, and try them with --part A"
      : `It is in an endless loop at ${loop.line}, in ${loop.within}`;
  throw new NoVerdict(
    `Your server sends no RPC in its first ${SILENCE_MS_MAX / 1000} s. ${advice}`,
  );
}
