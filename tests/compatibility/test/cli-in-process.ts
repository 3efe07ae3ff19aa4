/** Stands in for the `surroundings.js` of a reader that calls `holdfast` dozens of times. */

import assert from "node:assert/strict";
import { mock } from "node:test";

const CLI = import.meta.resolve("@holdfast/cli/main");
let runs = 0;
// Each run adds listeners.
for (const stream of [process.stdout, process.stderr]) stream.setMaxListeners(0);

/** Runs the `holdfast` program in this process, and resolves with its output. */
export async function holdfast(...args: readonly string[]): Promise<string> {
  let output = "";
  let code: unknown;
  process.argv = [process.execPath, CLI, ...args];
  mock.method(process, "exit", (given: unknown) => {
    code = given;
  });
  mock.method(process.stdout, "write", (text: string, done?: () => void) => {
    output += text;
    done?.();
    return true;
  });
  try {
    // With another query, the module runs again.
    await import(`${CLI}?${runs++}`);
  } finally {
    mock.reset();
  }
  assert.equal(code, 0, `holdfast ${args.join(" ")}`);
  return output;
}
