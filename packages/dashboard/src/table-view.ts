/** Shows one of the tables of `data-tables.ts`, and with that of the machine also its state. */

import type { MachineState, ScheduleList, SchedulesPage, StorePage } from "@holdfast/server";
import { hasMachine, NOTHING, type TableName, tableOf } from "./data-tables.ts";
import { byId, setAttribute, setText } from "./dom.ts";
import { HistoryDialog } from "./history-dialog.ts";
import { actOnJob } from "./job-actions.ts";
import { JobHistories } from "./job-histories.ts";
import { jobTable } from "./job-table.ts";
import { JobTools } from "./job-tools.ts";
import { MachineView } from "./machine-view.ts";
import { tell } from "./notice.ts";
import { fetchJson } from "./requests.ts";
import { markFresh, markStale } from "./staleness.ts";
import type { JobButton, Table } from "./table.ts";
import { fillTable } from "./table-cells.ts";

const panel = byId("table-panel", HTMLElement);
const intro = byId("table-intro", HTMLElement);
const rows = byId("table", HTMLTableElement);
const note = byId("table-note", HTMLElement);
const total = byId("table-count", HTMLElement);

export class TableView {
  readonly #machine = new MachineView();
  readonly #histories = new JobHistories();
  readonly #dialog = new HistoryDialog((event, said) => void this.#act(event, said));
  readonly #tools = new JobTools(() => void this.refresh().then(() => panel.scrollTo(0, 0)));
  #name: TableName | undefined;
  /** What the table of schedules was made from, while it is open. */
  #schedules: SchedulesPage | undefined;
  /** Number of the latest request. Answers to earlier ones are dropped. */
  #asked = 0;

  /** `open` is called with a key that the user chose, `find` with a prefix. */
  constructor(open: (key: string) => void, find: (prefix: string) => void) {
    rows.addEventListener("click", (event) => {
      const button = buttonOf(event);
      const key = button?.getAttribute("data-key");
      const prefix = button?.getAttribute("data-prefix");
      if (key) open(key);
      else if (prefix) find(prefix);
      else void this.#act(event);
    });
  }

  /** Shows another table, or none. */
  async open(name: TableName | undefined): Promise<void> {
    if (name === this.#name) return;
    this.#name = name;
    this.#schedules = undefined;
    this.#tools.setOpen(name === "jobs");
    panel.hidden = name === undefined;
    panel.classList.toggle("jobs", name === "jobs");
    show(NOTHING);
    this.#machine.show(undefined);
    if (name !== undefined) setAttribute(panel, "aria-labelledby", `tab-${name}`);
    await this.refresh();
  }

  /** Does nothing while no table is open. */
  async refresh(): Promise<void> {
    const asked = ++this.#asked;
    const name = this.#name;
    if (name === undefined) return;
    if (name === "jobs") return await this.#refreshJobs(asked);
    const data = await fetchJson<StorePage>("live/store");
    const showsState = name === "machine" && typeof data === "object" && hasMachine(data);
    const machine = showsState ? await fetchJson<MachineState>("live/machine") : undefined;
    if (asked !== this.#asked) return;
    this.#machine.show(machine);
    if (typeof data === "string") return showFailure(data);
    markFresh();
    show(tableOf(name, data));
  }

  async #refreshJobs(asked: number): Promise<void> {
    const list = await fetchJson<ScheduleList>("schedules", { fields: this.#tools.query });
    if (asked !== this.#asked) return;
    if (typeof list === "string") return showFailure(list);
    markFresh();
    this.#tools.show(list);
    this.#schedules = list;
    this.#showJobs();
    void this.#loadHistories();
  }

  #showJobs(): void {
    if (this.#schedules === undefined) return;
    show(jobTable(this.#schedules, this.#histories.all));
    this.#dialog.show(this.#schedules.first, this.#histories);
  }

  async #loadHistories(): Promise<void> {
    const schedules = this.#schedules?.first ?? [];
    if (await this.#histories.update(schedules, jobsInSight(), this.#dialog.name)) this.#showJobs();
  }

  /** Handles a click that may be on a button of a schedule. In a dialog, `said` gets the answer. */
  async #act(event: MouseEvent, said?: HTMLElement): Promise<void> {
    const { job: name, action, dueAt } = buttonOf(event)?.dataset ?? {};
    // A double click would ask for a second run, or undo a pause.
    if (name === undefined || event.detail > 1) return;
    if (action === "history") {
      this.#dialog.open(name);
      this.#showJobs();
    } else {
      const request = { name, dueAt: dueAt === undefined ? undefined : Number(dueAt) };
      const answer = await actOnJob(action as JobButton["action"], request);
      // The dialog may show another job by now.
      tell(answer, this.#dialog.name === name ? said : undefined);
    }
    await this.refresh();
  }
}

function buttonOf({ target }: MouseEvent): HTMLButtonElement | null {
  return target instanceof Element ? target.closest("button") : null;
}

/** The names of the schedules whose strips aren't scrolled out of the panel or the window. */
function jobsInSight(): readonly string[] {
  const frame = panel.getBoundingClientRect();
  const [from, to] = [Math.max(frame.top, 0), Math.min(frame.bottom, innerHeight)];
  return [...rows.querySelectorAll<HTMLElement>(".bars")].flatMap((strip) => {
    const { top, bottom } = strip.getBoundingClientRect();
    return bottom > from && top < to ? (strip.dataset["job"] ?? []) : [];
  });
}

function showFailure(text: string): void {
  setText(note, text);
  markStale();
}

function show(table: Table): void {
  setText(intro, table.intro ?? "");
  setText(total, table.count);
  setText(note, table.note);
  fillTable(rows, table);
}
