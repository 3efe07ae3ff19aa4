/** The list of the leases that were lost lately. It is below the tables, whichever one is open. */

import type { WorkProblem } from "@holdfast/server";
import { byId, make, setChildren, setText } from "./dom.ts";
import { counted } from "./words.ts";

const section = byId("losses", HTMLElement);
const title = byId("losses-title", HTMLElement);
const list = byId("loss-list", HTMLElement);

/** A member reports at most this many. */
const LOSSES_MAX = 100;

export function showLosses(problems: readonly WorkProblem[]): void {
  const losses = problems.filter(({ state }) => state === "lost");
  const count = counted(losses.length, "lease was", "leases were");
  section.hidden = losses.length === 0;
  setText(title, `${losses.length < LOSSES_MAX ? "" : "At least "}${count} lost lately`);
  setChildren(
    list,
    losses.map(({ text }) => make("li", {}, text)),
  );
}
