/** The state of the application's machine and its timers, in the Machine tab. */

import type { MachineState } from "@holdfast/server";
import { timerTable } from "./data-tables.ts";
import { byId, make, setChildren, setText, setVariable } from "./dom.ts";
import { linesOf, type StateLine } from "./state-lines.ts";
import { fillTable } from "./table-cells.ts";
import { formatCount } from "./words.ts";

const section = byId("machine", HTMLElement);
const source = byId("state-source", HTMLElement);
const tree = byId("state", HTMLElement);
const timerSection = byId("timer-section", HTMLElement);
const timerCount = byId("timer-count", HTMLElement);
const timerRows = byId("timers", HTMLTableElement);
const timerNote = byId("timer-note", HTMLElement);

export class MachineView {
  /** Paths of the lines that the user has unfolded. */
  readonly #open = new Set<string>();
  #shown: MachineState | string | undefined;

  constructor() {
    tree.addEventListener("click", ({ target }) => {
      const button = target instanceof Element ? target.closest("button") : null;
      const path = button?.getAttribute("data-path");
      if (!path) return;
      if (!this.#open.delete(path)) this.#open.add(path);
      this.show(this.#shown);
    });
  }

  /** A text says why there is no state. Undefined hides the section. */
  show(machine: MachineState | string | undefined): void {
    this.#shown = machine;
    section.hidden = machine === undefined;
    timerSection.hidden = typeof machine !== "object";
    if (typeof machine !== "object") {
      setText(source, machine ?? "");
      tree.replaceChildren();
      return;
    }
    setText(source, `on member ${machine.id}, at entry ${formatCount(machine.applied)}`);
    const lines = linesOf(machine.state, this.#open);
    for (const [k, line] of lines.entries()) showLine(k, line);
    while (tree.children.length > lines.length) tree.lastElementChild?.remove();
    const timers = timerTable(machine);
    setText(timerCount, timers.count);
    setText(timerNote, timers.note);
    fillTable(timerRows, timers);
  }
}

function showLine(k: number, { depth, name, text, path, isOpen }: StateLine): void {
  const item = (tree.children[k] as HTMLElement | undefined) ?? tree.appendChild(make("li"));
  setVariable(item, "--depth", String(depth));
  const label =
    path === undefined
      ? make("span", {}, name)
      : make("button", { type: "button", "data-path": path, "aria-expanded": `${isOpen}` }, name);
  // A button that is replaced would lose the focus.
  const old = item.firstElementChild;
  if (path !== undefined && old?.getAttribute("data-path") === path) {
    old.setAttribute("aria-expanded", `${isOpen}`);
  }
  const isWhole = name !== "" && path === undefined;
  setChildren(item, [label, make("span", { class: isWhole ? "" : "soft cut" }, text)]);
}
