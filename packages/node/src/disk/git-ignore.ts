/**
 * Hides a new data directory from the tools of the project that contains it. Git would commit the
 * data. Tailwind scans all that git doesn't ignore, and Turbopack then fails on the lock's socket.
 */

import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join, sep } from "node:path";
import { LOCK_PREFIX } from "./directory-claims.ts";
import { FILE_MODE } from "./permissions.ts";

const GIT_IGNORE = ".gitignore";

/** `dir` is absolute. A directory that has any files is left alone, as they may be the user's. */
export function ignoreInProject(dir: string): void {
  try {
    const isInProject = dir.startsWith(process.cwd() + sep) && existsSync(GIT_IGNORE);
    if (!isInProject || !readdirSync(dir).every((name) => name.startsWith(LOCK_PREFIX))) return;
    writeFileSync(join(dir, GIT_IGNORE), "*\n", { mode: FILE_MODE });
  } catch {
    // The member works without the file, and reports a failing disk by itself.
  }
}
