/** Up to version 0.3, the file `members.dat` was named `members.json`. Its content is the same. */

import { existsSync } from "node:fs";
import { join } from "node:path";

/** The path of that file, if it is there. It is then newer than any `members.dat` beside it. */
export function oldRosterIn(dir: string): string | undefined {
  const file = join(dir, "members.json");
  return existsSync(file) ? file : undefined;
}
