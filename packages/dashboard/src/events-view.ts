/** The list of events, newest first. */

import type { ClusterEvent } from "@holdfast/server";
import { byId, make } from "./dom.ts";
import { termSlot } from "./rows-view.ts";
import { formatClock, reworded } from "./words.ts";

/** A member reports a snapshot within a second, and copying a large one takes a while. */
const SNAPSHOT_BEFORE_BACKUP_MS = 60_000;
const SNAPSHOT_AFTER_BACKUP_MS = 2000;

const list = byId("events", HTMLElement);
let shown: readonly ClusterEvent[] | undefined;

export function showEvents(events: readonly ClusterEvent[]): void {
  if (events === shown) return;
  shown = events;
  const known = new Map([...list.children].map((item) => [item.getAttribute("data-event"), item]));
  const items = withoutBackupSnapshots(events).map((event) => known.get(event.id) ?? itemOf(event));
  if (items.length === 0) items.push(make("li", { class: "soft" }, "Nothing has happened yet."));
  list.replaceChildren(...items);
}

/** Each backup begins with a snapshot, which would be a second event about the same thing. */
function withoutBackupSnapshots(events: readonly ClusterEvent[]): readonly ClusterEvent[] {
  const snapshots = events
    .filter(({ kind }) => kind === "backup")
    .map((backup) =>
      events.find(
        ({ kind, node, at }) =>
          kind === "snapshot-taken" &&
          node === backup.node &&
          at > backup.at - SNAPSHOT_BEFORE_BACKUP_MS &&
          at < backup.at + SNAPSHOT_AFTER_BACKUP_MS,
      ),
    );
  return events.filter((event) => !snapshots.includes(event));
}

function itemOf({ id, at, node, text, kind, term, isTrouble }: ClusterEvent): HTMLElement {
  const mark = make("i", {
    class: isTrouble ? "bad" : "",
    "data-term": kind === "became-leader" ? termSlot(term ?? 0) : "",
  });
  if (isTrouble) mark.append(make("span", { class: "unseen" }, "Trouble: "));
  const date = new Date(at);
  const time = make(
    "time",
    { datetime: date.toISOString(), title: date.toLocaleString() },
    formatClock(at),
  );
  // The path of a backup would fill several lines.
  const words =
    kind === "backup"
      ? make("span", { class: "cut", title: reworded(text) }, `Member ${node} backed up.`)
      : make("span", {}, reworded(text));
  return make("li", { "data-event": id }, time, mark, words);
}
