/** Shows the verdict, the next step and the counters, and tells trouble in the browser's tab. */

import { byId, make, setAttribute, setText } from "./dom.ts";
import type { PageState } from "./state.ts";
import type { OtherStep, Step, Verdict } from "./verdict.ts";
import { counted, formatCount } from "./words.ts";

const headline = byId("headline", HTMLHeadingElement);
const reason = byId("reason", HTMLParagraphElement);
const next = byId("next", HTMLButtonElement);
const icon = byId("icon", HTMLLinkElement);
const place = byId("place", HTMLElement);
const acknowledged = byId("acknowledged", HTMLElement);
const lost = byId("lost", HTMLElement);

export function showVerdict(verdict: Verdict<Step | OtherStep>): void {
  if (headline.textContent !== verdict.headline) {
    // Small screens break the line between sentences first.
    const parts = verdict.headline.split(/(?<=[.:] )/);
    headline.replaceChildren(...parts.map((part) => make("span", {}, part)));
  }
  headline.classList.toggle("alarm", verdict.isTrouble === true);
  setText(reason, verdict.reason);
  const { step } = verdict;
  // It keeps its place while it's hidden.
  next.classList.toggle("absent", step === undefined);
  next.classList.toggle("command", step?.kind === "command");
  if (step !== undefined) setText(next, step.kind === "command" ? step.text : step.label);
  next.title = step?.kind === "command" ? "Copy this command" : "";
  showTab(verdict);
}

/** Three bars like the logs on the page. In trouble they are red and one is short. */
function showTab({ headline: text, isTrouble }: Verdict<unknown>): void {
  const title = `${isTrouble ? "Trouble: " : ""}${text}`;
  if (document.title !== title) document.title = title;
  const bars = `m1 2h14v3H1zm0 4.5h14v3H1zm0 4.5h${isTrouble ? 5 : 14}v3H1z`;
  const color = isTrouble ? "#d92d20" : "#4a8ad0";
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><path fill="${color}" d="${bars}"/></svg>`;
  setAttribute(icon, "href", `data:image/svg+xml,${encodeURIComponent(svg)}`);
}

export function showCounters({ cluster }: PageState): void {
  if (cluster === undefined) return;
  const size = cluster.servers.length;
  const where = cluster.hasControls ? " on this machine" : "";
  setText(place, `${counted(size, "member", "members")}${where}`);
  setText(acknowledged, formatCount(cluster.test?.acknowledged ?? 0));
  setText(lost, formatCount(cluster.test?.lost ?? 0));
  lost.classList.toggle("alarm", (cluster.test?.lost ?? 0) > 0);
}
