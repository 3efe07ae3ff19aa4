/** Marks the open tab at its top while its data can't be refreshed. */

import { byId, setText } from "./dom.ts";
import { formatClock } from "./words.ts";

const section = byId("data", HTMLElement);
const mark = byId("stale", HTMLElement);
const listeners: (() => void)[] = [];
/** When a tab last got its data, in ms since 1970. */
let freshAt = Date.now();

export function markStale(): void {
  section.classList.add("stale");
  setText(mark, `Stale since ${formatClock(freshAt)}. Trying again.`);
}

export function markFresh(): void {
  freshAt = Date.now();
  if (!section.classList.contains("stale")) return;
  section.classList.remove("stale");
  setText(mark, "");
  for (const listener of listeners) listener();
}

/** Calls `listener` whenever data arrives again, so that it can take back words about an outage. */
export function onRecovery(listener: () => void): void {
  listeners.push(listener);
}
