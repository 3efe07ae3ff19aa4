/** Puts the heads and rows of a `Table` into an element. */

import { make, setChildren } from "./dom.ts";
import type { ActionCell, Cell, Table } from "./table.ts";

export function fillTable(element: HTMLTableElement, { heads, rows }: Table): void {
  const head = element.createTHead();
  const titles = rows.length === 0 ? [] : heads;
  setChildren(
    head.rows[0] ?? head.insertRow(),
    titles.map(([title, width]) => make("th", { scope: "col", class: width }, title)),
  );
  const body = element.tBodies[0] ?? element.createTBody();
  for (const [k, cells] of rows.entries()) {
    const made = cells.map(cellOf);
    if (made.length === 1) made[0]?.setAttribute("colspan", String(heads.length));
    setChildren(body.rows[k] ?? body.insertRow(), made);
  }
  while (body.rows.length > rows.length) body.deleteRow(-1);
}

function actionsOf({ job, canCancel }: ActionCell): HTMLElement {
  const button = (action: string, label: string): HTMLButtonElement =>
    make("button", { type: "button", "data-job": job, "data-action": action }, label);
  const cancel = button("cancel", "Cancel");
  cancel.disabled = !canCancel;
  return make("td", { class: "actions" }, button("run", "Run now"), cancel);
}

function cellOf(cell: Cell): HTMLElement {
  if (typeof cell === "string") return make("td", {}, cell);
  if ("job" in cell) return actionsOf(cell);
  if ("text" in cell) {
    const text = make("div", { class: cell.isTrouble ? "alarm" : "" }, cell.text);
    return make("td", {}, text, make("div", { class: "small soft" }, cell.detail));
  }
  const { label, note: more = "", key = "", prefix = "" } = cell;
  const target = { "data-key": key, "data-prefix": prefix };
  const name =
    key === "" && prefix === ""
      ? make("span", { title: label }, label)
      : make("button", { type: "button", title: label, ...target }, label);
  return make("td", { class: "key" }, name, make("span", { class: "soft" }, more));
}
