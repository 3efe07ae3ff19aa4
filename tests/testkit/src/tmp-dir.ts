/** The temporary directory of a test. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

/** Makes a directory that is removed after the test, when its programs and nodes have ended. */
export function tmpDir(t: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-"));
  removeLast(t, dir);
  return dir;
}

/**
 * Removes `dir` after all other hooks of the test, which close the nodes that write to it. Hooks
 * run in the order in which they were added, and one that throws skips the rest.
 */
export function removeLast(t: TestContext, dir: string): void {
  t.after(() => t.after(() => rmSync(dir, { recursive: true, force: true })));
}
