/** Shows the logs of a run side by side, at the moments that the paper's Figure 8 shows. */

import { byId, make, setChildren } from "@holdfast/dashboard/dom";
import { isLeading } from "../story/facts.ts";
import { type Panel, panelsOf } from "../story/panels.ts";
import { cellAt, logInWords } from "./logs-view.ts";
import type { Scene } from "./scene.ts";

const INDEXES = [1, 2, 3];

const section = byId("figure", HTMLElement);
const list = byId("panels", HTMLOListElement);

export function showFigure({ run, seen }: Scene): void {
  const panels = panelsOf(run).filter(({ at }) => at <= seen);
  section.hidden = panels.length === 0;
  setChildren(list, panels.map(itemOf));
}

function itemOf({ name, at, states }: Panel): HTMLElement {
  // A leader that has been replaced may not know it yet.
  const term = Math.max(...states.map((state) => state.term));
  const rows = states.flatMap((state) => [
    make("span", { class: isLeading(state) && state.term === term ? "leader" : "" }, `${state.id}`),
    ...INDEXES.map((index) => cellAt(state, index)),
  ]);
  const logs = states.map((state) => `Member ${state.id}: ${logInWords(state)}`);
  const attributes = {
    type: "button",
    "data-at": `${at}`,
    "aria-label": `(${name}) ${logs.join(". ")}`,
  };
  const head = INDEXES.map((index) => make("span", { class: "soft" }, `${index}`));
  return make("li", {}, make("button", attributes, make("b", {}, `(${name})`), ...head, ...rows));
}
