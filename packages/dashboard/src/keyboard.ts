/** Shortcuts of single keys. They rest while the user types or a dialog is open. */

import { byId } from "./dom.ts";
import { currentRows } from "./rows-view.ts";

/** Button of a server's row, by key. */
const BUTTONS: Readonly<Record<string, number>> = { k: 0, p: 1, c: 2 };

export interface KeyActions {
  readonly save: () => Promise<void>;
  readonly search: () => void;
}

export function listenToKeys({ save, search }: KeyActions): void {
  const shortcuts = byId("shortcuts", HTMLDialogElement);
  byId("help", HTMLButtonElement).addEventListener("click", () => shortcuts.showModal());
  byId("value", HTMLTextAreaElement).addEventListener("keydown", (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) void save();
  });
  document.addEventListener("keydown", (event) => {
    const target = event.target instanceof Element ? event.target : document.body;
    if (event.ctrlKey || event.metaKey || event.altKey || hasOpenDialog()) return;
    if (target.matches("input, textarea")) return;
    const action = actionOf(event.key, target);
    if (event.key === "/") search();
    else if (event.key === "?") shortcuts.showModal();
    else if (action !== undefined) action();
    else return;
    event.preventDefault();
  });
}

function hasOpenDialog(): boolean {
  return document.querySelector("dialog[open]") !== null;
}

function actionOf(key: string, target: Element): (() => void) | undefined {
  const rows = currentRows();
  const row = rows[Number(key) - 1];
  if (row !== undefined) return () => row.element.focus();
  const button = rows.find(({ element }) => element.contains(target))?.buttons[BUTTONS[key] ?? -1];
  return button && (() => button.click());
}
