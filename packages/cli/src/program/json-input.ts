/** Decodes and parses the input of a command or query. */

import { escaped, textIn } from "@holdfast/node";
import { lineOf, UsageError } from "./cli-error.ts";

const RULE = `The input must be JSON, like 7, '"ann"' or '{"id":7}'`;

/** Throws `UsageError` unless the bytes are UTF-8. A guess would store wrong letters. */
export function decodeInput(bytes: Uint8Array): string {
  try {
    return textIn(bytes);
  } catch (cause) {
    throw new UsageError(`Cannot read standard input: ${lineOf(cause)}`, { cause });
  }
}

/** Throws `UsageError`. */
export function parseInput(json: string): unknown {
  if (json.trim() === "") throw new UsageError(`${RULE}, but it is empty`);
  try {
    return JSON.parse(json);
  } catch (cause) {
    throw new UsageError(`${RULE}: ${escaped((cause as SyntaxError).message)}`, { cause });
  }
}
