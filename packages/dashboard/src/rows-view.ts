/** The rows of servers: name, role, log, round trips and buttons. */

import type { Cluster, KnownServer } from "./cluster.ts";
import { byId, make, setAttribute, setDisabled, setText, setVariable } from "./dom.ts";
import type { PageState } from "./state.ts";
import type { ServerAction } from "./verdict.ts";
import { clause, formatCount, formatDuration } from "./words.ts";

export interface Row {
  readonly element: HTMLElement;
  readonly strip: HTMLCanvasElement;
  readonly role: HTMLElement;
  readonly note: HTMLElement;
  readonly end: HTMLElement;
  readonly lag: HTMLElement;
  readonly trips: HTMLElement;
  readonly buttons: readonly HTMLButtonElement[];
}

/** Shown until the first view arrives. */
const USUAL_SIZE = 3;

const list = byId("rows", HTMLElement);
const tripHeads = byId("trip-heads", HTMLElement);
const nodes = byId("nodes", HTMLElement);
let rows: readonly Row[] = [];

/** The rows as they are now, in order of id. */
export function currentRows(): readonly Row[] {
  return rows;
}

export function showRows(state: PageState): void {
  const { cluster, isSilent } = state;
  const ids =
    cluster?.servers.map(({ id }) => id) ?? Array.from({ length: USUAL_SIZE }, (_, k) => k + 1);
  if (ids.join() !== rows.map(({ element }) => element.dataset["id"]).join()) build(ids);
  for (const [k, server] of (cluster?.servers ?? []).entries()) {
    const row = rows[k];
    if (cluster !== undefined && row !== undefined) showRow(row, server, cluster, isSilent);
  }
}

function build(ids: readonly number[]): void {
  setVariable(nodes, "--count", String(ids.length));
  nodes.classList.toggle("many", ids.length > USUAL_SIZE);
  tripHeads.replaceChildren(...ids.map((id) => make("span", {}, String(id))));
  rows = ids.map((id) => buildRow(id, ids.length));
  list.replaceChildren(...rows.map(({ element }) => element));
}

function buildRow(id: number, size: number): Row {
  const role = make("span", { class: "role" });
  const note = make("div", { class: "small soft cut" });
  const strip = make("canvas", { class: "log", role: "img" });
  const end = make("div");
  const lag = make("div", { class: "small" });
  const trips = make("div", { class: "trips small", role: "img" });
  for (let k = 0; k < size; k += 1) trips.append(make("span"));
  const buttons = [make("button"), make("button"), make("button")];
  const element = make(
    "div",
    {
      class: "row node",
      role: "group",
      "aria-label": `Member ${id}`,
      "data-id": String(id),
      tabindex: "-1",
    },
    make("div", { class: "who" }, make("div", {}, make("b", {}, `Member ${id}`), role), note),
    strip,
    make("div", { class: "ends" }, end, lag),
    trips,
    make("div", { class: "acts" }, ...buttons),
  );
  return { element, strip, role, note, end, lag, trips, buttons };
}

function showRow(row: Row, server: KnownServer, cluster: Cluster, isSilent: boolean): void {
  const { fault, view, log, isLate } = server;
  const leads = !isSilent && cluster.leader === server;
  row.element.classList.toggle("leader", leads);
  row.element.classList.toggle("gone", !isSilent && fault !== undefined && !fault.isStarting);
  setText(row.role, isSilent ? "unknown" : roleWord(server, cluster));
  setAttribute(row.role, "data-term", leads ? termSlot(view.status?.term ?? 0) : "");
  const note = isSilent ? "" : noteOf(server, cluster);
  setText(row.note, note);
  row.note.title = note;
  row.note.classList.toggle(
    "alarm",
    !isSilent && !fault && view.status?.snapshotFailure !== undefined,
  );
  const isKnown = view.status !== null;
  setText(row.end, isKnown ? formatCount(log.last) : "–");
  setText(row.lag, isKnown ? lagWord(server, isSilent) : "");
  row.lag.classList.toggle("soft", !isLate || isSilent);
  setAttribute(
    row.strip,
    "aria-label",
    `Log of member ${server.id}: entries ${formatCount(log.first)} to ${formatCount(log.last)}`,
  );
  showTrips(row, server, cluster, isSilent);
  showButtons(row, server, isSilent);
}

