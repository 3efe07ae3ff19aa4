/** The runs of one seed. A broken rule seldom does harm at once, so it gets more chances to. */

import { hintsOf } from "../story/hints.ts";
import type { Subject } from "../subject.ts";
import type { Part, Plan } from "../world/plan.ts";
import { play } from "../world/play.ts";
import type { Run, RunEvent } from "../world/run.ts";
import { drawPlan, withEnding } from "./draw.ts";
import { attempt, confirmed, drawScenario } from "./stalls.ts";

/** Hints can be wrong in every run of a subject, so they must not use up the search. */
const ENDINGS = 4;

/** Yields the runs of the seed's moves, and then its scenario if it has one. A failure is last. */
export function* explore(subject: Subject, seed: number, part: Part): Generator<Run> {
  for (const run of exploreMoves(subject, seed, part)) {
    yield run;
    if (run.verdict === "failed") return;
  }
  const plan = drawScenario(seed, part);
  if (plan !== undefined) yield confirmed(subject, attempt(subject, plan));
}

/** Yields the seed's run, and then other endings if the run is suspicious. */
function* exploreMoves(subject: Subject, seed: number, part: Part): Generator<Run> {
  const first = play(subject, drawPlan(subject, seed, part));
  yield first;
  const hints = first.verdict === "passed" ? hintsOf(first) : [];
  const suspect = hints[seed % hints.length]?.event;
  if (suspect === undefined) return;
  for (let number = 1; number <= ENDINGS; number++) {
    yield play(subject, withEnding(planUpTo(first, suspect), number));
  }
}

function planUpTo({ plan, events }: Run, last: RunEvent): Plan {
  const waits = events.filter(({ kind }) => kind === "moved");
  const done = waits.filter(({ step }) => step <= last.step).length;
  const leftMs = Math.floor(last.at - (waits[done - 1]?.at ?? 0)) + 1;
  const move = plan.moves[done - 1];
  // If the event isn't in a wait, it is in the action of the next move.
  if (move === undefined || leftMs > move.waitMs)
    return { ...plan, moves: plan.moves.slice(0, done + 1) };
  return { ...plan, moves: [...plan.moves.slice(0, done - 1), { ...move, waitMs: leftMs }] };
}
