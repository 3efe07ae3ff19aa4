/** Shows one of the tables of `data-tables.ts`. */

import type { StorePage } from "@holdfast/server/internal";
import { type Cell, NOTHING, type Table, type TableName, tableOf } from "./data-tables.ts";
import { byId, make, setAttribute, setChildren, setText } from "./dom.ts";
import { sentence } from "./words.ts";

const panel = byId("table-panel", HTMLElement);
const intro = byId("table-intro", HTMLElement);
const heads = byId("heads", HTMLTableRowElement);
const body = byId("lines", HTMLTableSectionElement);
const note = byId("table-note", HTMLElement);
const total = byId("table-count", HTMLElement);

const WAIT_MS = 5000;

export class TableView {
  #name: TableName | undefined;
  #isAsking = false;

  /** `open` is called with a key that the user chose, `find` with a prefix. */
  constructor(open: (key: string) => void, find: (prefix: string) => void) {
    body.addEventListener("click", ({ target }) => {
      const button = target instanceof Element ? target.closest("button") : null;
      const key = button?.getAttribute("data-key");
      const prefix = button?.getAttribute("data-prefix");
      if (key) open(key);
      else if (prefix) find(prefix);
    });
  }

  /** Shows another table, or none. */
  async open(name: TableName | undefined): Promise<void> {
    if (name === this.#name) return;
    this.#name = name;
    panel.hidden = name === undefined;
    show(NOTHING);
    if (name === undefined) return;
    setAttribute(panel, "aria-labelledby", `tab-${name}`);
    await this.refresh();
  }

  /** Does nothing while no table is open. */
  async refresh(): Promise<void> {
    if (this.#name === undefined || this.#isAsking) return;
    this.#isAsking = true;
    const data = await fetchStore();
    this.#isAsking = false;
    // Meanwhile the user may have opened another one.
    if (this.#name === undefined) return;
    if (typeof data === "string") setText(note, data);
    else show(tableOf(this.#name, data));
  }
}

/** A failure is a sentence for people. */
async function fetchStore(): Promise<StorePage | string> {
  try {
    const response = await fetch("/live/store", { signal: AbortSignal.timeout(WAIT_MS) });
    const body: unknown = await response.json();
    return response.ok ? (body as StorePage) : sentence((body as { message: string }).message);
  } catch {
    return "No server answers.";
  }
}

function show(table: Table): void {
  setText(intro, table.intro ?? "");
  setText(total, table.count);
  setText(note, table.note);
  const titles = table.rows.length === 0 ? [] : table.heads;
  setChildren(
    heads,
    titles.map(([title, width]) => make("th", { scope: "col", class: width }, title)),
  );
  for (const [k, cells] of table.rows.entries()) {
    const row = body.rows[k] ?? body.insertRow();
    setChildren(row, cells.map(cellOf));
  }
  while (body.rows.length > table.rows.length) body.deleteRow(-1);
}

function cellOf(cell: Cell): HTMLElement {
  if (typeof cell === "string") return make("td", {}, cell);
  const { label, note: more = "", key = "", prefix = "" } = cell;
  const target = { "data-key": key, "data-prefix": prefix };
  const name =
    key === "" && prefix === ""
      ? make("span", { title: label }, label)
      : make("button", { type: "button", title: label, ...target }, label);
  return make("td", { class: "key" }, name, make("span", { class: "soft" }, more));
}
