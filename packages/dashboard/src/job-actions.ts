/** What the buttons of a schedule do. */

import { keyLabel, toBytes } from "./bytes.ts";
import { confirms } from "./question.ts";
import { fetchJson, LONG_WAIT_MS } from "./requests.ts";
import type { JobButton } from "./table.ts";
import { formatDate } from "./words.ts";

/** What dismissing does, for the questions before it. */
export const DISMISSAL: string =
  "A dismissed run no longer counts as an open failure, and " +
  '"Retry all" leaves it out. You can still retry it in the history.';

export interface JobRequest {
  readonly name: string;
  readonly dueAt?: number | undefined;
}

interface JobAnswer {
  readonly dueAt?: number;
  readonly hasRun?: boolean;
}

/** Resolves with a sentence about the outcome, or with an empty one if the user has backed out. */
export async function actOnJob(action: JobButton["action"], request: JobRequest): Promise<string> {
  const label = keyLabel(toBytes(request.name));
  if (action === "cancel" && !(await confirmsCancel(label))) return "";
  const run = `run for ${formatDate(request.dueAt ?? 0)}`;
  if (action === "dismiss" && !(await confirmsDismissal(run))) return "";
  const answer = await askAboutJob<JobAnswer>(action, request);
  if (typeof answer === "string") return answer;
  const goesOn = answer.hasRun
    ? " Its task may finish, but a further attempt waits. Cancel ends the run."
    : "";
  return {
    run: `A process that has ${label} will run it.`,
    retry: `The run for ${formatDate(answer.dueAt ?? 0)} will be repeated.`,
    dismiss: `The ${run} is dismissed.`,
    cancel: `The run of ${label} is canceled.`,
    pause: `The job ${label} is paused.${goesOn}`,
    resume: `The job ${label} is resumed.`,
  }[action];
}

/** A failure is a sentence for people. */
export async function askAboutJob<T extends object>(
  call: JobButton["action"] | "history" | "failures" | "dismiss-all",
  request: JobRequest | { readonly search: string },
): Promise<T | string> {
  const isWrite = call !== "history" && call !== "failures";
  return await fetchJson<T>(`jobs/${call}`, { fields: request, isWrite, waitMs: LONG_WAIT_MS });
}

function confirmsCancel(label: string): Promise<boolean> {
  return confirms({
    title: `Cancel the run of ${label}?`,
    text:
      "Its signal fires, and it loses its lock at once. A task that ignores its signal keeps " +
      "working, so it may overlap with the next run.",
    no: "Keep it running",
    yes: "Cancel the run",
  });
}

function confirmsDismissal(run: string): Promise<boolean> {
  return confirms({
    title: `Dismiss the ${run}?`,
    text: DISMISSAL,
    no: "Leave it",
    yes: "Dismiss",
  });
}
