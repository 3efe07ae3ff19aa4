/**
 * Finds out whether standard input has data that a command would silently ignore.
 *
 * A pipe alone proves nothing: cron gives each job an empty one, and sshd and Node's `execFile` one
 * that stays silent. Only reading shows whether there is data. That takes the data away from its
 * owner, such as a `while read` loop around the call, so read only if the command needs an input.
 */

import { fstatSync } from "node:fs";
import { addAbortSignal } from "node:stream";
import { printError } from "./output.ts";

/** The program before the pipe may have to start, or to fetch its data. */
const SILENCE_MS = 3000;

/** False for a terminal and the null device. It avoids `isFIFO`, which is never true on Windows. */
export function mayHavePipedInput(): boolean {
  try {
    return !fstatSync(0).isCharacterDevice();
  } catch {
    // A service on Windows may have no standard input at all.
    return false;
  }
}

/** Whether more than white space arrives. Consumes standard input, and reports a silence. */
export async function receivesPipedInput(): Promise<boolean> {
  const silence = AbortSignal.timeout(SILENCE_MS);
  try {
    for await (const chunk of addAbortSignal(silence, process.stdin)) {
      if (/\S/.test(String(chunk))) return true;
    }
  } catch {
    // Any other error means that standard input can't be read, so it has no data either.
    if (silence.aborted) {
      const problem = `Nothing has arrived on standard input in ${SILENCE_MS / 1000} s`;
      printError(`holdfast: ${problem}, so the command gets no input: add - to wait for data`);
    }
  }
  return false;
}
