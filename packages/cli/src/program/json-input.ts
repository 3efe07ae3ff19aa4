/** Decodes and parses the input of a command or query, and says where it is wrong. */

import { escaped, textIn } from "@holdfast/node";
import { UsageError } from "./cli-error.ts";

const RULE = `The input must be JSON, like 7, '"ann"' or '{"id":7}'`;
/** V8's message for an unexpected character, which quotes some text instead of a position. */
const UNPLACED = /is not valid JSON$/;
const PLACED = /(?: in JSON)? at position (\d+)[^"]*$/;

/** Throws `UsageError` unless the bytes are UTF-8 or UTF-16. A guess would store wrong letters. */
export function decodeInput(bytes: Uint8Array): string {
  try {
    return textIn(bytes, { fatal: true });
  } catch (cause) {
    const text = textIn(bytes);
    const place = placeOf(text, text.indexOf("\ufffd"));
    const problem = `The input is neither valid UTF-8 nor UTF-16 at ${place}`;
    throw new UsageError(`${problem}: save it with the encoding UTF-8`, { cause });
  }
}

/** Throws `UsageError`. */
export function parseInput(json: string): unknown {
  if (json.trim() === "") throw new UsageError(`${RULE}, but it is empty`);
  try {
    return JSON.parse(json);
  } catch (cause) {
    const { message } = cause as SyntaxError;
    const offset = offsetOf(message, json);
    const place = offset === undefined ? "" : ` at ${placeOf(json, offset)}`;
    const reason = escaped(message.replace(PLACED, ""));
    throw new UsageError(`${RULE}, but it is wrong${place}: ${reason}`, { cause });
  }
}

/** Undefined for the messages of other engines than V8. */
function offsetOf(message: string, json: string): number | undefined {
  if (message.endsWith("end of JSON input")) return json.trimEnd().length;
  const position = PLACED.exec(message)?.[1];
  if (position !== undefined) return Number(position);
  if (!UNPLACED.test(message)) return undefined;
  // The unexpected character is the last one of the shortest prefix that fails in the same way.
  let [sound, wrong] = [0, json.length];
  while (wrong - sound > 1) {
    const middle = Math.floor((sound + wrong) / 2);
    if (hasUnexpectedCharacter(json.slice(0, middle))) wrong = middle;
    else sound = middle;
  }
  return sound;
}

function hasUnexpectedCharacter(json: string): boolean {
  try {
    JSON.parse(json);
    return false;
  } catch (error) {
    return UNPLACED.test((error as SyntaxError).message);
  }
}

function placeOf(text: string, offset: number): string {
  const lines = text.slice(0, offset).split(/\r\n?|\n/);
  return `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
}
