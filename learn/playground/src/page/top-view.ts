/** The top of the page: the verdict or a question, the main button, and the counts. */

import { byId, make, setChildren, setText } from "@holdfast/dashboard/dom";
import { showVerdict } from "@holdfast/dashboard/verdict-view";
import type { Question } from "../game/script.ts";
import { type Advice, advise } from "../story/advice.ts";
import { isOnlyStaleAt, lossesAt, outcomeAt, writesUpTo } from "../story/facts.ts";
import { chapterOf, type Judgment, judge } from "../story/judge.ts";
import { answeredQuestion, openQuestion, outcomeOf } from "../story/prediction.ts";
import type { Scene } from "./scene.ts";

const place = byId("place", HTMLElement);
const intro = place.textContent ?? "";

/** What the visitor has predicted, by the text of the question. */
const guesses = new Map<string, number>();
let asked: Question | undefined;

/** Answers the question that is shown. */
export function choose(choice: number): void {
  if (asked !== undefined) guesses.set(asked.text, choice);
}

export function showTop(scene: Scene): void {
  const { run, at, isPlaying } = scene;
  const question = isPlaying ? undefined : openQuestion(run, at);
  const answered = isPlaying ? undefined : answeredQuestion(run, at);
  // A question that is asked again starts without a guess, since the visitor may skip it.
  if (question !== undefined && question.text !== asked?.text) guesses.delete(question.text);
  asked = question;
  const advice = isPlaying ? { label: "Skip ahead", aim: "" } : advise(run, at);
  const result = answered?.isSo(run.history) ? answered.result : undefined;
  const words = { ...judge(run, at), ...advice, ...(result && { headline: result }) };
  const {
    headline,
    reason,
    isTrouble = false,
    label,
    aim,
  } = question ? posed(question, words) : words;
  const outcome = answered && outcomeOf(answered, run, guesses.get(answered.text));
  showVerdict({ headline, reason: outcome ?? reason, isTrouble, step: { kind: "other", label } });
  byId("reason", HTMLElement).classList.toggle("outcome", outcome !== undefined);
  byId("step", HTMLElement).classList.toggle("asks", question !== undefined);
  setText(byId("aim", HTMLElement), aim);
  const choices = (question?.choices ?? []).map((text, k) =>
    make("button", { type: "button", "data-choice": `${k}` }, text),
  );
  setChildren(byId("choices", HTMLElement), choices);
  setText(place, chapterOf(run) ?? intro);
  showCounts(scene);
}

type Words = Judgment & Pick<Advice, "label" | "aim">;

/** A question takes the headline, unless that reports a loss. */
function posed({ text }: Question, words: Words): Words {
  const { isTrouble, label, aim } = words;
  if (isTrouble) return { ...words, aim: text, label: "Replay without a prediction" };
  return {
    headline: text,
    reason: aim,
    aim: `Next: ${label}. What do you predict?`,
    label: "Skip the question",
  };
}

function showCounts({ run: { history }, at }: Scene): void {
  const promised = writesUpTo(history, at).filter((write) => outcomeAt(write, at) === "ok");
  const losses = lossesAt(history, at);
  const lost = byId("lost", HTMLElement);
  setText(byId("acknowledged", HTMLElement), String(promised.length));
  setText(lost, String(losses.length));
  setText(byId("lost-title", HTMLElement), isOnlyStaleAt(history, at) ? "missed" : "lost");
  lost.classList.toggle("alarm", losses.length > 0);
}
