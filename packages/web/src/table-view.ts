/** Shows one of the tables of `data-tables.ts`, and with that of the machine also its state. */

import type { MachineState, StorePage } from "@holdfast/server/internal";
import { hasMachine, NOTHING, type TableName, tableOf } from "./data-tables.ts";
import { byId, setAttribute, setText } from "./dom.ts";
import { actOnJob } from "./job-actions.ts";
import { MachineView } from "./machine-view.ts";
import { fetchJson } from "./requests.ts";
import type { Table } from "./table.ts";
import { fillTable } from "./table-cells.ts";

const panel = byId("table-panel", HTMLElement);
const intro = byId("table-intro", HTMLElement);
const rows = byId("table", HTMLTableElement);
const note = byId("table-note", HTMLElement);
const outcome = byId("job-outcome", HTMLElement);
const total = byId("table-count", HTMLElement);

export class TableView {
  readonly #machine = new MachineView();
  #name: TableName | undefined;
  /** Number of the latest request. Answers to earlier ones are dropped. */
  #asked = 0;

  /** `open` is called with a key that the user chose, `find` with a prefix. */
  constructor(open: (key: string) => void, find: (prefix: string) => void) {
    rows.addEventListener("click", ({ target, detail }) => {
      const button = target instanceof Element ? target.closest("button") : null;
      const key = button?.getAttribute("data-key");
      const prefix = button?.getAttribute("data-prefix");
      const { job, action = "" } = button?.dataset ?? {};
      if (key) open(key);
      else if (prefix) find(prefix);
      // A double click would ask for a second run.
      else if (job !== undefined && detail < 2) void this.#act(action, job);
    });
  }

  /** Shows another table, or none. */
  async open(name: TableName | undefined): Promise<void> {
    if (name === this.#name) return;
    this.#name = name;
    panel.hidden = name === undefined;
    show(NOTHING);
    setText(outcome, "");
    this.#machine.show(undefined);
    if (name !== undefined) setAttribute(panel, "aria-labelledby", `tab-${name}`);
    await this.refresh();
  }

  /** Does nothing while no table is open. */
  async refresh(): Promise<void> {
    const asked = ++this.#asked;
    const name = this.#name;
    if (name === undefined) return;
    const data = await fetchJson<StorePage>("/live/store");
    const showsState = name === "machine" && typeof data === "object" && hasMachine(data);
    const machine = showsState ? await fetchJson<MachineState>("/live/machine") : undefined;
    if (asked !== this.#asked) return;
    this.#machine.show(machine);
    if (typeof data === "string") setText(note, data);
    else show(tableOf(name, data));
  }

  async #act(action: string, job: string): Promise<void> {
    setText(outcome, await actOnJob(action, job));
    await this.refresh();
  }
}

function show(table: Table): void {
  setText(intro, table.intro ?? "");
  setText(total, table.count);
  setText(note, table.note);
  fillTable(rows, table);
}
