/** The rows of the client and the members, and the links between them, with their buttons. */

import { byId, make, setAttribute, setText, setVariable } from "@holdfast/dashboard/dom";
import type { NodeId } from "@holdfast/raft";
import type { MemberState } from "../stage/history.ts";
import {
  type Action,
  cutsAfter,
  endsOf,
  FIGURE_SIZE,
  idsUpTo,
  isLinkCut,
  LETTERS,
  LINKS,
  type MoveKind,
} from "../stage/move.ts";
import { isLeading, isRunning, movesUpTo, statesAt, writesUpTo } from "../story/facts.ts";
import { obstacleTo } from "../story/no-effect.ts";
import { roleOf } from "../story/transcript.ts";
import { type LogElements, showLogs } from "./logs-view.ts";
import { rowPxOf, type Scene, shadeOf } from "./scene.ts";

interface Row extends LogElements {
  readonly element: HTMLElement;
  readonly role: HTMLElement;
  readonly facts: HTMLElement;
  readonly commit: HTMLElement;
  readonly buttons: readonly HTMLButtonElement[];
}

type MemberMove = Exclude<MoveKind, "write" | "read" | "cut-link" | "join-link">;

/** Label and tooltip. */
const BUTTONS: Readonly<Record<MemberMove, readonly [string, string]>> = {
  kill: ["Kill", "Ends the process. What it has written survives in the page cache."],
  start: ["Start", "Starts the process, with what is on its disk."],
  unplug: ["Unplug", "Cuts the power. Only what an fsync has put on disk survives."],
  "cut-off": ["Cut off", "No packet reaches the other members. The client can still ask it."],
  reconnect: ["Reconnect", "Packets reach the other members again."],
  hold: ["Hold disk", "No fsync ends, so new entries and votes stay in memory."],
  release: ["Release disk", "Lets fsyncs end again."],
  "time-out": ["Call election", "Its clock jumps past its election timeout, so it asks for votes."],
};

/** The shortcut of each button of a row. */
const KEYS = ["k", "u", "c", "h", "t"];

const write = byId("write", HTMLButtonElement);
const read = byId("read", HTMLButtonElement);
const target: HTMLSelectElement = byId("target", HTMLSelectElement);

const actions = new WeakMap<Element, Action>();
const stage = byId("stage", HTMLElement);
const rows = idsUpTo(FIGURE_SIZE).map(makeRow);
const links = LINKS.map(() => make("button", { type: "button" }));
byId("rows", HTMLElement).append(...rows.map(({ element }) => element));
byId("links", HTMLElement).append(...links.map((button) => make("div", {}, button)));

target.addEventListener("change", () => pick(Number(target.value)));

/** The member of the latest call, when the rows were last drawn. */
let asked: NodeId | undefined;

/** The move that a button makes now, if it is one of these. */
export function actionOf(button: Element): Action | undefined {
  if (button !== write && button !== read) return actions.get(button);
  return { kind: button === write ? "write" : "read", target: Number(target.value) };
}

/** What a key does. Letters apply to the member with the focus, or else to the one asked. */
export function shortcutOf(key: string): (() => void) | undefined {
  const picked = rows[Number(key) - 1];
  if (picked?.element.hidden === false) return () => picked.element.focus();
  const focused = rows.findIndex(({ element }) => element.contains(document.activeElement));
  const id = focused + 1 || Number(target.value);
  const button = { w: write, r: read }[key] ?? rows[id - 1]?.buttons[KEYS.indexOf(key)];
  if (button === undefined) return undefined;
  return () => {
    pick(id);
    button.click();
  };
}

export function showRows(scene: Scene): void {
  const { at, run } = scene;
  const { history } = run;
  const cuts = cutsAfter(movesUpTo(history, at));
  setText(write, `Write ${LETTERS.charAt(writesUpTo(history, at).length)}`);
  // After a lesson has read at another member, the first one is often down.
  const latest = history.calls.findLast((call) => call.at <= at)?.id ?? 1;
  const isResized = target.length !== history.members.length;
  if (isResized) resize(history.members);
  if (isResized || latest !== asked) pick(latest);
  asked = latest;
  for (const [k, state] of statesAt(history, at).entries()) {
    const row = rows[k];
    if (row !== undefined) showRow(scene, row, state, cuts.has(state.id));
  }
  for (const [k, button] of links.entries()) showLink(scene, button, LINKS[k] ?? 0, cuts);
  showLogs(scene, rows);
}

