/** The logs of the members and the promises to the client, in columns of the same index. */

import { termStripes } from "@holdfast/dashboard/canvas";
import {
  byId,
  make,
  setAttribute,
  setChildren,
  setText,
  setVariable,
} from "@holdfast/dashboard/dom";
import { listed } from "@holdfast/dashboard/words";
import type { History, MemberState } from "../stage/history.ts";
import {
  endOf,
  has,
  indexOf,
  isOnlyStaleAt,
  leaderAmong,
  lossesAt,
  outcomeAt,
  stateAt,
  statesAt,
  writesUpTo,
} from "../story/facts.ts";
import { stageOf } from "../story/transcript.ts";
import { type Scene, shadeOf } from "./scene.ts";

const COLUMNS = 5;
const STYLES: Readonly<Record<string, string>> = { "only in memory": "memory", "on disk": "disk" };

export interface LogElements {
  readonly cells: HTMLElement;
  readonly note: HTMLElement;
}

/** An acknowledged write, and the index that it had then. */
interface Promised {
  readonly letter: string;
  readonly index: number;
  readonly isLost: boolean;
}

const indexes = byId("indexes", HTMLElement);
const legend = byId("legend", HTMLElement);
const client = { cells: byId("promises", HTMLElement), note: byId("promised", HTMLElement) };

/** `logs` has the elements of each member. */
export function showLogs({ run: { history }, at }: Scene, logs: readonly LogElements[]): void {
  const states = statesAt(history, at);
  const promises = promisesAt(history, at);
  const lost = promises.find(({ isLost }) => isLost);
  const columns = columnsOf(states, lost);
  const titles = columns.map((index) => make("span", {}, `${index}`));
  setChildren(indexes, titles);
  const terms = states.flatMap(({ log }) => columns.flatMap((index) => log[index - 1]?.term ?? []));
  setVariable(legend, "--terms", termStripes(terms.sort((one, other) => one - other)));
  showPromises(promises, columns, isOnlyStaleAt(history, at) ? "missed" : "lost");
  for (const [k, state] of states.entries()) {
    const { cells, note } = logs[k] ?? client;
    setChildren(
      cells,
      columns.map((index) => cellAt(state, index)),
    );
    setAttribute(cells, "aria-label", logInWords(state));
    const more = state.log.length - columns.filter((index) => index <= state.log.length).length;
    setAttribute(cells, "data-more", more > 0 ? `+${more}` : "");
    const remark = lost === undefined ? progressOf(state, states) : remarkOn(state, states, lost);
    setText(note, remark);
    note.classList.toggle("alarm", lost !== undefined && !has(state, lost.letter));
  }
}

function promisesAt(history: History, at: number): readonly Promised[] {
  const losses = lossesAt(history, at);
  return writesUpTo(history, at)
    .filter((write) => outcomeAt(write, at) === "ok")
    .map((write) => ({
      letter: write.letters,
      index: indexOf(stateAt(history, write.id, endOf(write)), write.letters),
      isLost: losses.some((loss) => loss.write === write),
    }));
}

/** Long logs show their newest writes, the lost one and their end. */
function columnsOf(states: readonly MemberState[], lost: Promised | undefined): readonly number[] {
  const length = Math.max(COLUMNS, ...states.map(({ log }) => log.length));
  const rankOf = (index: number): number => {
    if (index === lost?.index || index === length) return 2;
    return Number(states.some(({ log }) => (log[index - 1]?.letter ?? "") !== ""));
  };
  return Array.from({ length }, (_, k) => k + 1)
    .sort((one, other) => rankOf(one) - rankOf(other) || one - other)
    .slice(-COLUMNS)
    .sort((one, other) => one - other);
}

function showPromises(
  promises: readonly Promised[],
  columns: readonly number[],
  fate: string,
): void {
  const cells = columns.map((index) => {
    const here = promises.filter((promise) => promise.index === index);
    // With a rule off, two writes can be acknowledged at one index. The cell has space for two.
    const shown = here
      .toSorted((one, other) => Number(one.isLost) - Number(other.isLost))
      .slice(-2);
    const letters = shown.map((one) =>
      make("span", { class: one.isLost ? "alarm" : "" }, one.letter),
    );
    const style = `cell ${here.length > 0 ? "promised" : ""} ${shown.at(-1)?.isLost ? "broken" : ""}`;
    return make("i", { class: style }, ...letters);
  });
  const lost = promises.find(({ isLost }) => isLost);
  const letters = listed(promises.map((one) => one.letter + (one.isLost ? ` (${fate})` : "")));
  setChildren(client.cells, cells);
  setAttribute(client.cells, "aria-label", `Acknowledged to the client: ${letters || "nothing"}`);
  const note = lost === undefined ? "acknowledged to you" : `acknowledged, ${lost.letter} ${fate}`;
  setText(client.note, promises.length === 0 ? "none acknowledged" : note);
  client.note.classList.toggle("alarm", lost !== undefined);
}

export function cellAt(state: MemberState, index: number): HTMLElement {
  const cell = state.log[index - 1];
  if (cell === undefined) return make("i", { class: "cell" });
  const style = `cell ${STYLES[stageOf(state, index)] ?? ""}`;
  const title = entryInWords(state, index);
  const term = make("small", {}, `${cell.term}`);
  return make("i", { class: style, "data-term": shadeOf(cell.term), title }, cell.letter, term);
}

function entryInWords(state: MemberState, index: number): string {
  const { letter = "", term = 0 } = state.log[index - 1] ?? {};
  const what = letter === "" ? "no-op" : `write ${letter}`;
  return `${index}: ${what}, term ${term}, ${stageOf(state, index)}`;
}

export function logInWords(state: MemberState): string {
  return `Log. ${state.log.map((_, k) => entryInWords(state, k + 1)).join(". ")}`;
}

/** What the leader of the latest term knows of this member. */
function progressOf({ id }: MemberState, states: readonly MemberState[]): string {
  const peer = leaderAmong(states)?.peers.find((one) => one.id === id);
  return peer === undefined ? "" : `nextIndex ${peer.nextIndex}, matchIndex ${peer.matchIndex}`;
}

function remarkOn(state: MemberState, states: readonly MemberState[], lost: Promised): string {
  const { letter, index } = lost;
  if (!has(state, letter)) {
    return state.log.length < index ? `lacks ${letter}` : `${letter}’s place is taken`;
  }
  return states.filter((one) => has(one, letter)).length === 1 ? "the last copy" : "";
}
