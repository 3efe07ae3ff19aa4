/** A visitor's run: it makes moves, follows a lesson, and replays with another rule. */

import type { History } from "../stage/history.ts";
import { type Action, isSameAction, LETTERS, MOVES_MAX, RUN_MS_MAX } from "../stage/move.ts";
import type { Request, Wait } from "../stage/player.ts";
import { movesUpTo } from "../story/facts.ts";
import { CHALLENGE, RULES, scriptsOf, sizeOf } from "./lessons.ts";
import { ANSWER, elected, type LessonStep, MOMENT, STARTUP } from "./script.ts";

/** Plays a run with one rule off, counted from 1. With 0 it runs the shipped code. */
export type Engine = (off: number, request: Request) => Promise<History>;

/** What a run has besides its moves. */
export interface Setup {
  readonly seed: number;
  /** The rule that is off, from 1; 0 for none. */
  readonly off: number;
  /** The lesson whose script the moves may follow; 0 for the opening. */
  readonly lesson: number;
}

export interface Run extends Setup {
  readonly history: History;
}

/** Where the moves of a run are in the script of its lesson. */
export interface Progress {
  /** The steps that are complete. */
  readonly done: readonly LessonStep[];
  /** The moves have taken the lesson's other ending, for which its rule is on. */
  readonly isOtherEnding: boolean;
  /** What is left of the next step. Undefined after the last. */
  readonly next: LessonStep | undefined;
}

export const SEED = 1;

/** An election without trouble takes about half of this. */
const ELECTION_MS = 200;

/** Each method returns a new run, and leaves the old one as it is. */
export class Game {
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** A lesson before its first move, with its rule off; or the opening, after its write. */
  async begin(lesson: number, seed: number = SEED): Promise<Run> {
    const off = lesson === CHALLENGE ? 1 : lesson;
    const run = await this.load({ seed, lesson, off }, [], MOMENT.ms);
    return lesson === 0 ? await this.follow(run) : run;
  }

  async load(
    { seed, off, lesson }: Setup,
    moves: History["moves"],
    to: number,
    waits: readonly Wait[] = [],
  ): Promise<Run> {
    const request = { seed, size: sizeOf(lesson), moves, to, waits };
    return { seed, off, lesson, history: await this.#engine(off, request) };
  }

  /** The run without what happened after `at`. */
  rewind(run: Run, at: number): Promise<Run> {
    return this.load(run, movesUpTo(run.history, at), at);
  }

  /** Makes a move at `at`, which drops the future. The lesson's next move gets its waits. */
  move(run: Run, action: Action, at: number = run.history.end): Promise<Run> {
    const { kind, target } = action;
    const moves = movesUpTo(run.history, at);
    const cue = scriptsOf(run.lesson)
      .map((steps) => steps.flatMap(({ cues }) => cues))
      .find((cues) => [...moves, action].every((move, k) => isSameAction(move, cues[k])));
    const waits = cue?.[moves.length]?.waits ?? usualWaits(action);
    return this.load(run, [...moves, { at, kind, target }], at, waits);
  }

  /** Makes the moves of the lesson's next step. */
  async follow(run: Run): Promise<Run> {
    let result = run;
    for (const cue of progressOf(run.lesson, run.history.moves)?.next?.cues ?? []) {
      result = await this.move(result, cue);
    }
    return result;
  }

  /** Plays the lesson again, up to where the run has left its script. That restores its timing. */
  resume(run: Run): Promise<Run> {
    const { lesson, history } = run;
    const kept = history.moves.slice(0, departureOf(lesson, history.moves));
    return this.#replay(run, kept);
  }

  /** Plays the lesson with all rules on, up to the first step of its other ending. */
  branch(run: Run): Promise<Run> {
    const { after = 0, steps = [] } = RULES[run.lesson - 1]?.otherEnding ?? {};
    const common = RULES[run.lesson - 1]?.steps.slice(0, after) ?? [];
    const cues = [...common, ...steps.slice(0, 1)].flatMap((step) => step.cues);
    return this.#replay(run, cues);
  }

  wait(run: Run, ...waits: readonly Wait[]): Promise<Run> {
    return this.load(run, run.history.moves, run.history.end, waits);
  }

  /** Replays the same moves at the same times. A final read gets the time to be answered. */
  switchOff(run: Run, off: number): Promise<Run> {
    const { moves, end, calls } = run.history;
    const last = calls.at(-1);
    const wasAnswered = last?.kind === "read" && last.endAt !== undefined;
    return this.load({ ...run, off }, moves, end, wasAnswered ? [ANSWER] : []);
  }

  async #replay({ lesson, seed }: Setup, actions: readonly Action[]): Promise<Run> {
    let run = await this.begin(lesson, seed);
    if (progressOf(lesson, actions)?.isOtherEnding) run = await this.switchOff(run, 0);
    for (const action of actions) run = await this.move(run, action);
    return run;
  }
}

/** Undefined if the moves have left the script. */
export function progressOf(lesson: number, moves: readonly Action[]): Progress | undefined {
  const scripts = scriptsOf(lesson);
  const steps = scripts.find((one) => countFollowing(one, moves) === moves.length);
  if (steps === undefined) return undefined;
  const isOtherEnding = steps !== scripts[0];
  let rest = moves.length;
  for (const [k, step] of steps.entries()) {
    if (rest < step.cues.length) {
      const next = rest === 0 ? step : { aim: step.aim, cues: step.cues.slice(rest) };
      return { done: steps.slice(0, k), isOtherEnding, next };
    }
    rest -= step.cues.length;
  }
  return { done: steps, isOtherEnding, next: undefined };
}

/** How many moves followed the script before one left it. Undefined if none did before its end. */
export function departureOf(lesson: number, moves: readonly Action[]): number | undefined {
  const count = Math.max(...scriptsOf(lesson).map((steps) => countFollowing(steps, moves)));
  const isOver = progressOf(lesson, moves.slice(0, count))?.next === undefined;
  return count === moves.length || isOver ? undefined : count;
}

/** Why the run can't take another move of this kind; undefined if it can. */
export function limitOf(
  { moves, end }: Pick<History, "moves" | "end">,
  kind?: Action["kind"],
): string | undefined {
  const writes = moves.filter((move) => move.kind === "write").length;
  if (end >= RUN_MS_MAX) return "A run lasts at most ten minutes";
  if (moves.length >= MOVES_MAX) return `A run has at most ${MOVES_MAX} moves`;
  const isFull = kind === "write" && writes >= LETTERS.length;
  return isFull ? `A run has at most ${LETTERS.length} writes` : undefined;
}

/** How many of the first moves are those of the steps. */
function countFollowing(steps: readonly LessonStep[], moves: readonly Action[]): number {
  const cues = steps.flatMap((step) => step.cues);
  const count = moves.findIndex((move, k) => !isSameAction(move, cues[k]));
  return count < 0 ? moves.length : count;
}

/** Long enough to see what comes of a move. */
function usualWaits({ kind, target }: Action): readonly Wait[] {
  if (kind === "write" || kind === "read") return [ANSWER, MOMENT];
  if (kind === "time-out") return [elected(target, ELECTION_MS)];
  return [kind === "start" ? STARTUP : MOMENT];
}
