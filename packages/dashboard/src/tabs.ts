/** The tabs above keys, locks and the other data. */

import { byId, setAttribute } from "./dom.ts";

const list = byId("tabs", HTMLElement);
const tabs: readonly HTMLElement[] = [...list.querySelectorAll<HTMLElement>('[role="tab"]')];

/** Where keys lead to from the tab at `at`. Others do nothing. */
const MOVES: Readonly<Record<string, (at: number) => number>> = {
  ArrowLeft: (at) => (at + tabs.length - 1) % tabs.length,
  ArrowRight: (at) => (at + 1) % tabs.length,
  Home: () => 0,
  End: () => tabs.length - 1,
};

/** Calls `open` with the name of each tab that the user opens. */
export function listenToTabs(open: (name: string) => void): void {
  list.addEventListener("click", ({ target }) => {
    const tab = tabs.find((one) => one.contains(target as Node));
    if (tab !== undefined) open(tab.dataset["tab"] ?? "");
  });
  list.addEventListener("keydown", (event) => {
    const move = MOVES[event.key];
    const tab = move && tabs[move(tabs.indexOf(event.target as HTMLElement))];
    if (tab === undefined) return;
    event.preventDefault();
    tab.focus();
    open(tab.dataset["tab"] ?? "");
  });
}

/** Marks the open tab. Only that one is reached with the tab key. */
export function markTab(name: string): void {
  for (const tab of tabs) {
    const isOpen = tab.dataset["tab"] === name;
    setAttribute(tab, "aria-selected", String(isOpen));
    tab.tabIndex = isOpen ? 0 : -1;
  }
}
