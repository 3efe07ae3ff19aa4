/** The rules with their switches, and the line that the lesson changes, with its sources. */

import { byId, make, setAttribute, setText } from "@holdfast/dashboard/dom";
import type { Setup } from "../game/game.ts";
import { RULES } from "../game/lessons.ts";
import type { Rule } from "../game/script.ts";
import { commonEnds, type Patch } from "../game/workers.ts";
import type { Command } from "../story/advice.ts";

const card = byId("rule", HTMLElement);
const dialog = byId("source", HTMLDialogElement);

export class RulesView {
  readonly #patches: readonly Patch[];
  readonly #switches: readonly HTMLElement[];
  #shown = "";

  constructor(patches: readonly Patch[], run: (command: Command) => void) {
    const list = byId("rules", HTMLOListElement);
    this.#patches = patches;
    this.#switches = RULES.map((rule, k) => {
      const number = k + 1;
      const id = `rule-${number}`;
      const toggle = make("button", { type: "button", role: "switch", id });
      const label = make("label", { for: id }, `${number}. ${rule.title}`);
      const lesson = make(
        "button",
        { type: "button", class: "link", title: rule.topic },
        `lesson ${number}`,
      );
      toggle.addEventListener("click", () => {
        run({
          kind: "switch-off",
          off: toggle.getAttribute("aria-checked") === "true" ? number : 0,
        });
      });
      lesson.addEventListener("click", () => run({ kind: "begin", lesson: number }));
      list.append(make("li", {}, toggle, label, lesson));
      return toggle;
    });
  }

  show({ off, lesson }: Setup): void {
    if (this.#shown === `${off} ${lesson}`) return;
    this.#shown = `${off} ${lesson}`;
    for (const [k, toggle] of this.#switches.entries()) {
      setAttribute(toggle, "aria-checked", String(off !== k + 1));
    }
    const number = off || lesson;
    const [rule, patch] = [RULES[number - 1], this.#patches[number - 1]];
    card.hidden = rule === undefined;
    if (rule === undefined || patch === undefined) return;
    const title = `Rule ${number} is ${off > 0 ? "off" : "on"}: ${rule.title}`;
    card.replaceChildren(
      make("h2", { class: off > 0 ? "alarm" : "" }, title),
      ...(off > 0 ? changeOf(patch) : [make("code", {}, patch.before)]),
      sourcesOf(rule, patch),
    );
  }
}

function changeOf(patch: Patch): readonly HTMLElement[] {
  const [before, after] = [patch.before.split(/\b/), patch.after.split(/\b/)];
  const { head, tail } = commonEnds(before, after);
  const marked = (words: readonly string[]): readonly (Node | string)[] => [
    words.slice(0, head).join(""),
    make("b", {}, words.slice(head, words.length - tail).join("")),
    words.slice(words.length - tail).join(""),
  ];
  return [
    make("code", { class: "before" }, ...marked(before)),
    make("code", { class: "after" }, ...marked(after)),
  ];
}

function sourcesOf(rule: Rule, patch: Patch): HTMLElement {
  const { text, url } = rule.source;
  const section = make(
    "a",
    { class: "link", href: url, target: "_blank", rel: "noreferrer" },
    text,
  );
  const place = `${patch.file}:${patch.excerpt.ruleLine}`;
  const code = make("button", { type: "button", class: "link" }, place);
  code.addEventListener("click", () => openSource(rule, patch));
  return make("p", {}, section, code);
}

function openSource({ moral }: Rule, { file, excerpt }: Patch): void {
  const lines = excerpt.lines.map((line, k) => {
    const number = excerpt.firstLine + k;
    return make(number === excerpt.ruleLine ? "mark" : "span", { "data-line": `${number}` }, line);
  });
  setText(byId("source-title", HTMLElement), file);
  setText(byId("moral", HTMLElement), moral);
  byId("excerpt", HTMLElement).replaceChildren(...lines);
  dialog.showModal();
}
