/** The part of the page for what the cluster stores: keys, locks, maps and so on. */

import type { TableName } from "./data-tables.ts";
import { byId } from "./dom.ts";
import { KeyEditor } from "./key-editor.ts";
import { KeyList } from "./key-list.ts";
import { listenToKeys } from "./keyboard.ts";
import { Pace } from "./pace.ts";
import { markStale } from "./staleness.ts";
import { TableView } from "./table-view.ts";
import { listenToTabs, markTab } from "./tabs.ts";

const KEYS_MS = 2000;
const TABLE_MS = 1000;

const search = byId("search", HTMLInputElement);
const keysPanel = byId("keys-panel", HTMLElement);
const keyCount = byId("key-count", HTMLElement);

/**
 * Refreshes only the open tab, and only while the page is connected and in sight. Returns a
 * function that takes the tab to begin with. That works only once, before the user acts here.
 */
export function showData(
  isConnected: () => boolean,
  hasTestKeys: () => boolean,
): (tab: TableName | undefined) => void {
  const editor = new KeyEditor(() => void list.refresh());
  const list = new KeyList((key) => editor.open(key), hasTestKeys);
  const table = new TableView(
    (key) => {
      openTab("keys");
      void list.select(key);
    },
    (prefix) => {
      search.value = prefix;
      list.deselect();
      openTab("keys");
    },
  );

  function openTab(name: string): void {
    markTab(name);
    keysPanel.hidden = name !== "keys";
    keyCount.hidden = keysPanel.hidden;
    void table.open(name === "keys" ? undefined : (name as TableName));
    if (name === "keys") void list.refresh();
  }

  listenToTabs(openTab);
  listenToKeys({
    save: () => editor.save(),
    search: () => {
      openTab("keys");
      search.focus();
    },
  });
  void list.refresh();
  const isActive = (): boolean => isConnected() && !document.hidden;
  const [listPace, editorPace, tablePace] = [new Pace(), new Pace(), new Pace()];
  setInterval(() => {
    if (!isActive() || keysPanel.hidden) return;
    if (listPace.isDue) void listPace.time(list.refresh());
    if (editorPace.isDue) void editorPace.time(editor.refresh());
  }, KEYS_MS);
  setInterval(() => {
    if (!isConnected()) markStale();
    if (isActive() && tablePace.isDue) void tablePace.time(table.refresh());
  }, TABLE_MS);
  let hasBegun = false;
  byId("data", HTMLElement).addEventListener("focusin", () => {
    hasBegun = true;
  });
  return (tab) => {
    if (!hasBegun && tab !== undefined) {
      document.body.classList.add("has-work");
      openTab(tab);
    }
    hasBegun = true;
  };
}
