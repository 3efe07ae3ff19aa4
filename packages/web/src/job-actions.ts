/** What the buttons "Run now" and "Cancel" of a schedule do. */

import { keyLabel, toBytes } from "./bytes.ts";
import { byId, setText } from "./dom.ts";
import { post } from "./requests.ts";
import { sentence } from "./words.ts";

const dialog = byId("cancel-job", HTMLDialogElement);

/** Resolves with a sentence about the outcome, or with an empty one if the user has backed out. */
export async function actOnJob(action: string, name: string): Promise<string> {
  const label = keyLabel(toBytes(name));
  if (action === "cancel" && !(await confirmsCancel(label))) return "";
  const failure = await post(`/jobs/${action}`, JSON.stringify({ name }));
  if (failure !== undefined) return sentence(failure);
  return action === "run"
    ? `A process that has ${label} will run it.`
    : `The run of ${label} is canceled.`;
}

function confirmsCancel(label: string): Promise<boolean> {
  setText(byId("cancel-title", HTMLElement), `Cancel the run of ${label}?`);
  // The escape key closes the dialog without a value, and must not repeat the last answer.
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true });
  });
}
