/** Shortens a failing run, by trying simpler plans and keeping those that fail the same check. */

import type { Subject } from "../subject.ts";
import type { Move, Plan } from "../world/plan.ts";
import { play } from "../world/play.ts";
import type { Run } from "../world/run.ts";

/** The budget isn't in seconds, so that the result is the same on every machine. */
const STEPS_MAX = 600_000;
const ATTEMPTS_MAX = 1500;

/** Yields the best run so far after each attempt, so the caller can stop at any time. */
export function shrink(subject: Subject, run: Run): Generator<Run> {
  return new Shrinker(subject, run).attempts();
}

class Shrinker {
  readonly #subject: Subject;
  #best: Run;
  #steps = 0;
  #attempts = 0;
  /** A simpler plan shifts all later times. So once nothing else helps, it gets several seeds. */
  #seeds = 1;

  constructor(subject: Subject, run: Run) {
    this.#subject = subject;
    this.#best = run;
  }

  get #plan(): Plan {
    return this.#best.plan;
  }

  *attempts(): Generator<Run> {
    // The last passes make the story clear, so a part of the budget is kept for them.
    for (const run of this.#shorten()) {
      yield run;
      if (this.#hasSpent(0.85)) break;
    }
    for (const run of this.#polish()) {
      yield run;
      if (this.#hasSpent(1)) break;
    }
  }

  #hasSpent(share: number): boolean {
    return this.#steps > share * STEPS_MAX || this.#attempts > share * ATTEMPTS_MAX;
  }

  *#shorten(): Generator<Run> {
    while (this.#seeds <= 4) {
      const before = this.#best;
      yield* this.#simplifySettings();
      yield* this.#dropBeginning();
      yield* this.#thin(
        () => this.#plan.pauses,
        (pauses) => ({ pauses }),
      );
      yield* this.#thin(
        () => this.#plan.moves,
        (moves) => ({ moves }),
      );
      yield* this.#dropServers();
      if (this.#best === before) yield* this.#simplifyMoves();
      if (this.#best === before) this.#seeds *= 4;
    }
  }

  *#polish(): Generator<Run> {
    this.#seeds = 3;
    yield* this.#try({ hasEarlyTimeouts: false });
    this.#seeds = 1;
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
      const run = play(this.#subject, { ...plan, ...change, seed }, { stepsMax });
      this.#steps += run.steps;
      this.#attempts++;
      if (run.failure?.check === failure?.check) this.#best = run;
      yield this.#best;
      if (this.#best === run) return true;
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
