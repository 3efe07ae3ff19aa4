/** The script of the picture. Whatever comes from the student's program is set as text. */

import { MARGIN_PX } from "@holdfast/playground/sketch";
import { Lanes } from "./lanes.ts";
import type { Picture } from "./picture.ts";

const PRINTS_SHOWN = 200;

const picture: Picture = JSON.parse(byId("data").textContent ?? "");
const { story, stops, spans } = picture;
const ids = [...new Array(picture.size).keys()];
/** The stop of each passage of the story. */
const marks = story.timeline.map(({ scene }) => stops.findIndex((stop) => stop.scene === scene));
const slider = byId("slider") as HTMLInputElement;
let cursor = marks.at(-1) ?? 0;
let lanes = drawLanes();

const KEYS: Readonly<Record<string, () => number>> = {
  ArrowLeft: () => cursor - 1,
  ArrowRight: () => cursor + 1,
  p: () => marks.findLast((stop) => stop < cursor) ?? 0,
  n: () => marks.find((stop) => stop > cursor) ?? stops.length,
  Home: () => 0,
  End: () => stops.length,
};

showStory();
moveTo(cursor);
slider.addEventListener("input", () => moveTo(lanes.stopAt(slider.valueAsNumber)));
byId("drawing").addEventListener("click", ({ clientX }) => {
  moveTo(lanes.stopAt(clientX - byId("lanes").getBoundingClientRect().left));
});
window.addEventListener("resize", () => {
  lanes = drawLanes();
  moveTo(cursor);
});
window.addEventListener("keydown", (event) => {
  const target = KEYS[event.key];
  if (target === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  moveTo(target());
});

function drawLanes(): Lanes {
  return new Lanes(byId("lanes"), picture, byId("drawing").clientWidth);
}

function showStory(): void {
  document.title = story.headline;
  byId("headline").textContent = story.headline;
  byId("findings").replaceChildren(...story.findings.map((text) => element("p", "", text)));
  byId("caveats").textContent = story.caveats.join(" ");
  for (const [k, { at, text, details = [] }] of story.timeline.entries()) {
    const words = element("span", "", text, element("code", "soft", details.join("\n")));
    const button = element(
      "button",
      "",
      element("span", "soft", timeText(at)),
      element("b", "", `${k + 1}`),
      words,
    );
    button.addEventListener("click", () => moveTo(marks[k] ?? 0));
    byId("timeline").append(element("li", "", button));
  }
}

function moveTo(target: number): void {
  cursor = Math.max(0, Math.min(stops.length - 1, target));
  const { at = 0, text = "", details = [] } = stops[cursor] ?? {};
  const [x, drawing] = [lanes.point(cursor), byId("drawing")];
  if (x < drawing.scrollLeft || x > drawing.scrollLeft + drawing.clientWidth) {
    drawing.scrollLeft = x - drawing.clientWidth / 2;
  }
  const [min, max] = [MARGIN_PX, drawing.scrollWidth - MARGIN_PX];
  Object.assign(slider, { min, max, value: x, ariaValueText: timeText(at) });
  slider.style.setProperty("--done", `${(100 * (x - min)) / (max - min)}%`);
  byId("time").textContent = `At ${timeText(at)}`;
  byId("event").replaceChildren(text, element("code", "soft", details.join("\n")));
  byId("names").replaceChildren(...ids.map(nameOf));
  const current = marks.findLastIndex((stop) => stop <= cursor);
  for (const [k, item] of [...byId("timeline").children].entries()) {
    item.setAttribute("aria-current", String(k === current));
  }
  showFields();
  showPrints();
}

function nameOf(id: number): HTMLElement {
  const role = spans.findLast(
    ({ on, term, start }) => on === id && term !== undefined && start <= cursor,
  );
  const state = `${role?.kind === "leader" ? "leads" : "in"} term ${role?.term ?? 0}`;
  return element("li", "", element("b", "", `S${id}`), element("span", "soft small", state));
}

function showFields(): void {
  // The servers start one after the other, but all have their first fields from the beginning.
  const past = stops.filter(({ scene, on }, k) => k <= cursor || scene === on);
  const names = new Set(stops.flatMap(({ fields }) => Object.keys(fields)));
  const rows = [...names].map((name) => {
    const cells = ids.map((id) => {
      const stop = past.findLast(({ on, fields }) => on === id && Object.hasOwn(fields, name));
      return element("td", stop === stops[cursor] ? "changed" : "", stop?.fields[name] ?? "");
    });
    return element("tr", "", element("th", "soft", name), ...cells);
  });
  const heads = ["field", ...ids.map((id) => `S${id}`)].map((text) => element("th", "", text));
  byId("state").replaceChildren(element("tr", "", ...heads), ...rows);
}

function showPrints(): void {
  const lines = stops
    .slice(0, cursor + 1)
    .flatMap(({ at, on, prints }) =>
      prints.map((line) => `${timeText(at).padStart(8)}  S${on}  ${line}`),
    );
  const box = byId("prints");
  box.textContent =
    lines.slice(-PRINTS_SHOWN).join("\n") || "Your code has printed nothing so far.";
  box.scrollTop = box.scrollHeight;
}

function timeText(at: number): string {
  return `${Math.round(at)} ms`;
}

function element(
  tag: string,
  className: string,
  ...children: (HTMLElement | string)[]
): HTMLElement {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children);
  return made;
}

function byId(id: string): HTMLElement {
  return document.getElementById(id) as HTMLElement;
}
