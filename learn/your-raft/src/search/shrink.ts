/** Shortens a failing run, by trying simpler plans and keeping those that fail the same check. */

import type { Subject } from "../subject.ts";
import type { Move, Plan } from "../world/plan.ts";
import { play } from "../world/play.ts";
import type { Run } from "../world/run.ts";

/** The budgets are in steps, and not seconds, so that the result is the same on every machine. */
const STEPS_MAX = { shorten: 110_000, timeouts: 15_000, pauses: 25_000 };
/** Starting the servers takes about as long as this many steps. */
const STEPS_PER_START = 40;
/** A stall is costly to play, so candidates wait only this long for progress. */
const HASTY_PROGRESS_MS = 3000;

/** Yields the best run so far after each attempt, so the caller can stop at any time. */
export function shrink(subject: Subject, run: Run): Generator<Run> {
  if (run.plan.scenario !== undefined) return shrinkScenario(subject, run);
  return new Shrinker(subject, run).attempts();
}

/** A scenario has no moves to remove, but it may fail sooner with another seed. */
function* shrinkScenario(subject: Subject, run: Run): Generator<Run> {
  // A stall has been confirmed for its seed only, and its story tells just the end anyway.
  if (run.failure?.demand !== undefined) return;
  let best = run;
  for (let seed = 1, steps = 0; steps < STEPS_MAX.shorten; seed++) {
    const other = play(subject, { ...run.plan, seed }, { stepsMax: best.steps - 1 });
    steps += other.steps + STEPS_PER_START;
    if (other.failure?.check === run.failure?.check) best = other;
    yield best;
  }
}

class Shrinker {
  readonly #subject: Subject;
  #best: Run;
  /** The best run that fails with the full wait for progress. Only such runs are yielded. */
  #confirmed: Run;
  #progressMs: number | undefined = HASTY_PROGRESS_MS;
  #steps = 0;
  #attempts = 0;
  #successes = 0;
  /** A simpler plan shifts all later times. So once nothing else helps, it gets several seeds. */
  #seeds = 1;

  constructor(subject: Subject, run: Run) {
    this.#subject = subject;
    this.#best = run;
    this.#confirmed = run;
  }

