/** What the tables of locks, maps, leases, watchers and the state machine say. */

import type {
  ListPage,
  LockPage,
  MachinePage,
  MachineState,
  StorePage,
  WatcherPage,
} from "@holdfast/server";
import { fromBase64, keyLabel, prefixEnd, toBase64, toBytes } from "./bytes.ts";
import { TEST_PREFIX } from "./kv-client.ts";
import { previewOf } from "./state-lines.ts";
import type { Cell, Table } from "./table.ts";
import { counted, formatCount, formatDuration, members, sentence } from "./words.ts";

export type TableName = "locks" | "jobs" | "maps" | "leases" | "watchers" | "machine";

export const NOTHING: Table = { heads: [], rows: [], count: "", note: "" };
const NO_MACHINE = "The members have no state machine besides the store.";
const VERBS = { lock: "holds", semaphore: "holds", leader: "leads" } as const;

export function tableOf(name: Exclude<TableName, "jobs">, data: StorePage): Table {
  switch (name) {
    case "locks":
      return lockTable(data.locks);
    case "maps":
      return mapTable(data.maps);
    case "leases":
      return leaseTable(data);
    case "watchers":
      return watcherTable(data);
    case "machine":
      return machineTable(data.machines);
  }
}

export function hasMachine({ machines }: Pick<StorePage, "machines">): boolean {
  return machines.some(({ version }) => version > 0);
}

export function timerTable({ timers, timerCount, failingCount = 0 }: MachineState): Table {
  const more = timerCount - timers.length;
  const failing = failingCount > 0 ? `, ${formatCount(failingCount)} failing` : "";
  return {
    heads: [
      ["Key", "id"],
      ["Due in", "number"],
      ["Command", "key"],
      ...(failingCount > 0 ? ([["Last error", "key"]] as const) : []),
    ],
    rows: timers.map(({ key, leftMs, command, input, failure }) => [
      { label: key },
      formatDuration(leftMs),
      input === undefined
        ? "has a large input"
        : { label: `${command}(${input.text === "undefined" ? "" : previewOf(input)})` },
      ...(failingCount > 0 ? [failure ? `Attempt ${failure.count}: ${failure.message}` : ""] : []),
    ]),
    count: timerCount > 0 ? formatCount(timerCount) + failing : "",
    note: more > 0 ? `${formatCount(more)} more come later.` : noneOf(timers, "None is set."),
  };
}

/** A row for each holder and each waiter. */
function lockTable(locks: ListPage<LockPage>): Table {
  return {
    heads: [
      ["Name", "key"],
      ["Process", "id"],
      ["State", "number"],
      ["Token", "number"],
      ["For at least", "number"],
    ],
    rows: locks.first.flatMap((lock) => lockRows(lock, locks.isWhole)),
    count: countOf(locks, "name", "names"),
    note: noteOn(locks, "No process holds a lock or leads."),
  };
}

/** Without all keys, an unknown one may have been there first. */
function lockRows(lock: LockPage, isWhole: boolean): Table["rows"] {
  const { name, kind, permits, holders, waiters, queued } = lock;
  const rows = [...holders, ...waiters].map(
    ({ holder, token, lease, ageMs }, at): readonly Cell[] => {
      const state = at >= holders.length ? "waits" : VERBS[kind];
      const note = kind === "semaphore" ? ` ${formatCount(permits)}\u00a0permits` : "";
      const key = toBase64(toBytes(`${name}/${lease}`));
      return [
        at === 0 ? { label: keyLabel(toBytes(name)), key, note } : "",
        holder || `lease ${lease}`,
        isWhole ? state : "queued",
        String(token),
        ageMs === undefined ? "" : formatDuration(ageMs),
      ];
    },
  );
  const more = queued - rows.length;
  return more > 0 ? [...rows, ["", `and ${formatCount(more)} more`, "", "", ""]] : rows;
}

function mapTable(maps: NonNullable<StorePage["maps"]>): Table {
  const shown = maps.first.filter(({ name }) => `${name}/` !== TEST_PREFIX);
  const count = maps.count - (maps.first.length - shown.length);
  const own = { ...maps, first: shown, count };
  return {
    heads: [
      ["Map", "key"],
      ["Items", "number"],
    ],
    rows: shown.map(({ name, items }) => [
      { label: keyLabel(toBytes(name)), prefix: `${name}/` },
      formatCount(items),
    ]),
    count: countOf(own, "map", "maps"),
    note: noteOn(own, "No map has items. A map is the keys below a name, with JSON as values."),
  };
}

