/** Puts the heads and rows of a `Table` into an element. */

import { make, setChildren, setVariable } from "./dom.ts";
import type { ActionCell, Bar, Cell, StripCell, Table } from "./table.ts";

/** A table has up to 4,000 bars, and few of them change from one refresh to the next. */
const strips = new WeakMap<readonly Bar[], HTMLElement>();

export function fillTable(element: HTMLTableElement, { heads, rows }: Table): void {
  const focused = element.contains(document.activeElement) ? document.activeElement : null;
  const head = element.createTHead();
  const titles = rows.length === 0 ? [] : heads;
  setChildren(
    head.rows[0] ?? head.insertRow(),
    titles.map(([title, width]) =>
      make("th", { scope: "col", class: width, "data-width": width }, title),
    ),
  );
  const body = element.tBodies[0] ?? element.createTBody();
  for (const [k, cells] of rows.entries()) {
    const made = cells.map(cellOf);
    // On a narrow screen, the styles lay out each cell by the width of its column.
    for (const [nth, cell] of made.entries()) cell.dataset["width"] = heads[nth]?.[1];
    if (made.length === 1) made[0]?.setAttribute("colspan", String(heads.length));
    setChildren(body.rows[k] ?? body.insertRow(), made);
  }
  while (body.rows.length > rows.length) body.deleteRow(-1);
  if (focused instanceof HTMLElement && !focused.isConnected) refocus(element, focused.dataset);
}

export function barOf({ kind, height, isOld, title }: Bar): HTMLElement {
  const bar = make("i", { class: isOld ? `${kind} old` : kind, title });
  setVariable(bar, "--height", height.toFixed(2));
  return bar;
}

/** Every run replaces the cells of its schedule, which must not throw a keyboard user out. */
function refocus(table: HTMLTableElement, { job, action, dueAt }: DOMStringMap): void {
  const twin = { pause: "resume", resume: "pause" }[action ?? ""];
  const same = [...table.querySelectorAll<HTMLElement>("[data-job]")].find(
    ({ dataset: one }) =>
      one["job"] === job && one["dueAt"] === dueAt && [action, twin].includes(one["action"]),
  );
  same?.focus({ preventScroll: true });
}

function stripOf({ job, bars }: StripCell): HTMLElement {
  const known = strips.get(bars);
  if (known !== undefined) return known;
  const failures = bars.filter(({ kind }) => kind === "failed").length;
  const label = failures > 0 ? `History, ${failures} failed` : "History";
  const target = { "data-job": job, "data-action": "history", "aria-label": label };
  const strip = make("button", { type: "button", class: "bars", ...target }, ...bars.map(barOf));
  const cell = make("td", { class: "runs" }, strip);
  strips.set(bars, cell);
  return cell;
}

function actionsOf({ job, buttons }: ActionCell): HTMLElement {
  const made = buttons.map(({ action, label, isDisabled = false, dueAt, title }) => {
    const target = { "data-job": job, "data-action": action };
    const button = make("button", { type: "button", ...target, ...(title && { title }) }, label);
    if (dueAt !== undefined) button.dataset["dueAt"] = String(dueAt);
    button.disabled = isDisabled;
    return button;
  });
  return make("td", { class: "actions" }, ...made);
}

function cellOf(cell: Cell): HTMLElement {
  if (typeof cell === "string") return make("td", {}, cell);
  if ("job" in cell) return "bars" in cell ? stripOf(cell) : actionsOf(cell);
  if ("text" in cell) {
    const usual = cell.isMarked ? "marked" : "";
    const text = make("div", { class: cell.isTrouble ? "alarm" : usual }, cell.text);
    return make("td", {}, text, make("div", { class: "small soft" }, cell.detail));
  }
  const { label, note: more = "", alarm, key = "", prefix = "" } = cell;
  const target = { "data-key": key, "data-prefix": prefix };
  const name =
    key === "" && prefix === ""
      ? make("span", { title: label }, label)
      : make("button", { type: "button", title: label, ...target }, label);
  const below = alarm === undefined ? [] : [make("div", { class: "small alarm" }, alarm)];
  return make("td", { class: "key" }, name, make("span", { class: "soft" }, more), ...below);
}
