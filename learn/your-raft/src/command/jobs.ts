/** The work that runs the student's code. Each job yields its results one by one. */

import type { Environment } from "../go/instance.ts";
import { NoVerdict } from "../no-verdict.ts";
import { nearbyPlan } from "../search/draw.ts";
import { explore } from "../search/explore.ts";
import { shrink } from "../search/shrink.ts";
import { attempt, confirmed } from "../search/stalls.ts";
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
  /** The variables that the run was not given, because they would have changed it. */
  readonly ignored: readonly string[];
}

/** A worker has one of these, and `Runner` calls its methods. */
export class Jobs {
  readonly #subject: Subject;
  readonly #fresh: (environment: Environment) => Subject;
  readonly #environment: Environment;

  /** `fresh` gives the same program, with a new instance for each life. */
  constructor(
    subject: Subject,
    fresh: (environment: Environment) => Subject,
    environment: Environment,
  ) {
    this.#subject = subject;
    this.#fresh = fresh;
    this.#environment = environment;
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
    const run = (original.scenario === undefined ? play : attempt)(
      this.#subject,
      nearbyPlan(original, number),
    );
    const { plan, verdict } = confirmed(this.#subject, run);
    yield { plan, verdict };
  }

  *shrink(failing: Plan): Iterable<Plan> {
    for (const { plan } of shrink(this.#subject, play(this.#subject, failing))) yield plan;
  }

  /** Restoring an instance relies on details of Go, so fresh instances have to confirm the run. */
  *watch(plan: Plan): Iterable<Watched> {
    const hash = hashOf(play(this.#subject, plan));
    const used = new Set<string>();
    const verbose = this.#repeatWithVariables(plan, hash, used);
    const watched = verbose ?? play(this.#fresh({}), plan, { isWatched: true });
    if (verbose === undefined && hashOf(watched) !== hash) {
      throw new NoVerdict(
        "A run went differently when it was repeated, so it proves nothing about your code. Try another --seed or version of Go, and please report this",
      );
    }
    const run = confirmed(this.#subject, watched);
    yield {
      run,
      story: run.failure && storyOf(this.#subject, run),
      ignored: verbose ? [] : [...used],
    };
  }

  /**
   * A saved run must repeat in any shell, so a search gives the program no environment variables.
   * A watched run gets them for its prints, and is returned only if they change nothing else.
   */
  #repeatWithVariables(plan: Plan, hash: string, used: Set<string>): Run | undefined {
    const environment = new Proxy(this.#environment, {
      get: (values, name: string) => {
        if (values[name] !== undefined) used.add(name);
        return values[name];
      },
    });
    try {
      const run = play(this.#fresh(environment), plan, { isWatched: true });
      return hashOf(run) === hash ? run : undefined;
    } catch (error) {
      if (error instanceof NoVerdict && used.size > 0) return undefined;
      throw error;
    }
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
