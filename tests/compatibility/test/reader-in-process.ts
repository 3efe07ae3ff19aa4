/**
 * Runs the readers of fixtures in the process of the test. In a process of its own, a reader spends
 * most of its time compiling the same code as all the others.
 */

import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { format } from "node:util";

/** Resolves with the output of the reader. Only one can run at a time. */
export async function outputHere(t: TestContext, dir: string, reader: string): Promise<string> {
  // Readers fake the date and the host name, so both are restored afterwards.
  const [{ now }, { hostname }, cwd] = [Date, os, process.cwd()];
  const log = t.mock.method(console, "log", () => {});
  process.chdir(dir);
  try {
    await import(pathToFileURL(join(dir, reader)).href);
  } finally {
    process.chdir(cwd);
    Date.now = now;
    os.hostname = hostname;
    syncBuiltinESMExports();
  }
  return log.mock.calls.map((call) => `${format(...call.arguments)}\n`).join("");
}
