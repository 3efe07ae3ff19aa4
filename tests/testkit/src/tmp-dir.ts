/** The temporary directory of a test. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

/**
 * Makes a directory, and removes it after all other hooks of the test, which end the programs and
 * nodes that write to it. Hooks run in the order in which they were added.
 */
export function tmpDir(t: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-"));
  t.after(() => t.after(() => rmSync(dir, { recursive: true, force: true })));
  return dir;
}
