/** Finds the moments of a run that correspond to the parts of the paper's Figure 8. */

import { departureOf, progressOf, type Run } from "../game/game.ts";
import type { MemberState } from "../stage/history.ts";
import { statesAt } from "./facts.ts";

export interface Panel {
  /** From "a" to "e". */
  readonly name: string;
  readonly at: number;
  readonly states: readonly MemberState[];
}

/** The next step begins in the millisecond in which a panel's step ends, after all its events. */
const INSTANT_MS = 1e-6;

/** Empty in other lessons. */
export function panelsOf({ lesson, history }: Run): readonly Panel[] {
  const { moves, end } = history;
  const done = progressOf(lesson, moves.slice(0, departureOf(lesson, moves)))?.done ?? [];
  let count = 0;
  return done.flatMap(({ cues, panel: name }) => {
    count += cues.length;
    const at = moves[count]?.at ?? end;
    return name === undefined ? [] : [{ name, at, states: statesAt(history, at - INSTANT_MS) }];
  });
}
