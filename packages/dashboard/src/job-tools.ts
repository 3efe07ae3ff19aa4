/** The bar above the table of schedules: the search, the filter, the pages and the buttons. */

import type { ScheduleList, ScheduleQuery } from "@holdfast/server";
import { byId, setDisabled, setText } from "./dom.ts";
import { OpenFailures } from "./open-failures.ts";
import { formatCount } from "./words.ts";

const bar = byId("job-tools", HTMLElement);
const search = byId("job-search", HTMLInputElement);
const filter = byId("job-filter", HTMLInputElement);
const attention = byId("job-attention", HTMLElement);
const range = byId("job-range", HTMLElement);
const previous = byId("job-previous", HTMLButtonElement);
const next = byId("job-next", HTMLButtonElement);

/** A member answers with at most this many schedules. */
const PAGE_ROWS = 100;
/** A member reads all schedules for each search, so the page waits for a break in the typing. */
const TYPING_MS = 200;

export class JobTools {
  readonly #failures: OpenFailures;
  #offset = 0;

  /** `onChange` is called when the user has changed the query, or dismissed failures. */
  constructor(onChange: () => void) {
    this.#failures = new OpenFailures(() => search.value.trim(), onChange);
    const kept = new URLSearchParams(location.hash.slice(1));
    search.value = kept.get("search") ?? "";
    filter.checked = kept.has("attention");
    const moveTo = (offset: number): void => {
      this.#offset = Math.max(0, offset);
      keepInAddress();
      onChange();
    };
    let typing: ReturnType<typeof setTimeout> | undefined;
    search.addEventListener("input", () => {
      clearTimeout(typing);
      typing = setTimeout(() => moveTo(0), TYPING_MS);
    });
    filter.addEventListener("change", () => moveTo(0));
    previous.addEventListener("click", () => moveTo(this.#offset - PAGE_ROWS));
    next.addEventListener("click", () => moveTo(this.#offset + PAGE_ROWS));
  }

  get query(): ScheduleQuery {
    return { search: search.value.trim(), needsAttention: filter.checked, offset: this.#offset };
  }

  setOpen(isOpen: boolean): void {
    bar.hidden = !isOpen;
  }

  /** `list` is the answer to `query`. It is undefined if the member can't search. */
  show(list: ScheduleList | undefined): void {
    const { offset = 0, matches = 0, first = [], attentionCount = 0 } = list ?? {};
    // The member moves an offset that is beyond the last match back to the last page.
    this.#offset = offset;
    search.disabled = list === undefined;
    filter.disabled = list === undefined;
    setText(attention, list === undefined ? "" : `(${formatCount(attentionCount)})`);
    const [from, to] = [offset + 1, offset + first.length].map(formatCount);
    setText(range, matches === 0 ? "" : `${from}–${to} of ${formatCount(matches)}`);
    setDisabled(previous, offset === 0);
    setDisabled(next, offset + PAGE_ROWS >= matches);
    this.#failures.show(list?.openFailures ?? 0);
  }
}

/** Puts the search and the filter into the address, where a reload finds them. */
function keepInAddress(): void {
  const kept = new URLSearchParams();
  if (search.value.trim() !== "") kept.set("search", search.value.trim());
  if (filter.checked) kept.set("attention", "yes");
  const url = new URL(location.href);
  url.hash = String(kept);
  history.replaceState(null, "", url);
}
