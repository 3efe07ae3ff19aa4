/**
 * Decides whether standard input has data that a call without an input would silently ignore.
 *
 * Standard input often belongs to someone else, such as a `while read` loop around the call. So a
 * file or a shell's pipe is never read, and it matters only if the command uses an input. Node
 * gives each child process a socket of its own, which usually stays empty, so that gets a look.
 */

import { once } from "node:events";
import { fstatSync } from "node:fs";
import type { InputUse } from "holdfast/internal";

/** A parent that has input for its child writes it at once. */
const SILENCE_MS = 500;

/** `askUse` is called only if standard input can have data. */
export async function mayHavePipedInput(askUse: () => Promise<InputUse>): Promise<boolean> {
  const stdin = fstatSync(0);
  const canHaveData = stdin.isFIFO() || stdin.isSocket() || (stdin.isFile() && stdin.size > 0);
  const use = canHaveData ? await askUse() : "none";
  if (use === "none") return false;
  if (!stdin.isSocket()) return true;
  try {
    await once(process.stdin, "readable", { signal: AbortSignal.timeout(SILENCE_MS) });
    return process.stdin.readableLength > 0;
  } catch {
    return use === "required";
  } finally {
    process.stdin.destroy();
  }
}
