/**
 * The button "Retry all". The member does the work, and goes on for as long as the request stays
 * open. So the page stops it by ending the request.
 */

import type { BacklogSummary, RetryProgress } from "@holdfast/server";
import { keyLabel, toBytes } from "./bytes.ts";
import { byId, setDisabled, setText } from "./dom.ts";
import { askAboutJob } from "./job-actions.ts";
import { confirms } from "./question.ts";
import { counted, formatCount, formatDate, sentence } from "./words.ts";

const button = byId("retry-all", HTMLButtonElement);
const status = byId("retry-status", HTMLElement);

const STOPPED = 'Retries that were asked for still run. "Retry all" continues with the rest.';

export class RetryAll {
  /** Set while the member is retrying. */
  #request: AbortController | undefined;
  #isCounting = false;
  #openFailures = 0;

  /** `search` returns the text that the names of the schedules must contain. */
  constructor(search: () => string) {
    button.addEventListener("click", ({ detail }) => {
      if (detail > 1) return;
      if (this.#request === undefined) void this.#begin(search());
      else this.#request.abort();
    });
  }

  /** Takes the number of open failures in the schedules that match the search. */
  show(openFailures: number = this.#openFailures): void {
    this.#openFailures = openFailures;
    const isRetrying = this.#request !== undefined;
    const count = openFailures > 0 ? ` (${formatCount(openFailures)})` : "";
    setText(button, isRetrying ? "Stop retrying" : `Retry all${count}`);
    setDisabled(button, !isRetrying && openFailures === 0);
  }

  async #begin(search: string): Promise<void> {
    if (this.#isCounting) return;
    this.#isCounting = true;
    const summary = await askAboutJob<BacklogSummary>("failures", { search });
    this.#isCounting = false;
    if (typeof summary === "string") return setText(status, summary);
    if (!(await confirmsRetries(summary, search))) return;
    this.#request = new AbortController();
    this.show();
    // Runs that have failed since the count weren't part of the question.
    const body = JSON.stringify({ search, endedUntil: summary.newestEndedAt });
    setText(status, await follow({ method: "POST", body, signal: this.#request.signal }));
    this.#request = undefined;
    this.show();
  }
}

function confirmsRetries(summary: BacklogSummary, search: string): Promise<boolean> {
  const { count, schedules, oldestDueAt } = summary;
  const which = search === "" ? "" : " that the search has found";
  const where = `${count === 1 ? "It is" : "They are"} in ${counted(schedules, "schedule", "schedules")}`;
  return confirms({
    title: `Retry ${counted(count, "failed run", "failed runs")}?`,
    text:
      `${where}${which}. The oldest was due on ${formatDate(oldestDueAt)}. ` +
      "Each runs once more for its own due time, oldest first and at most 20 at a time. That " +
      'includes runs that you have made up for with "Run now".',
    no: "Leave them",
    yes: "Retry all",
  });
}

/** Shows the progress of the request, and resolves with sentences about its end. */
async function follow(init: RequestInit): Promise<string> {
  let tally = "";
  try {
    for await (const line of linesOf(await fetch("jobs/retry-all", init))) {
      const report: RetryProgress | { readonly message: string } = JSON.parse(line);
      if ("message" in report) return `${tally} ${sentence(report.message)}`;
      tally = tallyOf(report);
      if (report.isDone) return `${tally}${skippedText(report)}`;
      setText(status, `Retrying: ${tally} Keep this page open.`);
    }
  } catch {
    // The user has stopped the request, or the member has gone away.
  }
  return `Stopped. ${tally} ${STOPPED}`;
}

async function* linesOf({ body }: Response): AsyncGenerator<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    const lines = (rest + read.value).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
  if (rest !== "") yield rest;
}

function tallyOf({ count, succeeded, failed }: RetryProgress): string {
  const again = failed > 0 ? `, ${formatCount(failed)} failed again` : "";
  return `${formatCount(succeeded)} of ${formatCount(count)} succeeded${again}.`;
}

function skippedText({ skipped, skippedSchedules }: RetryProgress): string {
  if (skipped === 0) return "";
  const names = skippedSchedules.map((name) => keyLabel(toBytes(name))).join(", ");
  return ` Skipped ${formatCount(skipped)}, because no process began the retries of ${names}.`;
}
