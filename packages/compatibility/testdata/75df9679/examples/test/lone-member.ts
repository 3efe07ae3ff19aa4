/** Lets a test import an example, which then is a cluster of one in the test's process. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Changes to a new folder for the member's data and the files of the test, and returns it. */
export function prepareLoneMember(): string {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-example-"));
  process.on("exit", () => rmSync(dir, { recursive: true, force: true }));
  process.chdir(dir);
  process.env["PORT"] = "0";
  return dir;
}
