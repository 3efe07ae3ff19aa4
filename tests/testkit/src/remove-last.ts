/** Cleans up the directory of a test. */

import { rmSync } from "node:fs";
import type { TestContext } from "node:test";

/**
 * Removes `dir` after all other hooks of the test, which close the nodes that write to it. Hooks
 * run in the order in which they were added, and one that throws skips the rest.
 */
export function removeLast(t: TestContext, dir: string): void {
  t.after(() => t.after(() => rmSync(dir, { recursive: true, force: true })));
}