function countOf({ count, isWhole }: ListPage<unknown>, one: string, many: string): string {
  return `${counted(count, one, many)}${isWhole ? "" : "+"}`;
}

function noteOn({ first, count, isWhole }: ListPage<unknown>, none: string): string {
  if (!isWhole) return "There are more keys than the page looks at. Some may be missing.";
  const more = count - first.length;
  return more > 0 ? `${formatCount(more)} more are not shown.` : noneOf(first, none);
}

function machineTable(machines: readonly MachinePage[]): Table {
  // Each member runs every command, and counts from its own start.
  const all = machines.flatMap(({ failures }) => failures).sort((a, b) => a.count - b.count);
  const failures = [...new Map(all.map((one) => [one.command, one])).values()];
  const total = failures.reduce((sum, { count }) => sum + count, 0);
  const isDeclared = hasMachine({ machines });
  const problems = machines.flatMap(({ id, problems }) =>
    problems.map((text) => sentence(`Member ${id} ${text}`)),
  );
  return {
    intro: [isDeclared ? versionsOf(machines) : NO_MACHINE, ...problems].join(" "),
    heads: [
      ["Failed command", "id"],
      ["Times", "number"],
      ["Last time", "key"],
    ],
    rows: failures
      .sort((a, b) => (a.command < b.command ? -1 : 1))
      .map(({ command, count, text }) => [{ label: command }, formatCount(count), text]),
    count: total > 0 ? `${formatCount(total)} failed` : "",
    note: isDeclared ? noneOf(failures, "No command has failed since the members started.") : "",
  };
}

/** "Version 1 runs. Members 1 and 2 have the code of version 2. Member 3 has no machine." */
function versionsOf(machines: readonly MachinePage[]): string {
  const running = Math.max(...machines.map((one) => one.running));
  const versions = [...new Set(machines.map(({ version }) => version))].sort((a, b) => b - a);
  const code = versions.map((version) => {
    const ids = machines.filter((one) => one.version === version).map(({ id }) => id);
    const what = version === 0 ? "no machine" : `the code of version ${version}`;
    return sentence(`${members(ids)} ${ids.length > 1 ? "have" : "has"} ${what}`);
  });
  return [running > 0 ? `Version ${running} runs.` : "No version runs yet.", ...code].join(" ");
}

function leaseTable({ leases, leaseCount: all, jobLeaseCount }: StorePage): Table {
  const leaseCount = all - jobLeaseCount;
  const inOrder = leases.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return {
    heads: [
      ["Lease", "id"],
      ["Time left", "number"],
      ["Of", "number"],
      ["Keys", "key"],
    ],
    rows: inOrder.map(({ id, leftMs, ttlSeconds, keys: [first], keyCount }) => [
      id,
      formatDuration(leftMs),
      formatDuration(1000 * ttlSeconds),
      first === undefined
        ? "none"
        : {
            label: labelOf(first.key),
            key: first.key,
            note: keyCount > 1 ? ` and ${formatCount(keyCount - 1)} more` : "",
          },
    ]),
    count: counted(leaseCount, "lease", "leases"),
    note:
      leases.length < leaseCount
        ? `These ${formatCount(leases.length)} expire first.`
        : noneOf(leases, "There are no leases."),
  };
}

function watcherTable({ watchers, watcherCount }: StorePage): Table {
  return {
    heads: [
      ["Watches", "key"],
      ["Client", "id"],
      ["Events", "number"],
      ["Behind", "number"],
    ],
    rows: watchers.map((watcher) => [
      watchedKeys(watcher),
      watcher.client,
      formatCount(watcher.events),
      formatCount(watcher.behind),
    ]),
    count: counted(watcherCount, "watcher", "watchers"),
    note:
      watchers.length < watcherCount
        ? `${formatCount(watcherCount - watchers.length)} more are not shown.`
        : noneOf(watchers, "No client watches keys over HTTP."),
  };
}

function noneOf(list: readonly unknown[], text: string): string {
  return list.length === 0 ? text : "";
}

const NO_END = btoa("\0");

function watchedKeys({ key, rangeEnd }: WatcherPage): Cell {
  const label = labelOf(key);
  if (rangeEnd === "") return { label, key };
  if (rangeEnd === NO_END && (key === "" || key === NO_END)) return "all keys";
  if (rangeEnd === toBase64(prefixEnd(fromBase64(key)))) return { label, note: "…" };
  return { label, note: rangeEnd === NO_END ? " and all after it" : ` to ${labelOf(rangeEnd)}` };
}

function labelOf(base64: string): string {
  return keyLabel(fromBase64(base64));
}
