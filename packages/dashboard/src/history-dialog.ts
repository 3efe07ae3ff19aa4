/** The dialog with the history of one schedule. */

import { keyLabel, toBytes } from "./bytes.ts";
import { NOTHING } from "./data-tables.ts";
import { byId, setChildren, setText } from "./dom.ts";
import type { JobHistories } from "./job-histories.ts";
import { runTable, type Schedule } from "./run-bars.ts";
import { barOf, fillTable } from "./table-cells.ts";

const dialog = byId("job-history", HTMLDialogElement);
const title = byId("runs-title", HTMLElement);
const strip = byId("runs-strip", HTMLElement);
const table = byId("runs", HTMLTableElement);
const note = byId("runs-note", HTMLElement);
const outcome = byId("runs-outcome", HTMLElement);

export class HistoryDialog {
  #name: string | undefined;

  /** `onClick` gets the clicks in its table. */
  constructor(onClick: (event: MouseEvent, outcome: HTMLElement) => void) {
    table.addEventListener("click", (event) => onClick(event, outcome));
  }

  /** Undefined while it is closed. */
  get name(): string | undefined {
    return dialog.open ? this.#name : undefined;
  }

  open(name: string): void {
    this.#name = name;
    setText(title, keyLabel(toBytes(name)));
    setText(outcome, "");
    fillTable(table, NOTHING);
    dialog.showModal();
  }

  show(schedules: readonly Schedule[], { all, failure }: JobHistories): void {
    const { name } = this;
    if (name === undefined) return;
    // The filter may have dropped the schedule from the table, while its history stays open.
    const schedule = schedules.find((one) => one.name === name) ?? { name, run: null };
    const history = all.get(name);
    const content = history ? runTable(schedule, history.runs) : NOTHING;
    setChildren(strip, history?.bars.map(barOf) ?? []);
    setText(note, failure || content.note);
    fillTable(table, content);
  }
}
