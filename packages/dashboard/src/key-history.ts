/** The last changes of the open key. A click on one puts its value into the editor. */

import type { ChangePage, HistoryPage } from "@holdfast/server";
import { fromBase64, valueLabel } from "./bytes.ts";
import { byId, make, setChildren } from "./dom.ts";
import { readHistory } from "./kv-client.ts";
import { formatCount } from "./words.ts";

const list = byId("history", HTMLElement);

export class KeyHistory {
  /** In base64. */
  #key: string | undefined;

  /** `restore` is called with the revision that the user chose. */
  constructor(restore: (revision: number) => void) {
    list.addEventListener("click", ({ target }) => {
      const button = target instanceof Element ? target.closest("button") : null;
      if (button !== null) restore(Number(button.dataset["revision"]));
    });
  }

  async open(key: string): Promise<void> {
    this.#key = key;
    setChildren(list, []);
    await this.refresh();
  }

  async refresh(): Promise<void> {
    const key = this.#key;
    if (key === undefined) return;
    const outcome = await readHistory(key);
    if (key !== this.#key || "failure" in outcome) return;
    setChildren(list, itemsOf(outcome.result));
  }
}

function itemsOf(page: HistoryPage): readonly HTMLElement[] {
  const end = endOf(page);
  const items = page.changes.map(itemOf);
  return end === "" ? items : [...items, make("li", { class: "soft hint" }, end)];
}

function endOf({ changes, more, compactedRevision }: HistoryPage): string {
  if (more) return "Older changes are not shown.";
  if (compactedRevision > 0) return `Compacted up to revision ${formatCount(compactedRevision)}.`;
  return changes.length === 0 ? "No changes yet." : "";
}

function itemOf({ revision, version, start, bytes }: ChangePage): HTMLElement {
  const at = make("span", { class: "soft" }, formatCount(revision));
  if (version === 0) {
    const text = make("span", { class: "soft" }, "deleted");
    return make("li", {}, make("div", { class: "deleted" }, at, text));
  }
  const value = make("span", {}, valueLabel(fromBase64(start), bytes));
  const attributes = { "data-revision": String(revision), title: "Put this value into the field" };
  return make("li", {}, make("button", attributes, at, value));
}
