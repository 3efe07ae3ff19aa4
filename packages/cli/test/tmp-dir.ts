/** Creates a temporary directory that is removed after the test. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { killPrograms } from "./program.ts";

export function tmpDir(t: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-cli-"));
  t.after(async () => {
    // Their own hooks come later, and a server that still writes would make the removal fail.
    await killPrograms(t);
    rmSync(dir, { recursive: true, force: true });
  });
  return dir;
}
