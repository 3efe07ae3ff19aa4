/** Formats differences between machines for error messages. */

import type { Index } from "@holdfast/raft";
import { latin } from "../clients/requests.ts";
import { canonical, canonicalBytes } from "./canonical.ts";
import type { Observed, RunRecord } from "./record.ts";

/** Longer texts are shortened to the part where they differ. */
const SHOWN_MAX = 160;
const BEFORE = 40;

/** `command 12 at index 14, term 2: {...}`. */
export function commandLine({ commands, asked, ran }: RunRecord, index: Index): string {
  const applied = commands[index];
  if (applied?.command === undefined) {
    const timer = ran.get(index);
    if (timer === undefined) return `  up to index ${index}:`;
    return `  a timer, at index ${index}, with the command ${canonical(timer)}`;
  }
  const number = commands.slice(0, index + 1).filter((one) => one?.command !== undefined).length;
  const key = latin(applied.command);
  const request = asked.find(({ bytes }) => latin(bytes) === key);
  const isTyped = request !== undefined && !(request.command instanceof Uint8Array);
  const text = isTyped ? canonical(request.command) : canonicalBytes(applied.command);
  return `  command ${number}, at index ${index} and term ${applied.term}: ${around(text, 0)}`;
}

/** One line for each machine and its value. */
export function compared(verb: string, observed: readonly Observed[]): readonly string[] {
  const [first, ...others] = observed;
  if (first === undefined) return [];
  const place = Math.min(...others.map(({ value }) => firstDifference(first.value, value)));
  return observed.map(({ by, value, from }) => {
    const origin = from === 0 || by.includes("restored") ? "" : ` (restored at index ${from})`;
    return `    ${by}${origin} ${verb} ${around(value, place)}`;
  });
}

/** Index of the first character that differs. */
function firstDifference(one: string, other: string): number {
  let at = 0;
  while (at < one.length && at < other.length && one[at] === other[at]) at++;
  return at;
}

function around(text: string, place: number): string {
  if (text.length <= SHOWN_MAX) return text;
  const from = Math.max(0, Math.min(place, text.length) - BEFORE);
  const to = from + SHOWN_MAX;
  const tail = to < text.length ? "..." : "";
  return `${from > 0 ? "..." : ""}${text.slice(from, to)}${tail}`;
}
