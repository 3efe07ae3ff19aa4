/**
 * Runs the readers of fixtures in the process of the test. In a process of its own, a reader spends
 * most of its time compiling the same code as all the others.
 */

import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { join } from "node:path";
import { after, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { format } from "node:util";

/** How long the test runner gets to pass on its results before the process is ended. */
const REPORT_MS = 5000;

let hasFailed = false;

// A reader that throws may leave its members open, and they would keep the process alive.
after(() => {
  if (hasFailed) setTimeout(() => process.exit(1), REPORT_MS).unref();
});

/** Resolves with the output of the reader. Only one can run at a time. */
export async function outputHere(t: TestContext, dir: string, reader: string): Promise<string> {
  // Readers fake the date and the host name, so both are restored afterwards.
  const [{ now }, { hostname }, cwd] = [Date, os, process.cwd()];
  const log = t.mock.method(console, "log", () => {});
  process.chdir(dir);
  try {
    await import(pathToFileURL(join(dir, reader)).href);
  } catch (error) {
    hasFailed = true;
    throw error;
  } finally {
    process.chdir(cwd);
    Date.now = now;
    os.hostname = hostname;
    syncBuiltinESMExports();
  }
  return log.mock.calls.map((call) => `${format(...call.arguments)}\n`).join("");
}
