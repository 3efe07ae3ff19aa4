/** Which question a run is about to answer, and which it has just answered. */

import { progressOf, type Run } from "../game/game.ts";
import { RULES } from "../game/lessons.ts";
import type { Question } from "../game/script.ts";
import { focusAt, lossesAt } from "./facts.ts";

const OTHER_COURSE =
  "This run has taken another course than the lesson, because time has passed between its steps. Start over to test your prediction.";

/** The question that the main button's next command would answer. */
export function openQuestion(run: Run, at: number): Question | undefined {
  const { history, lesson, off } = run;
  const progress = progressOf(lesson, history.moves);
  if (at < history.end || progress === undefined) return undefined;
  if (off !== (progress.isOtherEnding ? 0 : lesson)) return undefined;
  if (lossesAt(history, at).length === 0) return progress.next?.question;
  return progress.next === undefined ? replayQuestion(run) : undefined;
}

/** The question that the last step or the replay has answered. */
export function answeredQuestion(run: Run, at: number): Question | undefined {
  const { history, lesson, off } = run;
  const progress = progressOf(lesson, history.moves);
  if (at < history.end || progress === undefined) return undefined;
  const { done, next, isOtherEnding } = progress;
  if (off === 0 && !isOtherEnding) return next === undefined ? replayQuestion(run) : undefined;
  const isAtStepEnd = done.flatMap(({ cues }) => cues).length === history.moves.length;
  return isAtStepEnd && off === (isOtherEnding ? 0 : lesson) ? done.at(-1)?.question : undefined;
}

/** What has happened and why, after a word on the visitor's choice if there was one. */
export function outcomeOf(question: Question, run: Run, guess: number | undefined): string {
  const { choices, answer, why, isSo } = question;
  if (!isSo(run.history)) return OTHER_COURSE;
  if (guess === undefined) return why;
  return `${guess === answer ? "You were right." : `Your prediction, “${choices[guess]}”, was wrong.`} ${why}`;
}

function replayQuestion({ history, lesson }: Run): Question | undefined {
  const replay = RULES[lesson - 1]?.replay;
  const letter = focusAt(history, history.end)?.letters;
  if (replay === undefined) return undefined;
  return {
    text: `Now the same moves are replayed with rule ${lesson} on. What will become of ${letter}?`,
    choices: ["It is never acknowledged", "The read finds it"],
    answer: Number(replay.isAcknowledged),
    why: replay.why,
    isSo({ calls }) {
      const write = calls.find((call) => call.kind === "write" && call.letters === letter);
      const isFound = calls.at(-1)?.found.includes(letter ?? "");
      return (
        (write?.outcome === "ok") === replay.isAcknowledged && isFound === replay.isAcknowledged
      );
    },
  };
}
