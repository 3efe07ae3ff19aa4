/** The lists below the rows: the story of the write, the run as text, and the moves. */

import { byId, make, setAttribute, setChildren, setText } from "@holdfast/dashboard/dom";
import { RULES } from "../game/lessons.ts";
import type { Flight } from "../stage/history.ts";
import { isOnlyStaleAt } from "../story/facts.ts";
import { gistOf } from "../story/messages.ts";
import { timeInWords } from "../story/phrases.ts";
import type { Sentence } from "../story/story.ts";
import { movesInWords, transcriptOf } from "../story/transcript.ts";
import type { Scene } from "./scene.ts";

/** Screens without the lanes list this many of the latest messages instead. */
const MESSAGES_MAX = 8;

const messages = byId("messages", HTMLOListElement);
const because = byId("because", HTMLElement);
const why = byId("why", HTMLOListElement);
const moves = byId("moves", HTMLOListElement);
const movesHint = byId("moves-hint", HTMLElement);
const transcript = byId("transcript", HTMLOListElement);
export const text: HTMLDetailsElement = byId("text", HTMLDetailsElement);

export function showLists(scene: Scene): void {
  const { run, story, seen } = scene;
  const isSeen = ({ at }: { readonly at: number }): boolean => at <= seen;
  const sentences = story.sentences.filter(isSeen);
  const isOver = sentences.length === story.sentences.length;
  const loss = isOnlyStaleAt(run.history, seen) ? "How a read missed _" : "How _ was lost";
  const title = story.isLost && isOver ? loss : "What happened to _";
  setText(because, title.replace("_", story.letter || "your write"));
  const nothing = make("li", { class: "soft" }, "Once there is a write, its story is told here.");
  showItems(why, scene, sentences.length === 0 ? [nothing] : sentences.map(sentenceItem));

  const made = movesInWords(run.history).filter(isSeen);
  showItems(
    moves,
    scene,
    made.map((move) => item(move.at, move.text)),
  );
  movesHint.classList.toggle("absent", made.length === 0);

  const sent = [...run.history.flights.entries()].filter(([, { at }]) => at <= scene.at);
  setChildren(
    messages,
    sent.slice(-MESSAGES_MAX).map(([k, flight]) => messageItem(flight, k)),
  );

  if (!text.open || scene.isPlaying) return;
  const entries = transcriptOf(run.history).filter(isSeen);
  setChildren(
    transcript,
    entries.map((entry) => make("li", {}, time(entry.at), entry.text)),
  );
}

/** Items that only turn pale stay in place, so that the one that was picked keeps the focus. */
function showItems(list: HTMLElement, { at }: Scene, items: readonly HTMLElement[]): void {
  const kept = items.map((fresh, k) => {
    const old = list.children[k];
    return old?.textContent === fresh.textContent ? old : fresh;
  });
  setChildren(list, kept);
  for (const button of list.querySelectorAll("button")) {
    setAttribute(button, "class", Number(button.dataset["at"]) > at ? "later" : "");
  }
}

function sentenceItem({ at, text: words, rule }: Sentence, k: number): HTMLElement {
  const mark = make("span", { class: rule?.isBroken ? "mark alarm" : "mark" }, `${k + 1}`);
  const body = make("span", {}, words);
  if (rule !== undefined) {
    const { number, isBroken } = rule;
    const note = ` Rule ${number} ${isBroken ? "would forbid this" : "at work"}: ${RULES[number - 1]?.title}.`;
    body.append(make("span", { class: "soft" }, note));
  }
  return item(at, mark, " ", body);
}

function messageItem(flight: Flight, k: number): HTMLElement {
  const { at, message, isLost } = flight;
  const words = `${message.from} → ${message.to}: ${gistOf(flight)}${isLost ? " (lost)" : ""}`;
  return make("li", {}, make("button", { type: "button", "data-flight": `${k}` }, time(at), words));
}

function item(at: number, ...content: readonly (Node | string)[]): HTMLElement {
  const attributes = { type: "button", "data-at": String(Math.ceil(at)) };
  return make("li", {}, make("button", attributes, time(at), ...content));
}

function time(at: number): HTMLElement {
  return make("time", {}, timeInWords(at), make("span", { class: "unseen" }, " ms: "));
}
