/** The outline of a machine's state as lines of a tree, with some of its parts unfolded. */

import type { Outline } from "@holdfast/server";
import { formatCount } from "./words.ts";

export interface StateLine {
  readonly depth: number;
  /** Empty in a line that says what is missing. */
  readonly name: string;
  readonly text: string;
  /** Identifies a line that can be unfolded, also after the state has changed. */
  readonly path?: string;
  readonly isOpen?: boolean;
}

/** A preview begins no further part once it has this length. */
const PREVIEW_LENGTH = 80;

/** `open` has the paths of the lines that are unfolded. */
export function linesOf(state: Outline, open: ReadonlySet<string>): readonly StateLine[] {
  if (state.text === "Object" && state.parts?.length) return partLines(state, open, "", 0);
  return partLines({ text: "", parts: [{ ...state, name: "state" }] }, open, "", 0);
}

/** `Map(2) { "ann": 40, "bob": {…} }`. */
export function previewOf({ text, parts, more }: Outline): string {
  if (parts === undefined) return text;
  const shown: string[] = [];
  for (const part of parts) {
    if (shown.join(", ").length > PREVIEW_LENGTH) break;
    shown.push(briefOf(part));
  }
  if (more !== undefined || shown.length < parts.length) shown.push("…");
  const type = text === "Object" ? "" : `${text} `;
  if (shown.length === 0) return type.trim() || "{}";
  return text.startsWith("Array(")
    ? `${type}[${shown.join(", ")}]`
    : `${type}{ ${shown.join(", ")} }`;
}

function briefOf({ name, text, parts, more }: Outline): string {
  const braces = parts?.length === 0 && more === undefined ? "{}" : "{…}";
  return (name === undefined ? "" : `${name}: `) + (text === "Object" ? braces : text);
}

function partLines(
  { parts = [], more }: Outline,
  open: ReadonlySet<string>,
  parent: string,
  depth: number,
): readonly StateLine[] {
  const lines = parts.flatMap((part, at): readonly StateLine[] => {
    const name = part.name === "" ? '""' : (part.name ?? String(at));
    if (!part.parts?.length) return [{ depth, name, text: previewOf(part) }];
    // Names have no line breaks.
    const path = `${parent}\n${name}`;
    if (!open.has(path)) return [{ depth, name, text: previewOf(part), path, isOpen: false }];
    const text = part.text === "Object" ? "" : part.text;
    return [{ depth, name, text, path, isOpen: true }, ...partLines(part, open, path, depth + 1)];
  });
  if (more === undefined) return lines;
  const text = more === true ? "and many more" : `and ${formatCount(more)} more`;
  return [...lines, { depth, name: "", text }];
}
