/**
 * The buttons "Retry all" and "Dismiss all". The member does the retries, and goes on for as long
 * as the request stays open. So the page stops them by ending the request.
 */

import type { BacklogSummary, RetryProgress } from "@holdfast/server";
import { keyLabel, toBytes } from "./bytes.ts";
import { byId, setDisabled, setText } from "./dom.ts";
import { askAboutJob, DISMISSAL } from "./job-actions.ts";
import { tell } from "./notice.ts";
import { confirms } from "./question.ts";
import { explained } from "./requests.ts";
import { onRecovery } from "./staleness.ts";
import { counted, formatCount, formatDate } from "./words.ts";

const retryButton = byId("retry-all", HTMLButtonElement);
const dismissButton = byId("dismiss-all", HTMLButtonElement);
const status = byId("retry-status", HTMLElement);

const REST = 'Retries that were asked for still run. "Retry all" continues with the rest.';
const CONSEQUENCES = {
  Retry:
    "Each runs once more for its own due time, oldest first and at most 20 at a time. That " +
    'includes runs that you have made up for with "Run now".',
  Dismiss: DISMISSAL,
};

/** The failures that the user has agreed to act on. */
interface Selection {
  readonly search: string;
  readonly endedUntil: number;
}

export class OpenFailures {
  /** Set while the member is retrying. */
  #request: AbortController | undefined;
  /** A count, a question or a dismissal is in progress. */
  #isBusy = false;
  #count = 0;
  /** Set while the status is about an interruption: the same words, without its cause. */
  #afterRecovery: string | undefined;

  /** `search` returns the text that the names of the schedules must contain. */
  constructor(search: () => string, changed: () => void) {
    retryButton.addEventListener("click", ({ detail }) => {
      if (detail > 1) return;
      if (this.#request === undefined) void this.#retry(search());
      else this.#request.abort();
    });
    dismissButton.addEventListener("click", () => void this.#dismiss(search()).then(changed));
    onRecovery(() => {
      if (this.#afterRecovery !== undefined) setText(status, this.#afterRecovery);
    });
  }

  /** Takes the number of open failures in the schedules that match the search. */
  show(count: number = this.#count): void {
    this.#count = count;
    const isRetrying = this.#request !== undefined;
    const number = count > 0 ? ` (${formatCount(count)})` : "";
    setText(retryButton, isRetrying ? "Stop retrying" : `Retry all${number}`);
    setDisabled(retryButton, !isRetrying && count === 0);
    setDisabled(dismissButton, isRetrying || count === 0);
    if (count === 0 && this.#afterRecovery !== undefined) this.#report("");
  }

  async #retry(search: string): Promise<void> {
    const selection = await this.#select("Retry", search);
    if (selection === undefined) return;
    this.#request = new AbortController();
    this.#report("");
    this.show();
    const { signal } = this.#request;
    const { tally, cause } = await follow(selection, signal);
    this.#request = undefined;
    if (cause === undefined) this.#report(tally);
    else if (signal.aborted) this.#report(`Stopped. ${tally} ${REST}`);
    else {
      const text = `The retries were interrupted. ${tally && `Until then, ${tally}`}`;
      this.#report(`${text} ${cause} Use "Retry all" again in a moment.`, `${text} ${REST}`);
    }
    this.show();
  }

  async #dismiss(search: string): Promise<void> {
    const selection = await this.#select("Dismiss", search);
    if (selection === undefined) return;
    this.#report("");
    this.#isBusy = true;
    const answer = await askAboutJob<{ readonly count: number }>("dismiss-all", selection);
    this.#isBusy = false;
    if (typeof answer === "string") return tell(answer);
    tell(`Dismissed ${counted(answer.count, "failure", "failures")}.`);
  }

  /** Counts the failures and asks. Resolves with undefined unless the user goes ahead. */
  async #select(verb: keyof typeof CONSEQUENCES, search: string): Promise<Selection | undefined> {
    if (this.#isBusy) return undefined;
    this.#isBusy = true;
    const summary = await askAboutJob<BacklogSummary>("failures", { search });
    if (typeof summary === "string") tell(summary);
    const isWanted = typeof summary !== "string" && (await confirmsAll(verb, summary, search));
    this.#isBusy = false;
    // Runs that have failed since the count weren't part of the question.
    return isWanted ? { search, endedUntil: summary.newestEndedAt } : undefined;
  }

  #report(text: string, afterRecovery?: string): void {
    this.#afterRecovery = afterRecovery;
    setText(status, text);
  }
}

function confirmsAll(
  verb: keyof typeof CONSEQUENCES,
  { count, schedules, oldestDueAt }: BacklogSummary,
  search: string,
): Promise<boolean> {
  const which = search === "" ? "" : " that the search has found";
  const where = `${count === 1 ? "It is" : "They are"} in ${counted(schedules, "schedule", "schedules")}`;
  return confirms({
    title: `${verb} ${counted(count, "failed run", "failed runs")}?`,
    text: `${where}${which}. The oldest was due on ${formatDate(oldestDueAt)}. ${CONSEQUENCES[verb]}`,
    no: "Leave them",
    yes: `${verb} all`,
  });
}

/** Shows the progress of the retries. Resolves with how far they got, and why if not to the end. */
async function follow(
  selection: Selection,
  signal: AbortSignal,
): Promise<{ readonly tally: string; readonly cause?: string }> {
  let tally = "";
  try {
    const init = { method: "POST", body: JSON.stringify(selection), signal };
    for await (const line of linesOf(await fetch("jobs/retry-all", init))) {
      const report: RetryProgress | { readonly message: string } = JSON.parse(line);
      if ("message" in report) return { tally, cause: explained(report.message) };
      tally = tallyOf(report);
      if (report.isDone) return { tally: `${tally}${skippedText(report)}` };
      setText(status, `Retrying: ${tally} Keep this page open.`);
    }
  } catch {
    // The user has stopped the request, or the member has gone away.
  }
  return { tally, cause: "The connection to the member has ended." };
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
