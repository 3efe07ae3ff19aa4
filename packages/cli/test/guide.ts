/** Reads the instructions of a guide, and keeps track of those that no test has followed. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

export interface Instruction {
  /** A command, a setting, a program, or a numbered step that has none of them. */
  readonly text: string;
  /** The lines that the guide shows as its output. */
  readonly shown: readonly string[];
}

const BLOCK = /^ *```(\w*)\n(.*?)^ *```$/gms;
const STEP = /^\d+\. (.*(?:\n+ {3}.*)*)/gm;
/** Commands, flags, variables with a value, and lists of members. */
const TYPED = /^(holdfast |--\w|HOLDFAST_\w+=|\d+=)/;

export class Guide {
  readonly #name: string;
  readonly #sections = new Map<string, readonly Instruction[]>();
  /** Headings, and instructions. */
  readonly #followed = new Set<string | Instruction>();

  constructor(name: string) {
    this.#name = name;
    const text = readFileSync(new URL(`../../../../docs/guide/${name}`, import.meta.url), "utf8");
    for (const section of text.split(/^#+ /m).slice(1)) {
      this.#sections.set(section.slice(0, section.indexOf("\n")), instructionsIn(section));
    }
  }

  /** Returns a function that finds the first instruction of the section with this beginning. */
  section(heading: string): (beginning: string) => Instruction {
    const place = `${this.#name}, "${heading}"`;
    const all = this.#sections.get(heading) ?? assert.fail(`${place} is gone`);
    this.#followed.add(heading);
    return (beginning) => {
      const found = all.find(({ text }) => text.startsWith(beginning));
      assert.ok(found !== undefined, `${place} doesn't say "${beginning}" any more`);
      this.#followed.add(found);
      return found;
    };
  }

  /** The sections and instructions that nothing has asked for. */
  unfollowed(): readonly string[] {
    return [...this.#sections].flatMap(([heading, all]) => {
      if (!this.#followed.has(heading)) return [heading];
      return all.filter((one) => !this.#followed.has(one)).map(({ text }) => `${heading}: ${text}`);
    });
  }
}

function instructionsIn(section: string): readonly Instruction[] {
  const steps = Array.from(section.matchAll(STEP), ([, text = ""]) => ({ text, shown: [] }));
  const all = [...codeIn(section), ...steps.filter(({ text }) => codeIn(text).length === 0)];
  return all.filter(({ text }, at) => all.findIndex((one) => one.text === text) === at);
}

function codeIn(text: string): readonly Instruction[] {
  const blocks = [...text.matchAll(BLOCK)].flatMap(([, language, code = ""]) => {
    const lines = code.trim().split(/\s*\n\s*/);
    const [first = "", ...shown] = lines;
    if (first.startsWith("$ ")) return [{ text: first.slice(2), shown }];
    return (language === "sh" ? lines : [lines.join("\n")]).map((text) => ({ text, shown: [] }));
  });
  const spans = text.replaceAll(BLOCK, "").matchAll(/`([^`]+)`/g);
  const inline = Array.from(spans, ([, code = ""]) => code.replaceAll(/\s+/g, " "));
  const typed = inline.filter((code) => TYPED.test(code)).map((text) => ({ text, shown: [] }));
  return [...blocks, ...typed];
}