  get #plan(): Plan {
    return this.#best.plan;
  }

  *attempts(): Generator<Run> {
    yield* this.#within(STEPS_MAX.shorten, this.#shorten());
    // With their own timeouts, the right servers win only by luck.
    this.#seeds = 40;
    yield* this.#within(STEPS_MAX.timeouts, this.#try({ hasEarlyTimeouts: false }));
    this.#seeds = 1;
    yield* this.#within(STEPS_MAX.pauses, this.#dropVisits());
  }

  *#within(budget: number, attempts: Iterable<Run>): Generator<Run> {
    const end = this.#steps + budget;
    let confirmedAt = this.#steps;
    for (const { failure } of attempts) {
      if (failure?.check !== "No progress") this.#confirmed = this.#best;
      if (this.#steps > confirmedAt + 4 * this.#confirmed.steps) {
        this.#confirm();
        confirmedAt = this.#steps;
      }
      if (this.#steps > end) break;
      yield this.#confirmed;
    }
    this.#confirm();
    yield this.#confirmed;
  }

  #confirm(): void {
    if (this.#best === this.#confirmed) return;
    const run = play(this.#subject, this.#plan);
    this.#steps += run.steps;
    if (run.failure?.check === this.#confirmed.failure?.check) this.#confirmed = run;
    else this.#progressMs = undefined;
    this.#best = this.#confirmed;
  }

  *#shorten(): Generator<Run> {
    while (this.#seeds <= 4) {
      const before = this.#successes;
      yield* this.#dropBeginning();
      yield* this.#simplifySettings();
      yield* this.#thin(
        () => this.#plan.pauses,
        (pauses) => ({ pauses }),
      );
      yield* this.#thin(
        () => this.#plan.moves,
        (moves) => ({ moves }),
      );
      yield* this.#dropServers();
      if (this.#successes === before) yield* this.#simplifyMoves();
      if (this.#successes === before) this.#seeds *= 4;
    }
  }

  /** Of all the pauses at a place, a race usually needs one. */
  *#dropVisits(): Generator<Run> {
    for (const [k, pause] of this.#plan.pauses.entries()) {
      const visits = (): number[] => {
        const pauses = this.#best.events.filter((event) => event.kind === "pause");
        return [
          ...new Set(pauses.filter(({ place }) => place === pause.place).map(({ visit }) => visit)),
        ];
      };
      yield* this.#thin(visits, (only) => ({
        pauses: this.#plan.pauses.with(k, { ...pause, only }),
      }));
    }
  }

  *#simplifySettings(): Generator<Run> {
    if (this.#plan.pauses.length > 0) yield* this.#try({ pauses: [] });
    for (const name of ["lossPercent", "jitterMs", "heldPercent", "snapshotEvery"] as const) {
      if (this.#plan[name] > 0) yield* this.#try({ [name]: 0 });
    }
  }

  /** The last few reigns often fail by themselves. */
  *#dropBeginning(): Generator<Run> {
    const { moves } = this.#plan;
    for (let first = moves.length - 1; first > 0; first--) {
      if (moves[first]?.kind !== "elect") continue;
      if (yield* this.#try({ moves: moves.slice(first) })) return;
    }
  }

  *#dropServers(): Generator<Run> {
    const { size, moves } = this.#plan;
    if (size === 3) return;
    const ids = [...new Array(size).keys()];
    for (const pair of ids.flatMap((one) => ids.slice(one + 1).map((other) => [one, other]))) {
      const kept = ids.filter((id) => !pair.includes(id));
      const renumbered = moves.map((move) => ({
        ...move,
        servers: move.servers.map((id) => kept.indexOf(id)).filter((id) => id >= 0),
      }));
      if (yield* this.#try({ size: 3, moves: renumbered })) return;
    }
  }

  *#simplifyMoves(): Generator<Run> {
    for (let k = 0; k < this.#plan.moves.length; k++) {
      const { moves, size } = this.#plan;
      for (const simpler of simplerMoves(moves[k] as Move, size)) {
        if (yield* this.#try({ moves: moves.with(k, simpler) })) break;
      }
    }
  }

  /** Removes ever smaller chunks from a list of the best run. */
  *#thin<T>(list: () => readonly T[], change: (rest: T[]) => Partial<Plan>): Generator<Run> {
    for (let chunk = Math.ceil(list().length / 2); chunk >= 1; chunk >>= 1) {
      for (let end = list().length; end > 0; end = Math.min(end - chunk, list().length)) {
        yield* this.#try(change(list().filter((_, k) => k < end - chunk || k >= end)));
      }
    }
  }

  /** Returns whether the changed plan is now the best. */
  *#try(change: Partial<Plan>): Generator<Run, boolean> {
    const { plan, failure, steps } = this.#best;
    // Without this limit, candidates that stall would use up the budget.
    const stepsMax = 1.5 * steps + 500;
    for (let k = 0; k < this.#seeds; k++) {
      const seed = k === 0 ? plan.seed : this.#attempts;
      const run = play(
        this.#subject,
        { ...plan, ...change, seed },
        { stepsMax, progressMs: this.#progressMs },
      );
      this.#steps += run.steps + STEPS_PER_START;
      this.#attempts++;
      const fails = run.failure?.check === failure?.check;
      if (fails) {
        this.#best = run;
        this.#successes++;
      }
      yield this.#best;
      if (fails) return true;
    }
    return false;
  }
}

function* simplerMoves(move: Move, size: number): Generator<Move> {
  const { kind, servers, waitMs } = move;
  if (kind === "burst") yield { ...move, kind: "start" };
  if (kind !== "wait" && waitMs > 0) yield { ...move, kind: "wait", servers: [] };
  if (kind === "elect" && servers.length < size) {
    yield { ...move, servers: [...new Set([...servers, ...new Array(size).keys()])] };
  }
  if (waitMs > 10) yield { ...move, waitMs: 10 };
}
