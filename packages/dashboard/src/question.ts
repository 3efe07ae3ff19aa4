/** Asks the user before an action that can't be undone. */

import { byId, setText } from "./dom.ts";

const dialog = byId("question", HTMLDialogElement);

export interface Question {
  readonly title: string;
  /** What the action would do. */
  readonly text: string;
  /** The label of the button that backs out. This button has the focus. */
  readonly no: string;
  /** The label of the button that goes ahead. */
  readonly yes: string;
}

let lastAnswer: Promise<boolean> = Promise.resolve(false);

/** Resolves with whether the user goes ahead. Questions take turns, so each has its own answer. */
export function confirms(question: Question): Promise<boolean> {
  lastAnswer = lastAnswer.then(() => ask(question));
  return lastAnswer;
}

function ask(question: Question): Promise<boolean> {
  for (const part of ["title", "text", "no", "yes"] as const)
    setText(byId(`question-${part}`, HTMLElement), question[part]);
  // The escape key closes the dialog without a value, and must not repeat the last answer.
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true });
  });
}