function roleWord({ fault, view }: KnownServer, cluster: Cluster): string {
  if (fault !== undefined) return fault.tag;
  if (cluster.leader?.id === view.id) return "leads";
  // It leads, but hears too few others.
  if (view.status?.role === "leader") return "no majority";
  const own = view.status?.members.find(({ id }) => id === view.id);
  if (own?.part === "learner") return "learner";
  return view.status?.role === "follower" ? "follows" : "asks for votes";
}

function noteOf({ fault, view: { status } }: KnownServer, cluster: Cluster): string {
  if (fault !== undefined) return fault.note;
  if (status === null) return "";
  if (status.snapshotFailure !== undefined) return "can't save snapshots";
  if (status.trouble !== undefined) return clause(status.trouble);
  const up = `up ${formatDuration(status.upMs)}`;
  const isRanked = cluster.servers.some(({ view }) => (view.status?.priority ?? 1) !== 1);
  return isRanked ? `priority ${status.priority ?? 1}, ${up}` : `term ${status.term}, ${up}`;
}

function lagWord({ behind, isLate, isInTouch }: KnownServer, isSilent: boolean): string {
  if (isSilent) return "last heard";
  if (isLate) return `${formatCount(behind)} behind`;
  return isInTouch ? "in step" : "no updates";
}

/** Terms take four colors in turn. */
export function termSlot(term: number): string {
  return term > 0 ? String((term - 1) % 4) : "";
}

function showTrips(
  row: Row,
  { view, fault }: KnownServer,
  cluster: Cluster,
  isSilent: boolean,
): void {
  const texts = cluster.servers.map(({ id }) => {
    if (id === view.id) return "";
    const trip = view.status?.peers.find((peer) => peer.id === id)?.roundTripMs;
    if (isSilent || fault || trip === null || trip === undefined) return "–";
    return trip.toFixed(trip < 100 ? 1 : 0);
  });
  for (const [k, text] of texts.entries()) {
    const cell = row.trips.children[k];
    if (cell !== undefined) setText(cell, text);
  }
  const said = cluster.servers.flatMap(({ id }, k) =>
    texts[k] ? [`${texts[k]} to member ${id}`] : [],
  );
  setAttribute(row.trips, "aria-label", `Round trips in ms: ${said.join(", ")}`);
}

interface Control {
  readonly action: ServerAction;
  readonly label: string;
  readonly isUseful: boolean;
}

/** What the three buttons of a server do now, in order: process, pause, network. */
export function controlsOf({ view }: KnownServer): readonly Control[] {
  const { process, isCutOff } = view;
  const runs = process === "running" || process === "paused" || process === "starting";
  return [
    runs
      ? { action: "kill", label: "Kill", isUseful: true }
      : { action: "start", label: "Start", isUseful: process !== "unknown" },
    process === "paused"
      ? { action: "resume", label: "Resume", isUseful: true }
      : { action: "pause", label: "Pause", isUseful: process === "running" },
    isCutOff
      ? { action: "join", label: "Join", isUseful: runs }
      : { action: "cut-off", label: "Cut off", isUseful: process === "running" },
  ];
}

function showButtons(row: Row, server: KnownServer, isSilent: boolean): void {
  for (const [k, { action, label, isUseful }] of controlsOf(server).entries()) {
    const button = row.buttons[k];
    if (button === undefined) continue;
    setText(button, label);
    setAttribute(button, "data-action", action);
    setAttribute(button, "aria-label", `${label} member ${server.id}`);
    setDisabled(button, isSilent || !isUseful);
  }
}
