/** Measures what a member's directory takes, while its files come and go. */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

export function directoryBytes(dir: string): number {
  const files = readdirSync(dir, { recursive: true, encoding: "utf8" });
  const sizeOf = (file: string): number =>
    statSync(join(dir, file), { throwIfNoEntry: false })?.size ?? 0;
  return files.reduce((sum, file) => sum + sizeOf(file), 0);
}