function resize(members: readonly NodeId[]): void {
  target.replaceChildren(
    ...members.map((id) => make("option", { value: `${id}` }, `at member ${id}`)),
  );
  for (const [k, { element }] of rows.entries()) element.hidden = k >= members.length;
  stage.classList.toggle("five", members.length === FIGURE_SIZE);
  setVariable(stage, "--row", `${rowPxOf(members)}px`);
}

/** The client asks this member. A phone has space only for its buttons. */
function pick(id: NodeId): void {
  target.value = String(id);
  for (const [k, { element }] of rows.entries()) element.classList.toggle("picked", k + 1 === id);
}

function makeRow(id: NodeId): Row {
  const role = make("span", { class: "role" });
  const facts = make("div", { class: "small soft" });
  const commit = make("div", { class: "small soft" });
  const cells = make("div", { class: "cells", role: "img" });
  const note = make("div", { class: "small soft" });
  const buttons = KEYS.map(() => make("button", { type: "button" }));
  const element = make(
    "div",
    { class: "row node", role: "group", "aria-label": `Member ${id}`, tabindex: "-1" },
    make("div", { class: "who" }, make("b", {}, `Member ${id}`), " ", role, facts, commit),
    make("span", { class: "lane" }),
    make("div", {}, cells, note),
    make(
      "div",
      { class: "acts", "data-title": `Member ${id}. Tap a row to pick another.` },
      ...buttons,
    ),
  );
  element.addEventListener("focus", () => pick(id));
  return { element, role, facts, commit, cells, note, buttons };
}

function showRow(scene: Scene, row: Row, state: MemberState, isCutOff: boolean): void {
  const { id, status, isHeld } = state;
  row.element.classList.toggle("leader", isLeading(state));
  row.element.classList.toggle("gone", !isRunning(state));
  setText(row.role, roleOf(state));
  setAttribute(row.role, "data-term", isLeading(state) ? shadeOf(state.term) : "");
  setText(row.facts, factsOf(state, isCutOff));
  // It is not stored, so a member without a process has none (Fig. 2).
  setText(row.commit, status === "up" ? `commitIndex ${state.commit}` : "");
  const kinds: readonly MemberMove[] = [
    isRunning(state) ? "kill" : "start",
    "unplug",
    isCutOff ? "reconnect" : "cut-off",
    isHeld ? "release" : "hold",
    "time-out",
  ];
  for (const [k, kind] of kinds.entries()) {
    const button = row.buttons[k];
    if (button !== undefined) offer(scene, button, BUTTONS[kind], { kind, target: id });
  }
}

function factsOf({ id, term, vote, isHeld, failure }: MemberState, isCutOff: boolean): string {
  const faults = [failure, isCutOff ? "cut off" : "", isHeld ? "disk held" : ""].filter(Boolean);
  if (faults.length === 0 && vote !== 0 && vote !== id) faults.push(`votedFor ${vote}`);
  return [`term ${term}`, ...faults].join(", ");
}

function showLink(
  scene: Scene,
  button: HTMLButtonElement,
  link: number,
  cuts: ReadonlySet<number>,
): void {
  const ends = endsOf(link);
  const [kind, verb] = cuts.has(link)
    ? (["join-link", "Restore"] as const)
    : (["cut-link", "Cut"] as const);
  const isEnabled = !ends.some((id) => cuts.has(id));
  const label = isEnabled ? `${verb} link ${ends.join("–")}` : `Link ${ends.join("–")} is cut`;
  offer(scene, button, [label, label], { kind, target: link });
  setAttribute(button, "aria-label", label);
  button.parentElement?.classList.toggle("alarm", isLinkCut(cuts, link));
}

/** A button that is grayed out keeps its move, so that a click can say why it does nothing. */
function offer(
  { run, at }: Scene,
  button: HTMLButtonElement,
  [label, title]: readonly [string, string],
  action: Action,
): void {
  const obstacle = obstacleTo(run.history, at, action);
  setText(button, label);
  setAttribute(button, "title", obstacle ?? title);
  setAttribute(button, "aria-disabled", String(obstacle !== undefined));
  actions.set(button, action);
}
